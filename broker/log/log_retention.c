/* SPDX-License-Identifier: Apache-2.0 */
/* Taking records away at the start: by time, by size, by request. */
#include "log/tier_state.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "log/misdated.h"
#include "log/overdue.h"
#include "log/shared_start.h"
#include "log/shedding.h"

#include <stdio.h>

/* The start moved up to `offset`; its text position is `text`. Epochs that end before it stay in
 * their file until the next one is stored: opening the log leaves them out. */
static void start_set(struct log *log, int64_t offset, int64_t text)
{
    log_tier_start_move(log, offset);
    log->start_offset = offset;
    log->lacks_start_text = false;
    if (text > log->start_text)
        log->start_text = text;
    log_visible_advance(log, offset);
    log_transactions_forget(log);
    log_check(log);
    if (epoch_cache_truncate_start(&log->epochs, offset))
        log->epochs_trimmed = true;
}

enum error log_start_advance(struct log *log, int64_t offset)
{
    if (offset <= log->start_offset) {
        log_tier_start_move(log, offset);
        if (log->tier != NULL)
            log_list_update(log);
        return log_start_text_find(log);
    }
    if (offset > log->visible_offset)
        return ERROR_OFFSET_OUT_OF_RANGE;
    uint64_t text = 0;
    enum error error = log_text_of_offset(log, offset, NULL, &text);
    if (error != ERROR_NONE && error != ERROR_STORAGE)
        return error;
    /* The start moves also after a disk error, or this replica would bring the records back. */
    uint32_t index = log_segment_index(log, offset);
    struct segment *segment = log->segments[index];
    for (uint32_t i = log_segment_index(log, log->start_offset); i <= index; i++)
        log->segments[i]->deleted_below = offset;
    start_set(log, offset, error == ERROR_NONE ? (int64_t)text : segment->text_position);
    log->lacks_start_text = error != ERROR_NONE;
    if (log->lacks_start_text)
        (void)segment_suspect(segment, segment->size_bytes);
    log_list_update(log);
    return error;
}

enum error log_start_text_find(struct log *log)
{
    uint64_t text;
    if (!log->lacks_start_text)
        return ERROR_NONE;
    enum error error = log_text_of_offset(log, log->start_offset, NULL, &text);
    if (error == ERROR_NONE)
        start_set(log, log->start_offset, (int64_t)text);
    return error;
}

enum error log_expire_below(struct log *log, int64_t offset, int64_t wall_clock_ms)
{
    const struct log_config *config = &log->config;
    /* Pieces end at the same offsets on all replicas. */
    if (!config->delete_enabled || config->retention_ms < 0 ||
        config->retention_ms >= wall_clock_ms || log_has_pieces(log) || log_damaged(log) ||
        log->failed)
        return ERROR_NONE;
    struct log_found kept;
    enum error error = log_find_timestamp(log, wall_clock_ms - config->retention_ms, NULL, &kept);
    if (error != ERROR_NONE)
        return error;
    int64_t end = kept.offset >= 0 ? kept.offset : log->visible.offset;
    for (uint32_t i = 0; i < log->segment_count && log->segments[i]->place.base_offset < end; i++) {
        if (log->segments[i]->largest_timestamp < 0) /* The search has not seen its age. */
            end = log->segments[i]->place.base_offset;
    }
    return log_start_advance(log, offset < end ? offset : end);
}

void log_retention_follow(struct log *log, bool follows)
{
    log->follows_start = follows;
}

/* No limit would remove the active segment of a topic that was emptied. */
static bool is_emptied(const struct log *log)
{
    return log->start_offset == log->end_offset && log_active(log)->size_bytes > 0 &&
           !log_has_pieces(log);
}

bool log_has_dead_segment(const struct log *log)
{
    return is_emptied(log) ||
           (log->segment_count > 1 && log->segments[1]->place.base_offset <= log->start_offset);
}

int64_t log_slice_deleted_below(const struct log_slice *slice)
{
    return slice->segment == NULL ? 0 : slice->segment->deleted_below;
}

