/* SPDX-License-Identifier: Apache-2.0 */
/* An open log: its segments in order, opening and closing, what is there.
 *
 * Invariants (README.md explains them):
 *  1. start_offset <= visible.offset <= visible_offset <= end_offset; synced_offset <= end_offset.
 *  2. Segments are sorted by base offset, do not overlap, and there is always an active one.
 *  3. Nothing below visible is ever rewritten or cut, but by log_reset and log_truncate.
 *  4. A batch is in the indexes, the producer state and end_offset only after it is in the file.
 *  5. An epoch is in its file before its first batch is written, and on stable storage before that
 *     batch counts as synced.
 *  6. Text positions of the segments add up, from the batch that held log start at open. */
#include "log/tier_state.h"

#include "base/account.h"
#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/search.h"
#include "log/check/absence_search.h"
#include "log/log_preallocate.h"
#include "log/log_resume.h"

#include <inttypes.h>
#include <string.h>

void log_check(const struct log *log)
{
    ASSERT(log->segment_count > 0);
    ASSERT(log->start_offset <= log->visible_offset);
    ASSERT(log->visible.offset <= log->visible_offset);
    ASSERT(log->visible_offset <= log->end_offset);
    ASSERT(log->synced_offset <= log->end_offset);
    ASSERT(log->visible.segment != NULL);
    ASSERT(log->visible.position <= log->visible.segment->size_bytes);
}

/* ---- segments ---- */

uint32_t log_segment_index(const struct log *log, int64_t offset)
{
    /* The last segment whose base is <= offset, or else the first. */
    return lower_bound(i, 1, log->segment_count, log->segments[i]->place.base_offset <= offset) - 1;
}

enum error log_segments_reserve(struct log *log)
{
    return array_room(log->segments, log->segment_capacity, log->segment_count, 1)
               ? ERROR_NONE
               : ERROR_OUT_OF_MEMORY;
}

/* The first one is part of the replica's cost. */
static void segments_count(struct log *log)
{
    size_t count = log->segment_count > 0 ? log->segment_count - 1 : 0;
    account_set(ACCOUNT_PARTITIONS, &log->counted_bytes, count * LOG_SEGMENT_COST_BYTES);
}

static void segment_add_last(struct log *log, struct segment *segment)
{
    ASSERT(log->segment_count < log->segment_capacity);
    if (log->segment_count > 0) {
        const struct segment *last = log_active(log);
        ASSERT(segment->place.base_offset > last->place.base_offset);
        segment->text_position = last->text_position + last->text_bytes;
    }
    log->segments[log->segment_count++] = segment;
    segments_count(log);
    log_totals_update(log, log->segment_count - 1);
}

enum error log_segment_push(struct log *log, struct segment *segment)
{
    enum error error = log_segments_reserve(log);
    if (error == ERROR_NONE)
        segment_add_last(log, segment);
    return error;
}

void log_synced_indexes_pass(struct log *log)
{
    uint32_t *count = &log->front.synced_count;
    while (*count + 1 < log->segment_count && !log->segments[*count]->indexes_unsynced)
        (*count)++;
}

static void segments_changed(struct log *log, uint32_t first, uint32_t dropped_count)
{
    uint32_t synced = log->front.synced_count;
    if (synced > first)
        synced = synced - first > dropped_count ? synced - dropped_count : first;
    /* The last segment is the active one now, and a roll will leave its indexes unsynced. */
    log->front =
        (struct log_front){.synced_count = synced - (synced > 0 && synced == log->segment_count)};
    log_totals_update(log, first);
}

void log_segment_put(struct log *log, uint32_t index, struct segment *segment)
{
    ASSERT(index < log->segment_count && !segment->indexes_unsynced);
    segment_unref(log->segments[index]);
    log->segments[index] = segment;
    segments_changed(log, index, 0);
}

void log_segments_drop(struct log *log, uint32_t first, uint32_t count)
{
    ASSERT(first + count <= log->segment_count);
    log_points_forget(log);
    if (count == 0)
        return; /* There may be no array yet. */
    for (uint32_t i = first; i < first + count; i++)
        segment_unref(log->segments[i]);
    memmove(&log->segments[first], &log->segments[first + count],
            (log->segment_count - first - count) * sizeof(struct segment *));
    log->segment_count -= count;
    segments_count(log);
    segments_changed(log, first, count);
}

