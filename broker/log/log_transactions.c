/* SPDX-License-Identifier: Apache-2.0 */
/* What readers of committed records need to know: where the oldest transaction begins that is not
 * over, and which transactions were aborted. */
#include "log/tier_state.h"

#include "base/arena.h"
#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "log/producer_budget.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { ENDED_IDLE_MAX = 1024 };

/* ---- transactions whose marker is not visible ---- */

enum error log_ended_reserve(struct log *log, uint32_t count)
{
    return array_room(log->ended, log->ended_capacity, log->ended_count, count)
               ? ERROR_NONE
               : ERROR_OUT_OF_MEMORY;
}

void log_ended_add(struct log *log, const struct producer_end *end)
{
    if (end->last_offset < log->visible_offset)
        return;
    while (log->ended_count > 0 &&
           log->ended[log->ended_count - 1].first_offset > end->first_offset)
        log->ended_count--;
    ASSERT(log->ended_count < log->ended_capacity);
    log->ended[log->ended_count++] = (struct log_ended){end->first_offset, end->last_offset};
}

static void ended_settle(struct log *log)
{
    uint32_t visible = 0;
    while (visible < log->ended_count && log->ended[visible].marker_offset < log->visible_offset)
        visible++;
    if (visible == 0)
        return;
    log->ended_count -= visible;
    memmove(log->ended, log->ended + visible, log->ended_count * sizeof *log->ended);
}

void log_transactions_settle(struct log *log)
{
    ended_settle(log);
    committed_text_settle(&log->committed, log->visible_offset);
    if (log->write != NULL) /* It has reserved room. */
        return;
    committed_text_shrink(&log->committed);
    if (log->ended_count == 0 && log->ended_capacity > ENDED_IDLE_MAX) {
        memory_free(log->ended);
        log->ended = NULL;
        log->ended_capacity = 0;
    }
}

void log_ended_truncate(struct log *log, int64_t offset)
{
    while (log->ended_count > 0 && log->ended[log->ended_count - 1].marker_offset >= offset)
        log->ended_count--;
}

/* ---- transactions that no marker will end ---- */

/* The log then equals one that began behind those records: a marker that comes all the same ends
 * nothing, and a later batch opens the transaction again. */
void log_transactions_forget(struct log *log)
{
    struct producer_state *state = &log->producers;
    int64_t below = MIN(log->orphan_offset, log_start_offset(log));
    int64_t oldest = producer_state_oldest_transaction(state);
    if (oldest < 0 || oldest >= below || log_damaged(log)) /* A hole may hide its records. */
        return;
    for (uint32_t place = 0; place < state->capacity; place++) {
        const struct producer *producer = &state->table[place];
        int64_t first = producer->transaction_start_offset;
        if (producer->id == PRODUCER_ID_NONE || first < 0 || first >= below ||
            log_committed_has_open(log, producer->id))
            continue;
        /* Its runs leave no gaps, since nobody can read them. */
        struct producer_end end = {
            .producer_id = producer->id, .first_offset = first, .last_offset = first};
        committed_text_end(&log->committed, &end);
        producer_state_close(state, producer->id);
    }
    committed_text_settle(&log->committed, log->visible_offset);
    producer_state_forget_below(state, log->forgotten_offset);
    producer_budget_count(state, state->count);
}

void log_orphans_below(struct log *log, int64_t offset)
{
    log->orphan_offset = offset;
    log_transactions_forget(log);
}

/* ---- the stable offset ---- */

/* Kafka: UnifiedLog.fetchLastStableOffsetMetadata, maybeIncrementFirstUnstableOffset. */
int64_t log_stable_offset(const struct log *log)
{
    int64_t stable = log->visible_offset;
    int64_t open = producer_state_oldest_transaction(&log->producers);
    if (open >= 0 && open < stable)
        stable = open;
    if (log->ended_count > 0 && log->ended[0].first_offset < stable)
        stable = log->ended[0].first_offset;
    return stable > log->start_offset ? stable : log->start_offset;
}

enum error log_stable_find(struct log *log, struct log_lookup *lookup)
{
    int64_t offset = log_stable_offset(log);
    if (log->stable.segment != NULL && log->stable.offset == offset)
        return ERROR_NONE;
    /* It moves with every transaction: asking the disk each time, a reader might never catch it. */
    const struct text_run *run = committed_text_limit(&log->committed);
    if (run != NULL && run->offset == offset) {
        log->stable = (struct log_point){.offset = offset,
                                         .segment = log->segments[log_segment_index(log, offset)],
                                         .position = run->position};
        return ERROR_NONE;
    }
    struct log_point point;
    struct batch_header header;
    enum error error = log_locate(log, offset, lookup, &point, &header);
    if (error == ERROR_NOT_FOUND) /* Offsets may be missing before the visible point. */
        point = log->visible;
    else if (error != ERROR_NONE)
        return error;
    point.offset = offset;
    log->stable = point;
    return ERROR_NONE;
}

