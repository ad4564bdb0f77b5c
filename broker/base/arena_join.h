/* SPDX-License-Identifier: Apache-2.0 */
/* Lets memory of one arena live as long as another arena. */
#ifndef BROKER_BASE_ARENA_JOIN_H
#define BROKER_BASE_ARENA_JOIN_H

#include "base/arena.h"

/* Moves every block of `from` into `to`. Pointers stay valid, and `from` is empty afterwards. The
 * moved bytes do not count against the limit of `to`. */
void arena_join(struct arena *to, struct arena *from);

#endif