/* Kafka: RollParams, LogSegment.rollJitterMs. */
static void jitter_draw(struct log *log)
{
    int64_t most = log->config.segment_jitter_ms;
    if (log->config.segment_ms >= 0 && most > log->config.segment_ms)
        most = log->config.segment_ms;
    log->roll_jitter_ms =
        most <= 0 ? 0 : (int64_t)(executor_random(log->executor) % (uint64_t)most);
}

void log_segment_join(struct log *log, struct segment *segment)
{
    segment_add_last(log, segment);
    log->directory_unsynced = true;
    log->list_is_stale = true;
    jitter_draw(log);
}

enum error log_segment_add(struct log *log, int64_t base_offset)
{
    struct file_place place = {log->storage, log->directory, base_offset};
    struct segment *segment;
    enum error error = segment_create(&place, executor_wall_clock_ms(log->executor), &segment);
    if (error != ERROR_NONE)
        return error;
    error = log_segments_reserve(log);
    if (error != ERROR_NONE) {
        segment_unref(segment);
        (void)segment_remove_files(&place, "");
        return error;
    }
    log_segment_join(log, segment);
    return ERROR_NONE;
}

/* ---- opening ---- */

static void unsynced_names_note(struct log *log, const struct log_open_options *options,
                                bool epochs_known)
{
    /* A killed process may have left names that no sync has covered: what was synced below them
     * keeps them, the rest waits for the next sync (a power cut would take the whole file). So may
     * a making of this log that failed half way, which a clean stop knows nothing of. */
    bool never_synced = options->recovery_point <= 0;
    if (never_synced ||
        (!options->clean && log_active(log)->place.base_offset >= options->recovery_point))
        log->directory_unsynced = true;
    if (never_synced)
        log->parent_unsynced = true;
    if ((!options->clean || never_synced) && epochs_known) {
        log->epochs_unsynced = true;
        log->directory_unsynced = true;
    }
}

/* Whether the epoch file differs from the one that the list has summed. */
static bool epochs_differ(const struct log *log, const struct log_open_options *options,
                          const struct log_memory *memory)
{
    const struct segment_list *list = &memory->list;
    return memory->has_list && list->count > 0 && list->epochs_from == options->log_start_offset &&
           list->epochs_to <= options->recovery_point &&
           list->epochs_sum != log_epochs_sum(log, list->epochs_from, list->epochs_to);
}

/* Epochs: the file if it can be trusted and fits the batches, else the batches. */
static enum error epochs_settle(struct log *log, bool known, bool changed, struct failure *failure)
{
    enum error error = ERROR_NONE;
    if (!known && (log->segment_count > 1 || log_active(log)->size_bytes > 0)) {
        error = log_epochs_rebuild(log);
        changed = true;
    }
    if (epoch_cache_truncate_end(&log->epochs, log->end_offset))
        changed = true;
    if (epoch_cache_truncate_start(&log->epochs, log_start_offset(log)))
        changed = true;
    if (error == ERROR_NONE && changed)
        error = log_epochs_store(log, false);
    return error == ERROR_NONE ? ERROR_NONE : failure_at(failure, error, "leader epochs");
}

/* The text begins with the batch that holds log start. */
static enum error text_settle(struct log *log, int64_t text_start)
{
    struct log_point start;
    struct batch_header header;
    if (log_has_pieces(log)) {
        struct tier_sums below =
            tier_sums_subtract(tier_sums_from(log->tier, 0), log->tier->range.start.batch);
        text_start += below.text;
        log->committed.left_out += below.left_out;
    }
    enum error error = log_locate(log, log->start_offset, NULL, &start, &header);
    if (error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE) {
        start.segment = log->segments[0];
        start.text = start.segment->text_position;
        error = ERROR_NONE;
        if (log->start_offset >= log->end_offset)
            start.text = log_active(log)->text_position + log_active(log)->text_bytes;
    } else if (error == ERROR_NONE) {
        error = log_point_text(&start);
    }
    if (error != ERROR_NONE)
        return error;
    for (uint32_t i = 0; i < log->segment_count; i++)
        log->segments[i]->text_position += text_start - start.text;
    uint64_t text;
    error = log_text_of_offset(log, log->start_offset, NULL, &text);
    log->start_text = error == ERROR_NONE ? (int64_t)text : text_start;
    return error == ERROR_CORRUPT_MESSAGE ? ERROR_NONE : error;
}

