/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps and searches the running totals of a log's segments. */
#include "log/log_totals.h"

#include "base/assertion.h"
#include "base/search.h"
#include "log/log_state.h"

/* The totals of the first `count` segments. */
static struct segment_totals totals_of(const struct log *log, uint32_t count)
{
    if (count == 0) {
        struct segment_totals none = log->segments[0]->before;
        none.largest_timestamp = TIMESTAMP_NONE;
        return none;
    }
    const struct segment *last = log->segments[count - 1];
    struct segment_totals totals = last->before;
    totals.bytes += (int64_t)last->size_bytes;
    totals.aborting_count += last->aborted.count > 0;
    if (last->largest_timestamp > totals.largest_timestamp)
        totals.largest_timestamp = last->largest_timestamp;
    return totals;
}

static bool is_current(const struct log *log, uint32_t index)
{
    struct segment_totals own = log->segments[index]->before, due = totals_of(log, index);
    return own.bytes == due.bytes && own.aborting_count == due.aborting_count &&
           own.largest_timestamp == due.largest_timestamp;
}

void log_totals_update(struct log *log, uint32_t first)
{
    for (uint32_t i = first; i < log->segment_count && (i == first || !is_current(log, i)); i++)
        log->segments[i]->before = totals_of(log, i);
}

bool log_totals_hold(const struct log *log)
{
    uint32_t i = 0;
    while (i < log->segment_count && is_current(log, i))
        i++;
    return i == log->segment_count;
}

int64_t log_bytes_between(const struct log *log, uint32_t first, uint32_t end)
{
    ASSERT(first <= log->segment_count && end <= log->segment_count);
    return first < end ? totals_of(log, end).bytes - log->segments[first]->before.bytes : 0;
}

uint32_t log_segment_of_time(const struct log *log, int64_t timestamp)
{
    return lower_bound(i, 0, log->segment_count,
                       totals_of(log, i + 1).largest_timestamp < timestamp);
}

uint32_t log_newest_segment(const struct log *log, uint32_t first, uint32_t end)
{
    ASSERT(first < end && end <= log->segment_count);
    int64_t largest = totals_of(log, end).largest_timestamp;
    if (largest == TIMESTAMP_NONE)
        return first;
    if (largest > log->segments[first]->before.largest_timestamp)
        return log_segment_of_time(log, largest);
    uint32_t best = first; /* An earlier segment hides these in the totals. */
    for (uint32_t i = first + 1; i < end; i++) {
        if (log->segments[i]->largest_timestamp > log->segments[best]->largest_timestamp)
            best = i;
    }
    return best;
}

uint32_t log_aborting_segment(const struct log *log, uint32_t first)
{
    if (first == log->segment_count || log->segments[first]->aborted.count > 0)
        return first;
    int64_t before = log->segments[first]->before.aborting_count;
    return lower_bound(i, first + 1, log->segment_count,
                       totals_of(log, i + 1).aborting_count <= before);
}
