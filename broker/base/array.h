/* SPDX-License-Identifier: Apache-2.0 */
/* Arrays on the heap that grow. A zeroed one is empty. Growing moves the items.
 *
 *     ARRAY(struct range) ranges = {0};
 *     if (!array_push(&ranges, (struct range){first, end}))
 *         return ERROR_OUT_OF_MEMORY;
 *     array_free(&ranges);
 *
 * Each macro that returns false is out of memory, and has changed nothing. The macros evaluate
 * their arguments more than once, except for the item. */
#ifndef BROKER_BASE_ARRAY_H
#define BROKER_BASE_ARRAY_H

#include "base/memory.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ARRAY(type)                                                                                \
    struct {                                                                                       \
        type *items;                                                                               \
        size_t count;                                                                              \
        size_t capacity;                                                                           \
    }

/* Makes room for `more` items behind the count. They are not zeroed. */
#define array_reserve(array, more)                                                                 \
    array_room((array)->items, (array)->capacity, (array)->count, more)

/* The path analysis of clang cannot tell that an array with room has items. */
#define array_push(array, ...)                                                                     \
    (array_reserve(array, 1) && (array)->items != NULL &&                                          \
     ((array)->items[(array)->count] = (__VA_ARGS__), (array)->count += 1, true))

/* Leaves an empty array. */
#define array_free(array)                                                                          \
    (memory_free((array)->items), *(array) = (__typeof__(*(array))){0}, (void)0)

/* array_reserve for fields that others read by their own names. The capacity is a size_t or a
 * uint32_t. */
#define array_room(items, capacity, count, more)                                                   \
    (array_has_room(capacity, count, more) ||                                                      \
     array_grow(ARRAY_FIELDS(items, capacity), count, more))

/* Raises the count of a table to `wanted`, unless it is that high. The new items are zeroed. */
#define array_extend(items, count, wanted)                                                         \
    ((wanted) <= (count) || array_fill(ARRAY_FIELDS(items, count), wanted))

/* ---- for the macros above ---- */

struct array_fields {
    void *items; /* The address of the pointer. */
    size_t item_bytes;
    void *length; /* The address of the capacity, or of a table's count. */
    bool is_wide; /* That is a size_t, and no uint32_t. */
};

#define ARRAY_FIELDS(items, length)                                                                \
    ((struct array_fields){(void *)&(items), sizeof(__typeof__(*(items))), &(length),              \
                           _Generic(length, size_t                                                 \
                                    : true, uint32_t                                               \
                                    : false)})

static inline bool array_has_room(size_t capacity, size_t count, size_t more)
{
    return count <= capacity && more <= capacity - count;
}

bool array_grow(struct array_fields array, size_t count, size_t more);
bool array_fill(struct array_fields array, size_t wanted);

#endif
