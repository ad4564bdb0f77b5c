/* SPDX-License-Identifier: Apache-2.0 */
/* An array on the heap that grows. A zeroed one is empty. Growing moves the items.
 *
 *     ARRAY(struct range) ranges = {0};
 *     if (!array_push(&ranges, (struct range){first, end}))
 *         return ERROR_OUT_OF_MEMORY;
 *     array_free(&ranges);
 *
 * The macros evaluate their arguments more than once, except for the item. */
#ifndef BROKER_BASE_ARRAY_H
#define BROKER_BASE_ARRAY_H

#include "base/memory.h"

#include <stdbool.h>
#include <stddef.h>

#define ARRAY(type)                                                                                \
    struct {                                                                                       \
        type *items;                                                                               \
        size_t count;                                                                              \
        size_t capacity;                                                                           \
    }

/* For array_reserve. Returns the moved items and raises *capacity, or else changes nothing. */
void *array_grow(void *items, size_t *capacity, size_t count, size_t more, size_t item_size);

/* Makes room for `more` items behind `count`, which are not zeroed. False: out of memory. */
#define array_reserve(array, more)                                                                 \
    ((array)->capacity - (array)->count >= (more) ||                                               \
     ((array)->items = array_grow((array)->items, &(array)->capacity, (array)->count, more,        \
                                  sizeof(typeof((array)->items[0]))),                              \
      (array)->capacity - (array)->count >= (more)))

/* Appends the item. False: out of memory, and the array is as it was. */
#define array_push(array, ...)                                                                     \
    (array_reserve(array, 1) &&                                                                    \
     ((array)->items[(array)->count] = (__VA_ARGS__), (array)->count++, true))

/* Leaves an empty array. */
#define array_free(array) (memory_free((array)->items), *(array) = (typeof(*(array))){0}, (void)0)

#endif
