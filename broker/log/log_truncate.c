/* SPDX-License-Identifier: Apache-2.0 */
/* Taking records away at the end: a follower that diverged, or begins anew. */
#include "log/tier_state.h"

#include "base/assertion.h"
#include "log/log_resume.h"

/* Removes segments [first, count) and their files, newest first, so that a crash leaves a log that
 * only ends later. */
static enum error segments_remove(struct log *log, uint32_t first)
{
    if (log->segment_count == first)
        return ERROR_NONE;
    while (log->segment_count > first) {
        struct file_place place = log_active(log)->place;
        enum error error = segment_remove_files(&place, "");
        if (error != ERROR_NONE)
            return error;
        log_segments_drop(log, log->segment_count - 1, 1);
    }
    /* Or a crash could bring them back behind what is appended until then. */
    return storage_sync_directory(log->storage, log->directory);
}

/* Without this, a power cut could bring back the records that were cut from `segment`. */
static enum error cut_sync(struct segment *segment)
{
    /* A failed sync may have lost pages, so it is never just a shortage. */
    if (storage_sync(segment->file) != ERROR_NONE)
        return ERROR_STORAGE;
    /* Its last entry may say that the segment was sealed, with a size that it may have again. */
    return sparse_index_sync(&segment->lines, &segment->place);
}

/* Cuts `segment`, which becomes the active one, so that nothing at or above `offset` is left: the
 * batch that holds `offset` goes whole. */
static enum error segment_cut(struct log *log, struct segment *segment, int64_t offset)
{
    struct batch_header header;
    uint64_t position;
    enum error error =
        segment_find_offset(segment, offset, segment->size_bytes, &header, &position);
    if (error == ERROR_NOT_FOUND)
        position = segment->size_bytes;
    else if (error != ERROR_NONE)
        return error;
    else if (header.base_offset < offset)
        offset = header.base_offset;
    if (position == log->resume.position) /* The cut may take the point's last index entry. */
        log_resume_outdate(log, segment);
    int64_t text;
    error = segment_text_at(segment, position, &text);
    if (error == ERROR_NONE)
        error = transaction_index_truncate(&segment->aborted, &segment->place, offset);
    if (error == ERROR_NONE && segment->file != NULL)
        storage_note_cut(segment->file, position);
    if (error == ERROR_NONE)
        error = segment_truncate(segment, position, text, offset);
    if (error == ERROR_NONE)
        error = cut_sync(segment);
    if (error == ERROR_NONE)
        log->end_offset = offset;
    return error;
}

/* A truncation that stopped half-way leaves what only opening the log can put right. */
static enum error truncate_fail(struct log *log, enum error error)
{
    log->failed = log->is_half_changed = true;
    if (log->synced_offset > log->visible_offset)
        log->synced_offset = log->visible_offset;
    return error;
}

/* The log begins with a gap (of a leader's compaction) that reaches beyond `offset`. */
static bool holds_nothing_below(const struct log *log, int64_t offset)
{
    return log->segments[0]->place.base_offset > offset;
}

static bool needs_reset(const struct log *log, int64_t offset)
{
    return (offset <= log->start_offset && offset < log->visible_offset) ||
           holds_nothing_below(log, offset);
}

/* No look-up finds the batch before a gap, so the base of its segment stands in for it. */
int64_t log_truncates_to(struct log *log, int64_t offset, struct log_lookup *lookup)
{
    struct log_point point;
    struct batch_header header;
    if (offset >= log->end_offset)
        return log->end_offset;
    int64_t piece_end = log_tier_truncates_to(log, offset);
    if (piece_end >= 0)
        return piece_end;
    if (offset <= log->start_offset || holds_nothing_below(log, offset))
        return log->start_offset;
    enum error error = log_locate(log, offset, lookup, &point, &header);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return log->start_offset; /* Cannot be told: at least that. */
    int64_t end = error == ERROR_NONE && header.base_offset < offset ? header.base_offset : offset;
    int64_t base = log->segments[log_segment_index(log, offset)]->place.base_offset;
    if (end > base && (log_locate(log, end - 1, lookup, &point, &header) != ERROR_NONE ||
                       header.base_offset >= end))
        end = base;
    piece_end = log_tier_truncates_to(log, end);
    if (piece_end >= 0)
        return piece_end;
    return end > log->start_offset ? end : log->start_offset;
}