static enum error directory_make(struct log *log, const struct log_open_options *options,
                                 struct failure *failure)
{
    if (!options->create)
        return ERROR_NONE; /* Listing it tells whether it is there. */
    enum error error = storage_make_directory(log->storage, log->directory);
    if (error == ERROR_NONE) {
        log->directory_made = true;
        log->parent_unsynced = true;
        log->directory_unsynced = true;
    } else if (error != ERROR_EXISTS) {
        return failure_at(failure, error, "make directory %s", log->directory);
    }
    return ERROR_NONE;
}

/* The recovery point is what tells damage from a crash's end the next time too: it must not fall
 * back because indexes were made anew. Nor may it rest below a segment that a compaction left half
 * done, and that no later sync comes to (log_sync_begin). Where this fails the next start does it.
 */
static void indexes_settle(struct log *log)
{
    uint32_t first = log->segment_count;
    while (!log_damaged(log) && first > 0 &&
           (log->segments[first - 1]->unsynced || log->segments[first - 1]->indexes_unsynced))
        first--;
    for (uint32_t i = 0; i < first; i++) {
        struct segment *segment = log->segments[i];
        if (segment->indexes_unsynced && segment_index_sync(segment) == ERROR_NONE)
            segment->indexes_unsynced = false;
    }
    log_synced_indexes_pass(log);
}

/* The checkpoint may be a minute old. A resume point proves a later sync. */
static enum error segments_recover(struct log *log, struct log_open_options *options,
                                   struct log_memory *memory, struct log_recovery *ret_recovery,
                                   struct failure *failure)
{
    struct resume_point point;
    enum error error = log->directory_made
                           ? ERROR_NOT_FOUND
                           : epoch_cache_load(&log->epochs, log->storage, log->directory);
    bool has_epochs = error == ERROR_NONE;
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND && error != ERROR_MALFORMED &&
        error != ERROR_TOO_LARGE)
        return failure_at(failure, error, "read %s", EPOCH_FILE_NAME);
    error = log_resume_open(log, memory->has_list || memory->has_lost_list,
                            options->log_start_offset, &point);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "check %s", RESUME_POINT_FILE_NAME);
    if (point.bytes != NULL && point.seal.next_offset > options->recovery_point)
        options->recovery_point = point.seal.next_offset;
    bool resumes = point.bytes != NULL && memory->has_list && !options->clean;
    *ret_recovery =
        (struct log_recovery){.recovery_point = options->recovery_point,
                              .leader_epoch = options->leader_epoch,
                              .start_offset = options->log_start_offset,
                              .resume = resumes ? &point : NULL,
                              .epochs_known = has_epochs && !epochs_differ(log, options, memory)};
    error = log_segments_load(log, options, memory, ret_recovery, failure);
    ret_recovery->resume = NULL;
    resume_point_done(&point);
    struct log_absences *absences = memory->absences;
    if (error != ERROR_NONE || absences == NULL || absences->is_judged || absences->count == 0)
        return error;
    absences->tail_cut_bytes = log->tail_cut_bytes;
    return ERROR_PENDING;
}

