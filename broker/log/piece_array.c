/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the references and the claimed places of an array of pieces. */
#include "log/piece_array.h"

#include "base/assertion.h"
#include "base/memory.h"

struct piece_array *piece_array_new(uint32_t count, uint32_t capacity)
{
    ASSERT(count <= capacity);
    struct piece_array *array = memory_allocate(sizeof *array + capacity * sizeof *array->pieces);
    if (array == NULL)
        return NULL;
    atomic_init(&array->references, 1);
    atomic_init(&array->count, count);
    array->capacity = capacity;
    return array;
}

struct piece_array *piece_array_ref(struct piece_array *array)
{
    int before = atomic_fetch_add(&array->references, 1);
    ASSERT(before > 0);
    return array;
}

void piece_array_unref(struct piece_array *array)
{
    if (array != NULL && atomic_fetch_sub(&array->references, 1) == 1)
        memory_free(array);
}

bool piece_array_claim(struct piece_array *array, const struct log_piece *end, uint32_t more)
{
    unsigned count = (unsigned)(end - array->pieces);
    ASSERT(count <= array->capacity);
    if (more == 0)
        return true;
    return more <= array->capacity - count &&
           atomic_compare_exchange_strong(&array->count, &count, count + more);
}
