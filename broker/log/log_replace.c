/* SPDX-License-Identifier: Apache-2.0 */
/* Putting what compaction left of some segments in their place (Kafka: LocalLog.replaceSegments).
 *
 *   1. X.log.cleaned and its indexes lie there, synced
 *   2. the indexes are renamed to .swap, X.log.cleaned last
 *   3. segments Y.log ... between are renamed to .deleted
 *   4. .swap is taken off all names, off X.log.swap last
 *
 * After a crash in 1 or 2 the next open removes the new files. From the end of 2 on they count: it
 * removes what the batches of X.log.swap cover, and renames it.
 *
 * Names reach the disk in the order they were changed, so that no sync is needed between; what was
 * written was synced before. The last batch of X tells how far it covers: compaction keeps it. */
#include "log/log_state.h"

#include "base/assertion.h"
#include "log/check/segment_check.h"
#include "log/log_resume.h"

/* As the log will have it: open already, for after step 2 nothing may fail for want of memory. */
static enum error fresh_open(struct log *log, uint32_t first, uint32_t count,
                             const struct segment *cleaned, struct segment **ret_segment)
{
    const struct segment *old = log->segments[first];
    struct segment *fresh;
    enum error error = segment_open_as(&old->place, LOG_SUFFIX CLEANED_SUFFIX,
                                       executor_wall_clock_ms(log->executor), &fresh);
    if (error != ERROR_NONE)
        return error;
    error = fresh->size_bytes == cleaned->size_bytes
                ? transaction_index_copy(&fresh->aborted, &cleaned->aborted)
                : ERROR_CORRUPT_MESSAGE;
    if (error != ERROR_NONE) {
        segment_unref(fresh);
        return error;
    }
    fresh->next_offset = log->segments[first + count - 1]->next_offset;
    fresh->text_bytes = cleaned->text_bytes;
    fresh->largest_timestamp = cleaned->largest_timestamp;
    fresh->largest_timestamp_offset = cleaned->largest_timestamp_offset;
    fresh->largest_timestamp_known = true;
    fresh->first_timestamp = cleaned->first_timestamp;
    segment_sums_inherit(fresh, cleaned);
    *ret_segment = fresh;
    return ERROR_NONE;
}

/* Steps 3 and 4. */
static enum error names_settle(struct log *log, uint32_t first, uint32_t count)
{
    const struct file_place place = log->segments[first]->place;
    enum error error = ERROR_NONE;
    for (uint32_t i = first + 1; i < first + count && error == ERROR_NONE; i++)
        error = log_segment_retire(log, &log->segments[i]->place);
    if (error == ERROR_NONE)
        error = file_remove(&place, TRANSACTION_INDEX_SUFFIX);
    if (error == ERROR_NONE)
        error = file_remove(&place, ABORT_INDEX_SUFFIX);
    return error == ERROR_NONE ? segment_rename_swap(&place) : error;
}

/* Text positions stay what they are behind the compacted segments, and move up before: as if what
 * went had gone at the log's start. */
static void text_close_up(struct log *log, uint32_t index, int64_t text_end, int64_t gone_bytes)
{
    struct segment *fresh = log->segments[index];
    fresh->text_position = text_end - fresh->text_bytes;
    log->text_moves++;
    for (uint32_t i = 0; i < index; i++)
        log->segments[i]->text_position += gone_bytes;
    uint32_t start_index = log_segment_index(log, log->start_offset);
    uint64_t text;
    if (start_index < index)
        log->start_text += gone_bytes;
    else if (start_index == index &&
             log_text_of_offset(log, log->start_offset, NULL, &text) == ERROR_NONE &&
             (int64_t)text > log->start_text)
        log->start_text = (int64_t)text;
    else if (start_index == index && log->start_text < fresh->text_position)
        log->start_text = fresh->text_position;
}

enum error log_segments_replace(struct log *log, uint32_t first, uint32_t count,
                                const struct segment *cleaned)
{
    ASSERT(count > 0);
    ASSERT(first + count < log->segment_count);
    const struct file_place place = log->segments[first]->place;
    const struct segment *last = log->segments[first + count - 1];
    int64_t text_end = last->text_position + last->text_bytes;
    int64_t text_bytes = text_end - log->segments[first]->text_position;
    struct segment *fresh;
    log_point_normalise(log, &log->visible);
    ASSERT(log->visible.segment->place.base_offset > last->place.base_offset);
    enum error error = log_journal_leave(log);
    if (error == ERROR_NONE && log->resume.base_offset <= last->place.base_offset)
        error = log_resume_drop(log, 0);
    if (error == ERROR_NONE)
        error = log_removals_reserve(log, count);
    if (error == ERROR_NONE)
        error = log_list_retract(log, first, count);
    if (error == ERROR_NONE)
        error = fresh_open(log, first, count, cleaned, &fresh);
    if (error != ERROR_NONE)
        return error;
    log->directory_unsynced = true;
    error = segment_rename_cleaned(&place);
    if (error != ERROR_NONE) {
        (void)segment_remove_files(&place, SWAP_SUFFIX); /* Else opening the log does. */
        segment_unref(fresh);
        return error;
    }
    error = names_settle(log, first, count);
    if (error == ERROR_NONE) /* Before the list has the new seal. */
        error = storage_sync_directory(log->storage, log->directory);
    if (error != ERROR_NONE) {
        log->failed = log->is_half_changed = true;
        log->cuts++; /* A look-up may have read the new files as the old ones. */
        segment_unref(fresh);
        return error;
    }
    log_segments_drop(log, first + 1, count - 1);
    log_segment_put(log, first, fresh);
    log_committed_compacted(log, fresh);
    text_close_up(log, first, text_end, text_bytes - fresh->text_bytes);
    (void)log_snapshots_prune(log); /* They are in nobody's way. */
    log_list_store(log);
    log_check(log);
    return ERROR_NONE;
}