/* ---- which segments go ---- */

/* Negative: no limit. */
struct limits {
    int64_t ms;
    int64_t bytes;
    int64_t end_offset; /* No segment goes that reaches above it. */
};

/* Whether the segment's newest record is older than the limit. */
static bool is_expired(const struct log *log, const struct segment *segment, int64_t limit_ms,
                       int64_t wall_clock_ms)
{
    int64_t newest = log_misdated_correct(log, segment->next_offset, segment->largest_timestamp);
    if (newest < 0) /* No record has a timestamp: by the last append, as far as known. */
        newest = segment->appended_ms;
    return wall_clock_ms - newest > limit_ms;
}

/* How many of the oldest segments go; the active one may be among them (Kafka:
 * deleteOldSegments). */
static uint32_t expired_count(const struct log *log, struct limits limits, int64_t wall_clock_ms)
{
    int64_t beyond_bytes = limits.bytes >= 0 ? log_local_bytes(log) - limits.bytes : 0;
    bool by_time = limits.ms >= 0; /* Until one is not expired: time has no holes. */
    uint32_t count = 0;
    for (; count < log->segment_count; count++) {
        struct segment *segment = log->segments[count];
        bool is_active = segment == log_active(log);
        /* The start would move there. Offsets may be missing before the next segment. */
        int64_t end =
            is_active ? segment->next_offset : log->segments[count + 1]->place.base_offset;
        if (end > limits.end_offset || (is_active && segment->size_bytes == 0))
            break;
        bool goes = is_active ? is_emptied(log) : segment->next_offset <= log->start_offset;
        if (goes && log_has_pieces(log))
            continue; /* log_local_bytes has left it out. */
        if (!goes && by_time) {
            ASSERT(segment->largest_timestamp_known);
            by_time = is_expired(log, segment, limits.ms, wall_clock_ms);
            goes = by_time;
        }
        if (!goes && beyond_bytes >= (int64_t)segment->size_bytes && segment->size_bytes > 0)
            goes = true;
        if (!goes)
            break;
        beyond_bytes -= (int64_t)segment->size_bytes;
    }
    return count;
}

/* While pieces come before the segments, only those below the local start go. */
static struct limits retention_limits(const struct log *log)
{
    if (!log->config.delete_enabled || log_has_pieces(log))
        return (struct limits){-1, -1, log->visible_offset};
    return (struct limits){log->config.retention_ms,
                           log->follows_start ? -1 : log->config.retention_bytes,
                           log->visible_offset};
}

/* Local retention, when nothing else is to go: the local start that pieces allow; -1: it stays. */
static int64_t local_start_due(const struct log *log, int64_t wall_clock_ms, bool *ret_rolls)
{
    const struct log_config *config = &log->config;
    int64_t covered = log_tier_covered(log);
    if (tier_needs_mending(log->tier))
        return covered >= log->start_offset ? log->start_offset : -1;
    if (!config->remote_enabled || config->compact_enabled)
        return -1;
    struct limits limits = {config->local_retention_ms, config->local_retention_bytes, covered};
    uint32_t count = expired_count(log, limits, wall_clock_ms);
    /* A roll needs space, so the sealed segments go before it. */
    if (count == log->segment_count && count > 1)
        count--;
    *ret_rolls = count == log->segment_count;
    if (count == 0 || *ret_rolls)
        return -1;
    int64_t base = log->segments[count]->place.base_offset;
    return base <= covered && base > log->start_offset ? base : -1;
}

int64_t log_shed_offset(const struct log *log, int64_t wall_clock_ms)
{
    const struct log_config *config = &log->config;
    if (log->failed || !config->remote_enabled || config->compact_enabled)
        return log->start_offset;
    struct limits limits = {config->local_retention_ms, config->local_retention_bytes,
                            log_tier_covered(log)};
    uint32_t count = expired_count(log, limits, wall_clock_ms);
    if (count <= expired_count(log, retention_limits(log), wall_clock_ms))
        return log->start_offset;
    return count < log->segment_count ? log->segments[count]->place.base_offset : log->end_offset;
}

