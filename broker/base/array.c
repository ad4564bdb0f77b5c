/* SPDX-License-Identifier: Apache-2.0 */
/* The growth of an array. */
#include "base/array.h"

enum { CAPACITY_MIN = 8 };

void *array_grow(void *items, size_t *capacity, size_t count, size_t more, size_t item_size)
{
    size_t wanted, bytes;
    if (__builtin_add_overflow(count, more, &wanted))
        return items;
    /* Doubling keeps the cost of a push constant. */
    if (wanted < 2 * *capacity)
        wanted = 2 * *capacity;
    if (wanted < CAPACITY_MIN)
        wanted = CAPACITY_MIN;
    void *moved =
        __builtin_mul_overflow(wanted, item_size, &bytes) ? NULL : memory_resize(items, bytes);
    if (moved == NULL)
        return items;
    *capacity = wanted;
    return moved;
}