static enum error log_load(struct log *log, struct log_open_options *options,
                           struct log_memory *memory, struct failure *failure)
{
    enum error error = directory_make(log, options, failure);
    if (error != ERROR_NONE)
        return error;
    error = log_memory_read(log, options, memory);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "read %s", SEGMENT_LIST_FILE_NAME);
    absences_apply(memory->absences, options);
    error = log_metadata_agree(log, options, memory, failure);
    if (error != ERROR_NONE)
        return error;
    struct log_recovery recovery = {0};
    error = segments_recover(log, options, memory, &recovery, failure);
    if (error != ERROR_NONE)
        return error;
    unsynced_names_note(log, options, recovery.epochs_known);
    log->end_offset = log_active(log)->next_offset;
    log->start_offset = log->segments[0]->place.base_offset;
    if (options->log_start_offset > log->start_offset)
        log->start_offset = options->log_start_offset < log->end_offset ? options->log_start_offset
                                                                        : log->end_offset;
    log->text_origin = log->start_offset;
    log_tier_start_move(log, options->log_start_offset);
    log->durable.base_offset = -1;
    log->synced_offset = log->end_offset;
    if (!options->clean && options->recovery_point < log->end_offset)
        log->synced_offset = options->recovery_point < 0 ? 0 : options->recovery_point;
    if (log->synced_offset < log->start_offset)
        log->synced_offset = log->start_offset;
    error = log_losses_find(log);
    /* A recovery point tells the next opening that the directory and its topic id are stored. */
    if (error == ERROR_NONE && log->parent_unsynced && log->synced_offset > 0)
        error = log_names_sync(log);
    if (error != ERROR_NONE)
        return error;
    log_purges_load(log, memory->has_list ? &memory->list : NULL);
    indexes_settle(log);
    error = epochs_settle(log, recovery.epochs_known && !recovery.epochs_doubted,
                          recovery.epochs_changed, failure);
    if (error == ERROR_NONE)
        error = log_producers_reload(log);
    if (error == ERROR_NONE)
        error = text_settle(log, (int64_t)options->text_start);
    if (error == ERROR_NONE)
        error = log_visible_restart(log);
    if (error == ERROR_NONE)
        error = log_committed_find(log);
    return error;
}

static void log_free(struct log *log)
{
    log_tier_free(log);
    log_segments_drop(log, 0, log->segment_count);
    epoch_cache_done(&log->epochs);
    producer_state_done(&log->producers);
    committed_text_done(&log->committed);
    memory_free(log->ring.points);
    memory_free(log->recent);
    memory_free(log->ended);
    memory_free(log->losses);
    memory_free(log->segments);
    memory_free(log->snapshots);
    memory_free(log->removals);
    memory_free(log->directory);
    memory_free(log);
}

/* NULL: out of memory. */
static struct log *log_new(const struct log_open_options *options)
{
    struct log *log = memory_new(sizeof *log);
    log->storage = options->storage;
    log->executor = options->executor;
    log->opened_ns = executor_monotonic_ns(options->executor);
    log->config = options->config;
    log->source = options->source;
    log->topic_id = options->topic_id;
    log->sync_clip = INT64_MAX;
    epoch_cache_init(&log->epochs);
    producer_state_init(&log->producers);
    committed_text_init(&log->committed);
    log->committed.left_out = (int64_t)options->text_left_out;
    log->directory = memory_copy_text(options->directory, strlen(options->directory));
    if (log->directory != NULL)
        return log;
    log_free(log);
    return NULL;
}

/* Loading reads some batches of trusted segments. If one is wrong, what was built on it is void:
 * the next attempt scans that segment. */
static enum error load_checked(struct log_open_options *options, struct log_memory *memory,
                               struct log **ret_log, struct failure *failure)
{
    uint64_t tail_cut_bytes = memory->absences != NULL ? memory->absences->tail_cut_bytes : 0;
    for (;;) {
        struct log *log = *ret_log = log_new(options);
        bool again = false;
        if (log == NULL)
            return ERROR_OUT_OF_MEMORY;
        log->tail_cut_bytes = tail_cut_bytes;
        enum error error = log_load(log, options, memory, failure);
        if ((error == ERROR_NONE || error == ERROR_CORRUPT_MESSAGE) &&
            log_suspects_note(log, memory, &again) != ERROR_NONE)
            return ERROR_OUT_OF_MEMORY;
        if (!again)
            return error;
        tail_cut_bytes = log->tail_cut_bytes;
        log_free(log);
    }
}

enum error log_open(const struct log_open_options *options, struct log **ret_log,
                    struct failure *failure)
{
    return log_open_judged(options, NULL, ret_log, failure);
}

