/* SPDX-License-Identifier: Apache-2.0 */
/* The memory of an arena, for the account. */
#ifndef BROKER_BASE_ARENA_BYTES_H
#define BROKER_BASE_ARENA_BYTES_H

#include "base/arena.h"

/* The size of all its blocks. Blocks double, so that can be far more than `used_bytes`. */
size_t arena_bytes(const struct arena *arena);

#endif
