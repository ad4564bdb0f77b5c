/* SPDX-License-Identifier: Apache-2.0 */
/* A sorted array, which never moves once it is looked at. */
#include "fs/tree/former.h"

#include "base/assertion.h"
#include "base/memory.h"

#include <stdlib.h>

enum error former_init(struct former_table *table, size_t capacity, void *lost)
{
    *table = (struct former_table){.capacity = capacity, .lost = lost};
    table->each = memory_allocate_array(capacity, sizeof table->each[0]);
    return table->each == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

void former_done(struct former_table *table)
{
    memory_free(table->each);
    *table = (struct former_table){0};
}

void former_add(struct former_table *table, uint64_t number, void *thing)
{
    ASSERT(table->count < table->capacity);
    struct former *former = &table->each[table->count++];
    former->number = number;
    atomic_init(&former->thing, thing);
}

static int by_number(const void *a, const void *b)
{
    const struct former *one = a, *other = b;
    return one->number < other->number ? -1 : one->number > other->number;
}

void former_sort(struct former_table *table)
{
    if (table->count > 0)
        qsort(table->each, table->count, sizeof table->each[0], by_number);
}

static struct former *find(const struct former_table *table, uint64_t number)
{
    const struct former wanted = {.number = number};
    return table->count == 0
               ? NULL
               : bsearch(&wanted, table->each, table->count, sizeof wanted, by_number);
}

void *former_find(const struct former_table *table, uint64_t number)
{
    struct former *former = find(table, number);
    void *thing = former == NULL ? NULL : atomic_load(&former->thing);
    return thing == NULL ? table->lost : thing;
}

void former_forget(struct former_table *table, uint64_t number)
{
    struct former *former = find(table, number);
    if (former != NULL)
        atomic_store(&former->thing, NULL);
}

void former_set(struct former_table *table, uint64_t number, void *thing)
{
    struct former *former = find(table, number);
    if (former != NULL)
        atomic_store(&former->thing, thing);
}
