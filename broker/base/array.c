/* SPDX-License-Identifier: Apache-2.0 */
/* The growth of an array. */
#include "base/array.h"

#include <string.h>

/* Small, because each partition has several arrays. */
enum { FIRST_BYTES = 32 };

static size_t length_of(struct array_fields array)
{
    return array.is_wide ? *(size_t *)array.length : *(uint32_t *)array.length;
}

/* Returns the items, or NULL. */
static char *resize(struct array_fields array, size_t length)
{
    size_t bytes;
    if ((!array.is_wide && length > UINT32_MAX) ||
        __builtin_mul_overflow(length, array.item_bytes, &bytes))
        return NULL;
    char *items = memory_resize(*(void **)array.items, bytes);
    if (items == NULL)
        return NULL;
    *(void **)array.items = items;
    if (array.is_wide)
        *(size_t *)array.length = length;
    else
        *(uint32_t *)array.length = (uint32_t)length;
    return items;
}

bool array_grow(struct array_fields array, size_t count, size_t more)
{
    size_t wanted;
    if (__builtin_add_overflow(count, more, &wanted))
        return false;
    /* Doubling keeps the cost of a push constant. */
    size_t least = length_of(array) > 0 ? 2 * length_of(array) : FIRST_BYTES / array.item_bytes;
    return resize(array, wanted > least ? wanted : least) != NULL;
}

bool array_fill(struct array_fields array, size_t wanted)
{
    size_t before = length_of(array);
    char *items = resize(array, wanted);
    if (items != NULL)
        memset(items + before * array.item_bytes, 0, (wanted - before) * array.item_bytes);
    return items != NULL;
}