int64_t log_truncation_floor(struct log *log, int64_t offset, struct log_lookup *lookup)
{
    if (offset >= log->end_offset)
        return log->end_offset;
    int64_t end = log_truncates_to(log, offset, lookup);
    /* A reset empties the first segment before it moves it to the new end. */
    bool may_reset = end <= log->start_offset || log_tier_truncates_to(log, end) >= 0;
    return may_reset ? 0 : end;
}

/* Lowers *offset to the end of the last batch that a cut keeps in its segment, or to the segment's
 * base. No file could store an end behind a gap, so the next opening would report lost records. */
static enum error cut_align(struct log *log, int64_t *offset)
{
    struct segment *segment = log->segments[log_segment_index(log, *offset)];
    int64_t end = segment->place.base_offset;
    struct batch_header header;
    uint64_t position;
    if (*offset <= end || needs_reset(log, *offset) || log_tier_truncates_to(log, *offset) >= 0)
        return ERROR_NONE;
    enum error error =
        segment_find_offset(segment, *offset - 1, segment->size_bytes, &header, &position);
    if (error != ERROR_NOT_FOUND && (error != ERROR_NONE || batch_last_offset(&header) < *offset))
        return error;
    struct segment_scan scan;
    segment_scan_init(&scan, segment, 0, position, end);
    while ((error = segment_scan_next(&scan, &header, &position)) == ERROR_NONE)
        end = batch_last_offset(&header) + 1;
    if (error != ERROR_NOT_FOUND)
        return error;
    *offset = end;
    return ERROR_NONE;
}

enum error log_truncate(struct log *log, int64_t offset)
{
    ASSERT(log->write == NULL);
    if (offset >= log->end_offset) /* An epoch may have begun at the end and got no record. */
        return epoch_cache_truncate_end(&log->epochs, log->end_offset)
                   ? log_epochs_store(log, false)
                   : ERROR_NONE;
    enum error align_error = cut_align(log, &offset);
    if (align_error != ERROR_NONE)
        return align_error;
    int64_t piece_end = log_tier_truncates_to(log, offset);
    if (piece_end >= 0)
        return log_tier_truncate(log, piece_end);
    if (needs_reset(log, offset))
        return log_reset(log, log->start_offset);
    if (log->expired_offset > offset) /* New producers will write there. */
        log->expired_offset = offset;
    enum error error = log_tier_untrust(log);
    if (error == ERROR_NONE)
        error = log_journal_leave(log);
    uint32_t index = log_segment_index(log, offset);
    if (error == ERROR_NONE) /* The cut believes the indexes. */
        error = log_indexes_mend(log, log->segments[index]);
    /* A batch behind a gap may become the last one, also through a crash on the way. */
    for (uint32_t i = index; i < log->segment_count; i++)
        log->has_jumps = log->has_jumps || log->segments[i]->has_gaps;
    if (error == ERROR_NONE)
        error = log_list_retract(log, index, log->segment_count - index);
    if (error != ERROR_NONE)
        return error;
    log->cuts++;
    log_points_forget(log);
    if (offset < log->visible_offset) {
        error = log_visible_rewind(log, offset);
        if (error != ERROR_NONE)
            return error;
    }
    int64_t first_unmarked = log_aborted_first(log, offset);
    /* Producer state and epochs must not outlive their batches: they go first. */
    error = log_snapshots_drop_above(log, offset + 1);
    if (error == ERROR_NONE)
        error = segments_remove(log, index + 1);
    if (error == ERROR_NONE)
        error = segment_cut(log, log_active(log), offset);
    if (error == ERROR_NONE && epoch_cache_truncate_end(&log->epochs, log->end_offset))
        error = log_epochs_store(log, false);
    if (error == ERROR_NONE)
        error = log_producers_reload(log);
    if (log->end_offset > log_active(log)->next_offset)
        log->end_offset = log_active(log)->next_offset;
    if (log->synced_offset > log->end_offset)
        log->synced_offset = log->end_offset;
    if (log->sync_clip > log->end_offset)
        log->sync_clip = log->end_offset;
    if (error == ERROR_NONE)
        error = log_losses_find(log);
    log_visible_truncate(log);
    if (error == ERROR_NONE)
        error = log_committed_truncate(log, first_unmarked);
    if (error != ERROR_NONE)
        return truncate_fail(log, error);
    log_check(log);
    return ERROR_NONE;
}

