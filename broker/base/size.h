/* SPDX-License-Identifier: Apache-2.0 */
/* Sizes as people type them. */
#ifndef BROKER_BASE_SIZE_H
#define BROKER_BASE_SIZE_H

#include <stdbool.h>
#include <stdint.h>

/* A number of bytes, perhaps with K, M, G or T behind it. */
bool size_parse(const char *text, int64_t *ret_bytes);

#endif