/* ---- deleting ---- */

enum error log_removals_reserve(struct log *log, uint32_t count)
{
    return array_room(log->removals, log->removal_capacity, log->removal_count, count)
               ? ERROR_NONE
               : ERROR_OUT_OF_MEMORY;
}

static void removal_add(struct log *log, int64_t base_offset, bool is_renamed)
{
    ASSERT(log->removal_count < log->removal_capacity);
    int64_t delay_ms = log->config.file_delete_delay_ms;
    /* The bucket has these records, and a writer may be waiting for their space. */
    if (delay_ms < 0 || (log_has_pieces(log) && base_offset < log->start_offset))
        delay_ms = 0;
    log->removals[log->removal_count++] = (struct log_removal){
        .base_offset = base_offset,
        .due_ms = executor_monotonic_ms(log->executor) + delay_ms,
        .is_renamed = is_renamed,
    };
}

enum error log_segment_retire(struct log *log, const struct file_place *place)
{
    enum error error = segment_rename_deleted(place);
    if (error != ERROR_NONE)
        return error;
    log->directory_unsynced = true;
    removal_add(log, place->base_offset, true);
    return ERROR_NONE;
}

/* Takes the oldest segment out of the log; its files are there still. */
static void oldest_leave(struct log *log, struct log_trim *trim)
{
    ASSERT(log->segment_count > 1);
    struct segment *segment = log->segments[0];
    trim->base_offsets[trim->count++] = segment->place.base_offset;
    if (log->visible.segment == segment) { /* All of it is visible. */
        log->visible.segment = log->segments[1];
        log->visible.position = 0;
        log->visible.text = log->segments[1]->text_position;
    }
    int64_t text = segment->text_position + segment->text_bytes;
    log_segments_drop(log, 0, 1);
    int64_t base = log->segments[0]->place.base_offset;
    committed_text_drop(&log->committed, 0, base);
    if (base > log->start_offset)
        start_set(log, base, text);
}

/* Those whose files could not be renamed before. */
static void left_overs_take(struct log *log, struct log_trim *trim)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < log->removal_count; i++) {
        if (log->removals[i].is_renamed || trim->count == LOG_DELETED_MAX)
            log->removals[kept++] = log->removals[i];
        else
            trim->base_offsets[trim->count++] = log->removals[i].base_offset;
    }
    log->removal_count = kept;
}

void log_rest(struct log *log)
{
    /* Retention may come after each upload. The pause keeps this walk below 1 % of a core. */
    enum { RESTED_SEGMENTS_PER_MS = 16, PAUSE_SEGMENTS_MIN = 256 };
    int64_t now_ms = executor_monotonic_ms(log->executor);
    if (log->write != NULL || now_ms < log->rest_due_ms) /* A write has files in hand. */
        return;
    if (log->segment_count >= PAUSE_SEGMENTS_MIN)
        log->rest_due_ms = now_ms + log->segment_count / RESTED_SEGMENTS_PER_MS;
    for (uint32_t i = 0; i < log->segment_count; i++)
        segment_rest(log->segments[i]);
    ASSERT(log_totals_hold(log));
    log->front.is_listed = false; /* A check without a lookup may have set the sums of a seal. */
}

enum error log_left_overs_retire(struct log *log)
{
    enum error error = log_has_left_overs(log) ? log_list_retract(log, 0, 0) : ERROR_NONE;
    for (uint32_t i = 0; i < log->removal_count && error == ERROR_NONE; i++) {
        struct log_removal *removal = &log->removals[i];
        struct file_place place = {log->storage, log->directory, removal->base_offset};
        if (!removal->is_renamed)
            error = segment_rename_deleted(&place);
        removal->is_renamed = error == ERROR_NONE;
    }
    return error;
}

/* ---- in three steps ---- */