/* Puts an empty segment at `offset` in the place of the only one, which is empty too. */
static enum error empty_replace(struct log *log, int64_t offset)
{
    ASSERT(log->segment_count == 1);
    struct file_place old = log->segments[0]->place;
    struct file_place place = old;
    place.base_offset = offset;
    struct segment *segment;
    enum error error = segment_create(&place, executor_wall_clock_ms(log->executor), &segment);
    if (error != ERROR_NONE)
        return error;
    log_segment_put(log, 0, segment);
    log_points_forget(log);
    log->visible.segment = segment; /* Until it is found anew. */
    log->visible.position = 0;
    log->directory_unsynced = true;
    return segment_remove_files(&old, "");
}

enum error log_empty_move(struct log *log, int64_t offset, int64_t text)
{
    log->end_offset = log_active(log)->place.base_offset;
    enum error error = log->end_offset == offset ? ERROR_NONE : empty_replace(log, offset);
    if (error != ERROR_NONE)
        return error;
    log->end_offset = offset;
    log->start_offset = offset;
    log->text_origin = offset;
    log->synced_offset = offset;
    log->sync_clip = offset;
    log->loss_count = 0;
    log->lacks_start_text = false;
    log_active(log)->text_position = text;
    log->start_text = text;
    return log_visible_restart(log);
}

/* A failed log is still read, so no offset may point into the segments that are gone. */
static enum error reset_fail(struct log *log, int64_t text, enum error error)
{
    const struct segment *last = log_active(log);
    if (log->segment_count == 1 && last->size_bytes == 0) {
        (void)log_empty_move(log, last->place.base_offset, text); /* It touches no file. */
    } else {
        log->end_offset = last->next_offset;
        log_visible_truncate(log);
        if (log->start_offset > log->end_offset) {
            log->start_offset = log->end_offset;
            log->start_text = log->visible.text;
        }
    }
    return truncate_fail(log, error);
}

enum error log_reset(struct log *log, int64_t offset)
{
    ASSERT(log->write == NULL);
    int64_t text = log->visible.text > log->start_text ? log->visible.text : log->start_text;
    enum error error = log_journal_leave(log);
    if (error != ERROR_NONE)
        return error;
    log->cuts++;
    log_points_forget(log);
    error = log_left_overs_retire(log);
    if (error == ERROR_NONE)
        error = log_list_clear(log);
    if (error == ERROR_NONE)
        error = log_snapshots_drop_above(log, 0);
    if (error != ERROR_NONE)
        return truncate_fail(log, error);
    /* A log has an active segment at all times: the first one is emptied, or replaced last. */
    error = segments_remove(log, 1);
    bool had_records = log_active(log)->size_bytes > 0;
    bool moves = log_active(log)->place.base_offset != offset;
    if (error == ERROR_NONE)
        error = segment_clear(log_active(log));
    if (error == ERROR_NONE && had_records)
        error = cut_sync(log_active(log));
    if (error == ERROR_NONE)
        error = log_empty_move(log, offset, text); /* Text positions never shrink. */
    if (error != ERROR_NONE)
        return reset_fail(log, text, error);
    log->purges = (struct log_purges){0};
    producer_state_clear(&log->producers);
    log_ended_truncate(log, 0);
    committed_text_reset(&log->committed);
    log->abort_index = (struct abort_index_mark){0};
    error = log_tier_clear(log); /* Last, or a crash would raise the log start. */
    if (error == ERROR_NONE && log->epochs.count > 0) {
        log->epochs.count = 0;
        error = log_epochs_store(log, true); /* No batch is left to tell that they are wrong. */
    }
    /* `offset` now counts as synced, and only the empty segment's name stores it. */
    if (error == ERROR_NONE && moves)
        error = log_names_sync(log);
    if (error != ERROR_NONE)
        return truncate_fail(log, error);
    log_check(log);
    return ERROR_NONE;
}
