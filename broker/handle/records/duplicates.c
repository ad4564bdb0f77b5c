/* SPDX-License-Identifier: Apache-2.0 */
/* Sorting names with their places; equal ones are neighbours then. */
#include "handle/records/duplicates.h"

#include <stdlib.h>

struct placed {
    struct slice name;
    uint32_t index;
};

static int compare_placed(const void *a, const void *b)
{
    const struct placed *x = a;
    const struct placed *y = b;
    int order = slice_compare(x->name, y->name);
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

static struct placed *names_sort(struct arena *arena, const void *elements, uint32_t count,
                                 size_t size, size_t name_at)
{
    struct placed *sorted = arena_allocate_array(arena, count, sizeof *sorted);
    if (sorted == NULL)
        return NULL;
    for (uint32_t i = 0; i < count; i++)
        sorted[i] = (struct placed){
            *(const struct slice *)((const char *)elements + i * size + name_at), i};
    qsort(sorted, count, sizeof *sorted, compare_placed);
    return sorted;
}

bool *duplicates_mark(struct arena *arena, const void *elements, uint32_t count, size_t size,
                      size_t name_at)
{
    bool *marks = arena_allocate_array(arena, count, sizeof *marks);
    const struct placed *sorted = names_sort(arena, elements, count, size, name_at);
    if (marks == NULL || sorted == NULL)
        return NULL;
    for (uint32_t i = 1; i < count; i++) {
        if (slice_compare(sorted[i - 1].name, sorted[i].name) == 0) {
            marks[sorted[i - 1].index] = true;
            marks[sorted[i].index] = true;
        }
    }
    return marks;
}

uint32_t *duplicates_count(struct arena *arena, const void *elements, uint32_t count, size_t size,
                           size_t name_at)
{
    uint32_t *counts = arena_allocate_array(arena, count, sizeof *counts);
    const struct placed *sorted = names_sort(arena, elements, count, size, name_at);
    if (counts == NULL || sorted == NULL)
        return NULL;
    for (uint32_t i = 0, first = 0; i < count; i++) {
        if (slice_compare(sorted[first].name, sorted[i].name) != 0)
            first = i;
        counts[sorted[first].index]++;
    }
    return counts;
}
