/* SPDX-License-Identifier: Apache-2.0 */
/* Merges two sets of ranges in one walk along both. */
#include "share/state_ranges.h"

#include "base/assertion.h"
#include "base/memory.h"

/* A walk along ascending, disjoint ranges. */
struct cursor {
    const struct state_range *each;
    size_t count;
};

bool state_range_is_valid(const struct state_range *range)
{
    return range->first >= 0 && range->first <= range->last && range->last < INT64_MAX;
}

bool state_ranges_are_valid(const struct state_ranges *ranges)
{
    for (size_t i = 0; i < ranges->count; i++) {
        if (!state_range_is_valid(&ranges->each[i]))
            return false;
    }
    return true;
}

static int compare_progress(const struct state_range *a, const struct state_range *b)
{
    if (a->delivery_count != b->delivery_count)
        return a->delivery_count - b->delivery_count;
    if (a->delivery_state != b->delivery_state)
        return a->delivery_state - b->delivery_state;
    if (a->due_timestamp != b->due_timestamp)
        return a->due_timestamp < b->due_timestamp ? 1 : -1;
    return (a->wait_ms < b->wait_ms) - (a->wait_ms > b->wait_ms);
}

/* The first range that reaches `offset`, or NULL. */
static const struct state_range *advance(struct cursor *cursor, int64_t offset)
{
    while (cursor->count > 0 && cursor->each->last < offset) {
        cursor->each++;
        cursor->count--;
    }
    return cursor->count > 0 ? cursor->each : NULL;
}

static void append(struct state_ranges *ranges, struct state_range piece)
{
    struct state_range *last = ranges->count > 0 ? &ranges->each[ranges->count - 1] : NULL;
    if (last && last->last + 1 == piece.first && compare_progress(last, &piece) == 0)
        last->last = piece.last;
    else
        ranges->each[ranges->count++] = piece;
}

/* The next piece from `offset` on. It ends where one of the two ranges begins or ends. */
static struct state_range next_piece(const struct state_range *a, const struct state_range *b,
                                     int64_t offset)
{
    const struct state_range *early = !b || (a && a->first <= b->first) ? a : b;
    const struct state_range *late = early == a ? b : a;
    int64_t first = early->first > offset ? early->first : offset, last = early->last;
    bool both = late && late->first <= first;
    if (both && late->last < last)
        last = late->last;
    if (late && !both && late->first <= last)
        last = late->first - 1;
    struct state_range piece = both && compare_progress(late, early) > 0 ? *late : *early;
    piece.first = first;
    piece.last = last;
    return piece;
}

static enum error unite(struct cursor a, struct cursor b, int64_t offset, struct state_ranges *ret)
{
    *ret = (struct state_ranges){0};
    advance(&a, offset);
    advance(&b, offset);
    if (a.count + b.count == 0)
        return ERROR_NONE;
    /* Each piece lies between two borders of the inputs. */
    ret->each = memory_allocate_array(2 * (a.count + b.count), sizeof *ret->each);
    if (!ret->each)
        return ERROR_OUT_OF_MEMORY;
    while (a.count + b.count > 0) {
        struct state_range piece = next_piece(advance(&a, offset), advance(&b, offset), offset);
        ASSERT(state_range_is_valid(&piece));
        append(ret, piece);
        offset = piece.last + 1;
        advance(&a, offset);
        advance(&b, offset);
    }
    return ERROR_NONE;
}

static bool is_ascending(const struct state_range *each, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (each[i].first <= each[i - 1].last)
            return false;
    return true;
}

/* A merge sort where the added ranges are out of order, so that the cost stays n log n. */
enum error state_ranges_merge(const struct state_ranges *stored, const struct state_range *added,
                              size_t added_count, int64_t start_offset, struct state_ranges *ret)
{
    struct cursor old = {stored->each, stored->count};
    if (is_ascending(added, added_count))
        return unite(old, (struct cursor){added, added_count}, start_offset, ret);
    struct state_ranges none = {0}, half = {0}, all = {0};
    size_t middle = added_count / 2;
    *ret = none;
    enum error error = state_ranges_merge(&none, added, middle, start_offset, &half);
    if (!error)
        error = state_ranges_merge(&half, added + middle, added_count - middle, start_offset, &all);
    if (!error)
        error = unite(old, (struct cursor){all.each, all.count}, start_offset, ret);
    state_ranges_done(&half);
    state_ranges_done(&all);
    return error;
}

int64_t state_ranges_waiting(const struct state_ranges *ranges, int64_t now_ms)
{
    int64_t count = 0;
    for (size_t i = 0; i < ranges->count; i++) {
        if (ranges->each[i].due_timestamp > now_ms)
            count += ranges->each[i].last - ranges->each[i].first + 1;
    }
    return count;
}

void state_ranges_done(struct state_ranges *ranges)
{
    memory_free(ranges->each);
    *ranges = (struct state_ranges){0};
}
