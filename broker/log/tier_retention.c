/* SPDX-License-Identifier: Apache-2.0 */
/* Retention of pieces, and offered pieces taking the place of segments.
 *
 *   begin   the pieces are compared with the segments; a first turn only asks the disk
 *   run     the list with these pieces goes to stable storage
 *   end     the local start moves; the next turn of retention takes the segments below it */
#include "log/tier_state.h"

#include "base/assertion.h"
#include "log/misdated.h"
#include "log/shedding.h"
#include "log/text_shift.h"

#include <string.h>

uint32_t log_tier_expire(struct log *log, int64_t wall_clock_ms)
{
    struct log_tier *tier = log->tier;
    const struct log_config *config = &log->config;
    if (!log_has_pieces(log) || tier->is_lost || !config->delete_enabled)
        return 0;
    uint32_t count = 0;
    for (uint32_t i = 0; config->retention_ms >= 0 && i < tier->count; i++) {
        int64_t newest = log_misdated_correct(log, tier->pieces[i].end_offset,
                                              tier->pieces[i].largest_timestamp);
        /* A last piece without records must not keep the segments behind it for ever. */
        const struct segment *first = log->segments[0];
        if (i + 1 == tier->count && tier_piece_is_empty(&tier->pieces[i]))
            newest = first->largest_timestamp_known
                         ? log_misdated_correct(log, first->next_offset, first->largest_timestamp)
                         : 0;
        if (newest < 0) /* It has no age, and goes with a later one. */
            continue;
        if (wall_clock_ms - newest <= config->retention_ms)
            break;
        count = i + 1;
    }
    int64_t local_bytes = log_local_bytes(log);
    while (!log->follows_start && config->retention_bytes >= 0 && count < tier->count &&
           local_bytes + (count + 1 < tier->count ? tier_sums_from(tier, count + 1).bytes : 0) >=
               config->retention_bytes)
        count++;
    if (count > 0)
        log_tier_start_move(log, count < tier->count ? tier->pieces[count].base_offset
                                                     : log->start_offset);
    return count;
}

/* ---- which pieces ---- */

static uint32_t listed_count(const struct log_tier *tier)
{
    return tier_needs_mending(tier) ? 0 : tier->count;
}

/* Right after log_open the stable offset does not know of markers that are not visible yet. */
static int64_t decided_offset(const struct log *log)
{
    const struct text_run *limit = committed_text_limit(&log->committed);
    int64_t stable = log_stable_offset(log);
    return limit != NULL && limit->offset < stable ? limit->offset : stable;
}

/* The offered pieces that can join the list. They must be decided and durable here too, or a crash
 * could leave a log that ends inside a piece. */
static const struct log_piece *offered_usable(const struct log *log, uint32_t *ret_count)
{
    const struct log_tier *tier = log->tier;
    uint32_t listed = listed_count(tier);
    int64_t from = listed > 0 ? tier->pieces[listed - 1].end_offset : log_start_offset(log);
    int64_t stable = decided_offset(log);
    uint32_t first = tier_piece_index(tier->offered, tier->offered_count, from);
    uint32_t behind = tier_piece_index(tier->offered, tier->offered_count,
                                       stable < log->synced_offset ? stable : log->synced_offset);
    *ret_count = 0;
    if (first >= behind)
        return NULL;
    int64_t base = tier->offered[first].base_offset;
    /* In place of lost ones any will do: the manifest has dropped what came before them. */
    if (tier->is_lost ? base < log->start_offset : listed > 0 ? base == from : base <= from)
        *ret_count = behind - first;
    return tier->offered + first;
}

static int64_t pieces_end(const struct log *log)
{
    const struct log_tier *tier = log->tier;
    if (tier == NULL || log_damaged(log))
        return -1;
    uint32_t count, listed = listed_count(tier);
    const struct log_piece *offered = offered_usable(log, &count);
    if (count > 0)
        return offered[count - 1].end_offset;
    int64_t end = listed > 0 ? tier->pieces[listed - 1].end_offset : -1;
    return end <= decided_offset(log) ? end : -1;
}

int64_t log_tier_covered(const struct log *log)
{
    int64_t end = pieces_end(log);
    bool is_kept = end >= 0 && log->tier->keeps && !tier_needs_mending(log->tier);
    return is_kept && log->tier->kept_offset < end ? log->tier->kept_offset : end;
}

/* ---- moving the local start ---- */

enum { MARK_START, MARK_FIRST, MARK_BORDER, MARK_END, MARKS };

/* Fills in the range for `pieces`. Those from `fresh` on are new to the list, and those of them
 * that lie wholly on this disk must have the sizes of its batches. */