bool log_has_left_overs(const struct log *log)
{
    for (uint32_t i = 0; i < log->removal_count; i++) {
        if (!log->removals[i].is_renamed)
            return true;
    }
    return false;
}

/* The list of pieces is stored, or the local start moves. An error is told by log_retention_end:
 * segments that are due go all the same. */
static void move_begin(struct log *log, struct log_trim *trim, int64_t local_start)
{
    struct tier_move *move = trim->move;
    trim->tier = log->tier;
    if (log_tier_store_due(log))
        move->error = log_tier_store_begin(log, NULL, 0, &move->store);
    else if (local_start >= 0)
        move->error = log_tier_move_begin(log, local_start, move);
}

static enum error trim_new(struct log *log, bool rolls, struct log_write **ret_write,
                           struct log_trim **ret_trim)
{
    struct log_trim *trim = memory_new(sizeof *trim);
    trim->place = (struct file_place){log->storage, log->directory, 0};
    trim->rolls = rolls;
    trim->move = log->tier == NULL ? NULL : memory_new(sizeof *trim->move);
    enum error error = log_write_begin_trim(log, trim, ret_write);
    if (error != ERROR_NONE) {
        memory_free(trim->move);
        memory_free(trim);
        return error;
    }
    *ret_trim = trim;
    return ERROR_NONE;
}

enum error log_retention_begin(struct log *log, int64_t wall_clock_ms, struct log_write **ret_write)
{
    *ret_write = NULL;
    log_rest(log);
    if (log->failed)
        return ERROR_NONE;
    uint32_t piece_count = log_tier_expire(log, wall_clock_ms);
    uint32_t count = expired_count(log, retention_limits(log), wall_clock_ms);
    bool rolls = count == log->segment_count;
    int64_t local_start = -1;
    if (count == 0 && log->tier != NULL)
        local_start = local_start_due(log, wall_clock_ms, &rolls);
    if (count == 0 && local_start < 0 && !rolls)
        rolls = log_active_is_overdue(log, wall_clock_ms);
    if (local_start < 0 && log->tier != NULL)
        log_lookup_end(&log->tier->lookup);
    bool only_lists = count == 0 && !rolls && local_start < 0 && !log_has_left_overs(log) &&
                      !log_tier_store_due(log);
    if (only_lists && !log->list_is_stale && !log->list_has_failed)
        return ERROR_NONE;
    struct log_trim *trim;
    enum error error = trim_new(log, rolls, ret_write, &trim);
    if (error != ERROR_NONE)
        return error;
    trim->piece_count = piece_count;
    trim->only_lists = only_lists;
    if (trim->move != NULL)
        move_begin(log, trim, local_start);
    left_overs_take(log, trim);
    while (!trim->rolls && count-- > 0 && trim->count < LOG_DELETED_MAX)
        oldest_leave(log, trim);
    log_list_begin(log, trim->count > 0, &trim->list);
    if (trim->count > 0 && log->snapshot_count > 0) /* The newest stays in any case. */
        trim->pruned_count = log_snapshots_needless(log, log->snapshots[log->snapshot_count - 1],
                                                    trim->pruned, LOG_DELETED_MAX);
    return ERROR_NONE;
}

void log_trim_run(struct log_trim *trim)
{
    struct file_place place = trim->place;
    if (trim->move != NULL) {
        log_tier_move_run(trim->tier, trim->move);
        /* A list without its first segment would look damaged. */
        if (trim->move->store.kind == TIER_STORE_REMOVE && trim->error == ERROR_NONE)
            trim->error = trim->move->store.error;
    }
    if (trim->error == ERROR_NONE)
        trim->error = log_list_run(&place, &trim->list);
    /* Oldest first: what a crash or an error leaves follows each other. */
    while (trim->renamed < trim->count && trim->error == ERROR_NONE) {
        place.base_offset = trim->base_offsets[trim->renamed];
        trim->error = segment_rename_deleted(&place);
        trim->renamed += trim->error == ERROR_NONE;
    }
    uint32_t pruned = 0;
    for (; pruned < trim->pruned_count && trim->error == ERROR_NONE; pruned++) {
        place.base_offset = trim->pruned[pruned];
        if (file_remove(&place, SNAPSHOT_SUFFIX) != ERROR_NONE)
            break; /* It is in nobody's way. */
    }
    trim->pruned_count = pruned;
}