/* ---- aborted transactions ---- */

static int first_offset_compare(const void *left, const void *right)
{
    const struct log_aborted *a = left;
    const struct log_aborted *b = right;
    return a->first_offset < b->first_offset ? -1 : a->first_offset > b->first_offset;
}

/* Goes through the aborted transactions by marker. */
struct aborted_walk {
    const struct log *log;
    uint32_t segment;
    uint32_t next;
    struct transaction_entry entry;
};

/* From the first whose marker is at `offset` or above. */
static struct aborted_walk walk_from(const struct log *log, int64_t offset)
{
    uint32_t i = log_segment_index(log, offset);
    return (struct aborted_walk){.log = log,
                                 .segment = i,
                                 .next = transaction_index_find(&log->segments[i]->aborted, offset),
                                 .entry.last_stable_offset = -1};
}

/* May skip those that begin at `end` or above. False when no later one can begin below `end`: what
 * was stable when a marker came holds no record of a transaction that ended later (Kafka:
 * LogSegment.collectAbortedTxns). */
static bool walk_next(struct aborted_walk *walk, int64_t end)
{
    const struct log *log = walk->log;
    if (walk->entry.last_stable_offset >= end)
        return false;
    if (walk->next == log->segments[walk->segment]->aborted.count) {
        walk->segment = log_aborting_segment(log, walk->segment + 1);
        if (walk->segment == log->segment_count)
            return false;
        walk->next = 0;
    }
    /* One long transaction keeps the stable offset low for all that end meanwhile. */
    const struct transaction_index *index = &log->segments[walk->segment]->aborted;
    walk->next = transaction_index_skip(index, walk->next, end);
    walk->entry = transaction_index_at(index, walk->next++);
    return true;
}

int64_t log_aborted_first(const struct log *log, int64_t offset)
{
    int64_t first = INT64_MAX;
    for (struct aborted_walk walk = walk_from(log, offset); walk_next(&walk, first);)
        first = MIN(first, walk.entry.first_offset);
    return first;
}

uint32_t log_aborted_sum(const struct log *log, const struct segment *segment, int64_t end)
{
    const struct transaction_index *index = &segment->aborted;
    uint32_t sum = index->sum;
    for (uint32_t i = transaction_index_find(index, end); i < index->count; i++) {
        struct transaction_entry entry = transaction_index_at(index, i);
        sum -= transaction_entry_term(&entry);
    }
    for (struct aborted_walk walk = walk_from(log, end); walk_next(&walk, end);)
        sum += walk.entry.first_offset < end ? transaction_entry_term(&walk.entry) : 0;
    return sum;
}

/* Fills `aborted` unless it is NULL. */
static uint32_t aborted_collect(const struct log *log, int64_t offset, int64_t end,
                                struct log_aborted *aborted)
{
    uint32_t count = 0;
    for (struct aborted_walk walk = walk_from(log, offset); walk_next(&walk, end);) {
        const struct transaction_entry *entry = &walk.entry;
        if (entry->first_offset >= end)
            continue;
        if (aborted != NULL)
            aborted[count] =
                (struct log_aborted){entry->producer_id, entry->first_offset, entry->last_offset};
        count++;
    }
    return count;
}

enum error log_aborted_between(struct log *log, int64_t offset, int64_t end, struct arena *arena,
                               struct log_aborted **ret_aborted, uint32_t *ret_count)
{
    if (offset < log->start_offset && log_has_pieces(log))
        return log_tier_aborted(log, offset, end, arena, ret_aborted, ret_count);
    return log_local_aborted(log, offset, end, arena, ret_aborted, ret_count);
}

enum error log_local_aborted(struct log *log, int64_t offset, int64_t end, struct arena *arena,
                             struct log_aborted **ret_aborted, uint32_t *ret_count)
{
    uint32_t count = aborted_collect(log, offset, end, NULL);
    struct log_aborted *aborted = NULL;
    if (count > 0) {
        aborted = arena_allocate_array(arena, count, sizeof *aborted);
        if (aborted == NULL)
            return ERROR_OUT_OF_MEMORY;
        (void)aborted_collect(log, offset, end, aborted);
        qsort(aborted, count, sizeof *aborted, first_offset_compare);
    }
    *ret_aborted = aborted;
    *ret_count = count;
    return ERROR_NONE;
}
