/* SPDX-License-Identifier: Apache-2.0 */
/* Bounds of offsets, times and sizes. Unlike MIN and MAX, these evaluate each argument once. */
#ifndef BROKER_BASE_NUMBERS_H
#define BROKER_BASE_NUMBERS_H

#include <stdint.h>

static inline int64_t smaller(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline int64_t clamp(int64_t value, int64_t least, int64_t most)
{
    return value < least ? least : value > most ? most : value;
}

#endif