enum error log_retention_end(struct log *log, struct log_write *write,
                             struct log_retained *ret_retained)
{
    struct log_trim *trim = log_write_trim(write);
    enum error error = log_write_end(log, write, true);
    if (error == ERROR_NONE)
        error = trim->error;
    /* Without memory opening the log finds them. */
    bool room = log_removals_reserve(log, trim->count) == ERROR_NONE;
    for (uint32_t i = 0; i < trim->count && room; i++)
        removal_add(log, trim->base_offsets[i], i < trim->renamed);
    log->directory_unsynced = log->directory_unsynced || trim->renamed > 0;
    for (uint32_t i = 0; i < trim->pruned_count; i++)
        log_snapshot_forget(log, trim->pruned[i]);
    log_list_end(log, &trim->list);
    if (trim->move != NULL) {
        enum error moved = log_tier_move_end(log, trim->move);
        error = error == ERROR_NONE ? moved : error;
    }
    /* With a tier each turn may make another one due. */
    *ret_retained = (struct log_retained){
        .segments = trim->count + trim->piece_count,
        .more = error == ERROR_NONE && !trim->only_lists &&
                (trim->rolls || trim->count == LOG_DELETED_MAX || trim->move != NULL),
    };
    memory_free(trim->move);
    memory_free(trim);
    return error;
}

enum error log_retention(struct log *log, int64_t wall_clock_ms, uint32_t *ret_deleted_segments)
{
    struct log_retained retained = {.more = true};
    enum error error = ERROR_NONE;
    *ret_deleted_segments = 0;
    while (error == ERROR_NONE && retained.more && *ret_deleted_segments < LOG_DELETED_MAX) {
        struct log_write *write;
        error = log_retention_begin(log, wall_clock_ms, &write);
        if (error != ERROR_NONE || write == NULL)
            break;
        log_write_run(write);
        error = log_retention_end(log, write, &retained);
        *ret_deleted_segments += retained.segments;
    }
    return error;
}

/* ---- the files of deleted segments ---- */

bool log_deleted_take(struct log *log, int64_t monotonic_ms, struct log_deleted *ret_deleted)
{
    ret_deleted->storage = log->storage;
    ret_deleted->count = 0;
    (void)snprintf(ret_deleted->directory, sizeof ret_deleted->directory, "%s", log->directory);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < log->removal_count; i++) {
        struct log_removal removal = log->removals[i];
        if (removal.due_ms > monotonic_ms || !removal.is_renamed ||
            ret_deleted->count == LOG_DELETED_MAX)
            log->removals[kept++] = removal;
        else
            ret_deleted->base_offsets[ret_deleted->count++] = removal.base_offset;
    }
    log->removal_count = kept;
    return ret_deleted->count > 0;
}

void log_deleted_remove(struct log_deleted *deleted)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < deleted->count; i++) {
        struct file_place place = {deleted->storage, deleted->directory, deleted->base_offsets[i]};
        if (segment_remove_files(&place, DELETED_SUFFIX) != ERROR_NONE)
            deleted->base_offsets[kept++] = deleted->base_offsets[i];
    }
    deleted->count = kept;
}

void log_deleted_return(struct log *log, const struct log_deleted *deleted)
{
    if (log_removals_reserve(log, deleted->count) != ERROR_NONE)
        return; /* Opening the log removes them. */
    for (uint32_t i = 0; i < deleted->count; i++)
        log->removals[log->removal_count++] = (struct log_removal){
            deleted->base_offsets[i], executor_monotonic_ms(log->executor), true};
}
