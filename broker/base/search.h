/* SPDX-License-Identifier: Apache-2.0 */
/* Binary search, and the orders of integers for qsort and bsearch. slice.h has that of slices. */
#ifndef BROKER_BASE_SEARCH_H
#define BROKER_BASE_SEARCH_H

#include <stdint.h>

/* The first index from `first` on at which `is_before` is false, or `end` if there is none. An
 * `end` below `first` gives `first`. `is_before` is an expression in `index`, a uint32_t that the
 * macro declares. It must be true up to some index and false from there on. As a macro it costs no
 * call for each step.
 *
 *     uint32_t at = lower_bound(i, 0, window->count, window->runs[i].last < offset); */
#define lower_bound(index, first, end, is_before)                                                  \
    __extension__({                                                                                \
        uint32_t index##_low = (first), index##_high = (end);                                      \
        while (index##_low < index##_high) {                                                       \
            uint32_t index = index##_low + (index##_high - index##_low) / 2;                       \
            if (is_before)                                                                         \
                index##_low = (index) + 1;                                                         \
            else                                                                                   \
                index##_high = (index);                                                            \
        }                                                                                          \
        index##_low;                                                                               \
    })

static inline int int32_order(const void *left, const void *right)
{
    const int32_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

static inline int uint32_order(const void *left, const void *right)
{
    const uint32_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

static inline int int64_order(const void *left, const void *right)
{
    const int64_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

static inline int uint64_order(const void *left, const void *right)
{
    const uint64_t *a = left, *b = right;
    return (*a > *b) - (*a < *b);
}

#endif