static enum error range_measure(struct log *log, const struct log_piece *pieces, uint32_t count,
                                uint32_t fresh, struct tier_range *range)
{
    const struct log_piece *last = &pieces[count - 1];
    struct tier_sums all = {0}, local = {0};
    int64_t offsets[MARKS] = {log->start_offset, last->end_offset, range->local_start,
                              last->end_offset};
    for (uint32_t i = count; i-- > fresh;) {
        all = tier_sums_add(all, tier_sums_of(&pieces[i]));
        if (pieces[i].base_offset >= log->start_offset) {
            offsets[MARK_FIRST] = pieces[i].base_offset;
            local = all;
        }
    }
    struct tier_mark marks[MARKS];
    enum error result = ERROR_NONE;
    for (int i = 0; i < MARKS; i++) {
        enum error error = log_mark_find(log, offsets[i], &log->tier->lookup, &marks[i]);
        if (error != ERROR_NONE && (result == ERROR_NONE || result == ERROR_PENDING))
            result = error;
    }
    if (result != ERROR_NONE)
        return result;
    struct tier_sums end = marks[MARK_END].batch;
    range->border =
        tier_sums_subtract(tier_sums_of(last), tier_sums_subtract(end, marks[MARK_BORDER].batch));
    if (!log_has_pieces(log)) {
        struct tier_sums base = tier_sums_subtract(end, all);
        range->start =
            (struct tier_mark){log->start_offset, tier_sums_subtract(marks[MARK_START].batch, base),
                               tier_sums_subtract(marks[MARK_START].record, base)};
        range->is_exact = true;
    }
    int32_t epoch = log_epoch_at(log, last->end_offset - 1);
    bool agrees = tier_sums_equal(tier_sums_subtract(end, marks[MARK_FIRST].batch), local) &&
                  (epoch < 0 || last->last_epoch < 0 || epoch == last->last_epoch) &&
                  tier_range_fits(range, pieces, count);
    log->tier->differs = !agrees;
    return agrees ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
}

bool log_pieces_differ(const struct log *log)
{
    return log->tier != NULL && log->tier->differs;
}

static enum error move_plan(struct log *log, int64_t local_start, struct tier_move *move)
{
    struct log_tier *tier = log->tier;
    uint32_t usable, listed = listed_count(tier);
    const struct log_piece *offered = offered_usable(log, &usable);
    if (listed == 0 || tier->pieces[listed - 1].end_offset < local_start)
        move->more = tier_piece_index(offered, usable, local_start - 1) + 1;
    ASSERT(move->more <= usable);
    if (!tier_pieces_follow(offered, move->more))
        return ERROR_CORRUPT_MESSAGE;
    enum error error = log_tier_reserve(log, move->more);
    if (error != ERROR_NONE)
        return error;
    if (move->more > 0)
        memcpy(tier->pieces + tier->count, offered, move->more * sizeof *offered);
    const struct log_piece *pieces = tier->pieces + tier->count - listed;
    move->range = tier->range;
    move->range.local_start = local_start;
    if (tier->is_stale) /* The start's sizes were those in the old first piece. */
        move->range = (struct tier_range){.start.offset = tier->range.start.offset,
                                          .local_start = local_start};
    if (tier->is_lost && pieces->base_offset > move->range.start.offset)
        move->range.start.offset = pieces->base_offset;
    error = range_measure(log, pieces, listed + move->more, listed, &move->range);
    if (error == ERROR_NONE)
        error = log_tier_store_begin(log, &move->range, move->more, &move->store);
    return error;
}

enum error log_tier_move_begin(struct log *log, int64_t local_start, struct tier_move *move)
{
    enum error error = move_plan(log, local_start, move);
    move->is_due = error == ERROR_NONE;
    move->asks = error == ERROR_PENDING;
    if (move->asks)
        return ERROR_NONE;
    log_lookup_end(&log->tier->lookup);
    return error;
}

void log_tier_move_run(struct log_tier *tier, struct tier_move *move)
{
    if (move->asks)
        log_lookup_answer(&tier->lookup);
    tier_store_run(&move->store);
}

enum error log_tier_move_end(struct log *log, struct tier_move *move)
{
    struct log_tier *tier = log->tier;
    enum error error = log_tier_store_end(log, &move->store);
    if (error != ERROR_NONE || !move->is_due)
        return error != ERROR_NONE ? error : move->error;
    uint32_t replaced = tier->count - listed_count(tier);
    if (listed_count(tier) > 0) { /* A reader may have found the start's sizes meanwhile. */
        move->range.start = tier->range.start;
        move->range.is_exact = tier->range.is_exact;
    }
    tier->range = move->range;
    tier_extend(tier, move->more);
    if (replaced > 0) {
        tier_drop(tier, replaced);
        tier->is_stale = false;
        tier->file_first = 0;
        tier->agreed_offset = 0;
        /* The text of the mended pieces needs room before that of the segments. */
        struct tier_sums room = tier_sums_from(tier, 0);
        log_text_move(log, room.text, room.left_out);
    }
    log->start_offset = tier->range.local_start;
    log->start_text = log->segments[log_segment_index(log, log->start_offset)]->text_position;
    log_check(log);
    return ERROR_NONE;
}
