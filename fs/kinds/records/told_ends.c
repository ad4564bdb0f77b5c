/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the ranges sorted, apart and few. */
#include "fs/kinds/records/told_ends.h"

#include "base/assertion.h"

#include <string.h>

/* The first range that does not lie below the position, or the count. */
static uint32_t range_find(const struct told_ends *ends, uint64_t position)
{
    uint32_t at = 0;
    while (at < ends->count && ends->ranges[at].last < position)
        at++;
    return at;
}

static void ranges_move(struct told_ends *ends, uint32_t from, uint32_t to)
{
    memmove(&ends->ranges[to], &ends->ranges[from], (ends->count - from) * sizeof *ends->ranges);
    ends->count = ends->count - from + to;
}

static void nearest_join(struct told_ends *ends)
{
    struct told_range *ranges = ends->ranges;
    uint32_t best = 1;
    for (uint32_t i = 2; i < ends->count; i++) {
        if (ranges[i].first - ranges[i - 1].last < ranges[best].first - ranges[best - 1].last)
            best = i;
    }
    ranges[best - 1].last = ranges[best].last;
    ranges_move(ends, best + 1, best);
}

bool told_ends_have(const struct told_ends *ends, uint64_t position)
{
    uint32_t at = range_find(ends, position);
    return at < ends->count && ends->ranges[at].first <= position;
}

bool told_ends_add(struct told_ends *ends, uint64_t size)
{
    ASSERT(ends->count <= TOLD_RANGES_MAX);
    if (told_ends_have(ends, size))
        return false;
    uint32_t at = range_find(ends, size);
    ranges_move(ends, at, at + 1);
    ends->ranges[at] = (struct told_range){size, size};
    if (ends->count > TOLD_RANGES_MAX)
        nearest_join(ends);
    return true;
}

bool told_ends_forget_below(struct told_ends *ends, uint64_t position)
{
    if (ends->count == 0 || ends->ranges[0].first >= position)
        return false;
    ranges_move(ends, range_find(ends, position), 0);
    if (ends->count > 0 && ends->ranges[0].first < position)
        ends->ranges[0].first = position;
    return true;
}
