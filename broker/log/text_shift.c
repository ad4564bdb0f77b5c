/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a log's text before and after it is opened again. Nothing here reads the disk. */
#include "log/text_shift.h"

#include "base/numbers.h"
#include "log/log_state.h"
#include "log/text_era.h"

/* The end includes open transactions, because a patch may decide them. */
static struct text_bounds bounds_of(const struct log *log, enum log_view view)
{
    int64_t end = (int64_t)log_text_end(log);
    return (struct text_bounds){
        (int64_t)log_view_start(log, view),
        view == LOG_VIEW_ALL ? end : end - committed_text_decided(&log->committed)};
}

static int64_t damage_end(const struct log *log)
{
    int64_t end = 0;
    for (uint32_t i = 0; i < log->loss_count; i++)
        end = larger(end, log->losses[i].end_offset);
    return end;
}

void log_text_move(struct log *log, int64_t bytes, int64_t left_out)
{
    log->text_moves++;
    log->start_text += bytes;
    log->visible.text += bytes;
    committed_text_shift(&log->committed, left_out);
    for (uint32_t i = 0; i < log->segment_count; i++)
        log->segments[i]->text_position += bytes;
    for (uint32_t i = 0; i < log->ring.capacity; i++)
        log->ring.points[i].end.text += bytes;
    log_points_forget(log);
}

void text_shifts_note(struct text_shifts *shifts, const struct log *log)
{
    shifts->is_noted = true;
    shifts->visible_offset = log->visible_offset;
    shifts->damage_end = damage_end(log);
    shifts->all = bounds_of(log, LOG_VIEW_ALL);
    shifts->committed = bounds_of(log, LOG_VIEW_COMMITTED);
}

/* Returns the offset from which on the records have their old positions. */
static int64_t end_restore(const struct text_shifts *old, struct log *log)
{
    struct text_bounds all = bounds_of(log, LOG_VIEW_ALL);
    struct text_bounds committed = bounds_of(log, LOG_VIEW_COMMITTED);
    int64_t all_by = old->all.end - all.end, committed_by = old->committed.end - committed.end;
    /* No position may be negative, so text that has grown may lack the room. */
    if (log->visible_offset != old->visible_offset || all.start + all_by < 0 ||
        committed.start + committed_by < 0)
        return INT64_MAX;
    if (all_by != 0 || committed_by != 0)
        log_text_move(log, all_by, all_by - committed_by);
    bool is_same = all.start + all_by == old->all.start &&
                   committed.start + committed_by == old->committed.start;
    return is_same ? 0 : larger(old->damage_end, damage_end(log));
}

void text_shifts_apply(struct text_shifts *shifts, struct log *log)
{
    int64_t end_offset = shifts->is_noted ? end_restore(shifts, log) : 0;
    shifts->is_noted = false;
    if (end_offset == 0)
        return;
    shifts->earlier.time_ns = shifts->last.time_ns;
    shifts->earlier.end_offset = larger(shifts->earlier.end_offset, shifts->last.end_offset);
    shifts->last = (struct text_shift){log->opened_ns, end_offset};
}

int64_t text_shifts_time_ns(const struct text_shifts *shifts, int64_t offset)
{
    if (offset < shifts->last.end_offset)
        return shifts->last.time_ns;
    return offset < shifts->earlier.end_offset ? shifts->earlier.time_ns : 0;
}

int64_t log_text_era(const struct log *log)
{
    return log->opened_ns;
}

enum error log_text_start_error(const struct log *log)
{
    return log->lacks_start_text ? ERROR_STORAGE : ERROR_NONE;
}