enum error log_open_judged(const struct log_open_options *options, struct log_absences *absences,
                           struct log **ret_log, struct failure *failure)
{
    struct log_open_options known = *options;
    struct log_memory memory = {.absences = absences};
    struct log *log;
    enum error error = load_checked(&known, &memory, &log, failure);
    segment_list_done(&memory.list);
    log_listing_done(&memory.suspects);
    log_listing_done(&memory.former);
    /* Rot took what came behind: offsets that were deleted, or given to records that were, are not
     * given again (Kafka: LogLoader, an end below the start begins anew at the start). */
    if (error == ERROR_NONE && known.log_start_offset > log->end_offset - (log->loss_count > 0))
        error = log_reset(log, known.log_start_offset);
    if (error == ERROR_NONE)
        error = log_list_renew(log, memory.has_list, options->clean);
    if (error != ERROR_NONE) {
        log_discard(log);
        return failure_at(failure, error, "open %s", options->directory);
    }
    if (absences != NULL)
        absences->may_lack_end = !memory.has_list && !log->directory_made &&
                                 (!options->clean || options->recovery_point < 0);
    log_check(log);
    *ret_log = log;
    return ERROR_NONE;
}

/* ---- closing ---- */

/* What was not synced may be lost in any part: without its index a segment is scanned with
 * checksums when the log is opened again, also after a clean stop. */
static void log_distrust(struct log *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->next_offset > log->synced_offset || segment->torn)
            (void)file_remove(&segment->place, OFFSET_INDEX_SUFFIX);
    }
}

void log_finish(struct log *log)
{
    ASSERT(log->write == NULL);
    struct segment *active = log_active(log);
    if (log->failed || active->torn)
        return;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment != active && !segment->indexes_unsynced)
            continue;
        if (segment_seal(segment) != ERROR_NONE)
            return; /* log_close comes to it once more. */
        segment->indexes_unsynced = segment_index_unsynced(segment);
    }
    (void)log_snapshot_take(log); /* Without it the next open reads more. */
    abort_index_flush(log);
    log->finished = true;
    log_resume_want(log);
    log_list_store(log);
    log->list_unsynced = true;
}

void log_close(struct log *log, bool clean)
{
    if (log == NULL)
        return;
    ASSERT(!log->sync_under_way);
    ASSERT(log->write == NULL);
    struct segment *active = log_active(log);
    bool sound = !log->failed && !active->torn;
    /* Only a clean close ends the active segment's line index: who finds it so may trust it. */
    for (uint32_t i = 0; clean && sound && i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if ((segment != active || log->finished) && !segment->indexes_unsynced)
            continue;
        sound = segment_seal(segment) == ERROR_NONE && segment_index_sync(segment) == ERROR_NONE;
    }
    if (sound && clean) {
        (void)log_snapshot_take(log); /* Without it the next open reads more. */
        abort_index_flush(log);
        log_list_store(log);
    }
    (void)log_preallocate(log, 0); /* Else the next opening does it. */
    if (!sound)
        log_distrust(log);
    log_free(log);
}

void log_discard(struct log *log)
{
    if (log == NULL)
        return;
    ASSERT(!log->sync_under_way);
    ASSERT(log->write == NULL);
    log_free(log);
}

/* ---- what is there ---- */

int64_t log_start_offset(const struct log *log)
{
    return log_has_pieces(log) ? log->tier->range.start.offset : log->start_offset;
}

int64_t log_end_offset(const struct log *log)
{
    return log->end_offset;
}

int64_t log_synced_offset(const struct log *log)
{
    return log->synced_offset;
}

int64_t log_recovery_point(const struct log *log)
{
    for (uint32_t i = log->front.synced_count; i < log->segment_count; i++) {
        int64_t base = log->segments[i]->place.base_offset;
        if (log->segments[i]->indexes_unsynced)
            return base < log->synced_offset ? base : log->synced_offset;
    }
    return log->synced_offset;
}

int64_t log_visible_offset(const struct log *log)
{
    return log->visible_offset;
}

int64_t log_size_bytes(const struct log *log)
{
    return log_local_bytes(log) + (log_has_pieces(log) ? tier_sums_from(log->tier, 0).bytes : 0);
}

uint32_t log_segment_count(const struct log *log)
{
    return log->segment_count;
}

uint64_t log_tail_cut_bytes(const struct log *log)
{
    return log->tail_cut_bytes;
}

struct uuid log_topic_id(const struct log *log)
{
    return log->topic_id;
}

void log_configure(struct log *log, const struct log_config *config)
{
    log->config = *config;
}
