/* SPDX-License-Identifier: Apache-2.0 */
/* What of a log may be compacted, and a cleaning from one phase to the next. */
#include "log/cleaning.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/polite.h"
#include "log/cleaning_state.h"
#include "log/log_state.h"
#include "log/misdated.h"
#include "log/overdue.h"

#include <string.h>

enum { READ_PER_WRITTEN = 8 }; /* A read costs the producers less than a write. */

/* ---- what there is to do ---- */

/* Above it nothing is touched. */
static int64_t settled_end(const struct log *log)
{
    int64_t stable = log_stable_offset(log);
    int64_t settled = log_recovery_point(log);
    return settled < stable ? settled : stable;
}

/* When the first record of the segment came, as far as it says. */
static enum error first_timestamp_learn(struct log *log, struct segment *segment,
                                        struct log_lookup *lookup)
{
    struct answer first;
    struct question question = {.kind = QUESTION_BATCH, .limit = segment->size_bytes};
    if (segment->first_timestamp != TIMESTAMP_NONE)
        return ERROR_NONE;
    enum error error = log_ask(log, segment, question, lookup, &first);
    if (error == ERROR_NONE)
        segment->first_timestamp = first.header.max_timestamp;
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* Takes a segment with dirty records in; *ret_old is false when it is too young. */
static enum error dirty_add(struct log *log, struct segment *segment, int64_t now_ms,
                            struct log_lookup *lookup, struct log_cleanable *cleanable,
                            bool *ret_old)
{
    int64_t largest;
    int64_t offset;
    enum error error = segment_largest_timestamp(segment, &largest, &offset);
    *ret_old = log->config.min_compaction_lag_ms <= 0 ||
               log_misdated_correct(log, segment->next_offset, largest) <=
                   now_ms - log->config.min_compaction_lag_ms;
    if (error != ERROR_NONE || !*ret_old)
        return error;
    if (cleanable->dirty_bytes == 0 &&
        (compaction_lag_is_set(&log->config) || compaction_lag_has_rested(log, segment, now_ms))) {
        error = first_timestamp_learn(log, segment, lookup);
        int64_t first = log_misdated_correct(log, segment->next_offset, segment->first_timestamp);
        cleanable->overdue = first >= 0 && first < now_ms - compaction_lag_ms(&log->config);
    }
    cleanable->dirty_bytes += (int64_t)segment->size_bytes;
    return error;
}

enum error log_cleanable(struct log *log, int64_t limit, int64_t cleaned_offset, int64_t now_ms,
                         struct log_lookup *lookup, struct log_cleanable *ret_cleanable)
{
    int64_t first = log->segments[0]->place.base_offset;
    /* Kafka: LogCleanerManager.cleanableOffsets; a log that begins or ends elsewhere by now. */
    if (cleaned_offset > first && cleaned_offset <= log->end_offset)
        first = cleaned_offset;
    struct log_cleanable cleanable = {.first_dirty_offset = first, .end_offset = first};
    *ret_cleanable = cleanable;
    /* A tombstone that went would bring back the value that a piece has. */
    if (!log->config.compact_enabled || log->failed || log_damaged(log) ||
        log_start_offset(log) < log->start_offset)
        return ERROR_NONE;
    int64_t end = settled_end(log) < limit ? settled_end(log) : limit;
    cleanable.is_settled = first <= end;
    enum error error = ERROR_NONE;
    uint32_t clean_count = log_segment_index(log, first < end ? first : end);
    cleanable.clean_bytes = log_bytes_between(log, 0, clean_count);
    for (uint32_t i = clean_count; i + 1 < log->segment_count && error == ERROR_NONE; i++) {
        struct segment *segment = log->segments[i];
        bool is_old = true;
        if (segment->next_offset > end)
            break;
        if (segment->next_offset <= first)
            cleanable.clean_bytes += (int64_t)segment->size_bytes;
        else
            error = dirty_add(log, segment, now_ms, lookup, &cleanable, &is_old);
        if (!is_old)
            break;
        if (segment->next_offset > first)
            cleanable.end_offset = segment->next_offset;
    }
    if (error == ERROR_NONE)
        *ret_cleanable = cleanable;
    return error;
}

bool log_cleanable_due(const struct log *log, const struct log_cleanable *cleanable)
{
    if (cleanable->dirty_bytes == 0)
        return false;
    double all = (double)(cleanable->clean_bytes + cleanable->dirty_bytes);
    return cleanable->overdue ||
           (double)cleanable->dirty_bytes / all > log->config.min_cleanable_ratio;
}

static bool is_released(const struct log_purges *purges, int64_t purge_limit)
{
    return purges->held_offset > 0 && purges->held_offset <= purge_limit;
}

bool log_purging_due(const struct log *log, const struct log_cleanable *cleanable,
                     int64_t purge_limit, int64_t now_ms)
{
    const struct log_purges *purges = &log->purges;
    if (!cleanable->is_settled || cleanable->clean_bytes + cleanable->dirty_bytes == 0 ||
        cleanable->end_offset < purges->held_offset)
        return false;
    return is_released(purges, purge_limit) || (purges->due_ms > 0 && purges->due_ms <= now_ms);
}

/* ---- a cleaning ---- */

static bool segments_copy(struct log_cleaning *cleaning, const struct log *log)
{
    cleaning->segments = memory_allocate_array(log->segment_count, sizeof *cleaning->segments);
    if (cleaning->segments == NULL)
        return false;
    cleaning->segment_count = log->segment_count;
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        cleaning->segments[i] =
            (struct cleaning_segment){segment->place.base_offset, segment->next_offset,
                                      segment->size_bytes, segment->headers};
        if (i + 1 < log->segment_count && segment->next_offset <= cleaning->end_offset)
            cleaning->clean_count = i + 1;
    }
    return true;
}

enum error log_cleaning_new(struct log *log, const struct log_cleanable *cleanable,
                            const struct log_cleaning_options *options,
                            struct log_cleaning **ret_cleaning)
{
    struct log_cleaning *cleaning = memory_new(sizeof *cleaning);
    cleaning->options = *options;
    cleaning->config = log->config;
    cleaning->storage = log->storage;
    cleaning->opened_ns = log->opened_ns;
    cleaning->cuts = log->cuts;
    cleaning->first_dirty_offset = cleanable->first_dirty_offset;
    cleaning->end_offset = cleanable->end_offset;
    cleaning->purges_before = log->purges;
    if (__builtin_add_overflow(options->now_ms, log->config.delete_retention_ms,
                               &cleaning->horizon_ms))
        cleaning->horizon_ms = INT64_MAX;
    atomic_init(&cleaning->cancelled, false);
    codec_context_init(&cleaning->codecs);
    key_map_init(&cleaning->map,
                 (struct key_hash){executor_random(log->executor), executor_random(log->executor)});
    cleaning->directory = memory_copy_text(log->directory, strlen(log->directory));
    if (cleaning->directory == NULL || !segments_copy(cleaning, log) ||
        !cleaning_transactions_copy(cleaning, log)) {
        cleaning->phase = CLEANING_OVER;
        log_cleaning_free(cleaning);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_cleaning = cleaning;
    return ERROR_NONE;
}

void log_cleaning_free(struct log_cleaning *cleaning)
{
    if (cleaning == NULL)
        return;
    ASSERT(cleaning->phase == CLEANING_OVER);
    ASSERT(cleaning->output == NULL);
    batch_source_done(&cleaning->source);
    codec_context_done(&cleaning->codecs);
    key_map_done(&cleaning->map);
    memory_free(cleaning->buffer);
    cleaning_transactions_done(cleaning);
    memory_free(cleaning->segments);
    memory_free(cleaning->directory);
    memory_free(cleaning);
}

/* ---- outside the monitor ---- */

static void undo(struct log_cleaning *cleaning)
{
    batch_source_close(&cleaning->source);
    (void)cleaning_output_drop(cleaning);
    cleaning->phase = CLEANING_OVER;
}

static enum error settle(struct log_cleaning *cleaning)
{
    cleaning->bytes_after += cleaning->output->size_bytes;
    segment_unref(cleaning->output);
    cleaning->output = NULL;
    cleaning_group(cleaning);
    return ERROR_NONE;
}

static enum error work(struct log_cleaning *cleaning)
{
    switch (cleaning->phase) {
    case CLEANING_COUNT:
        return cleaning_count(cleaning);
    case CLEANING_MAP:
        return cleaning_map(cleaning);
    case CLEANING_FILTER:
        return cleaning_filter(cleaning);
    case CLEANING_SETTLE:
        return settle(cleaning);
    case CLEANING_REPLACE:
    case CLEANING_UNDO:
    case CLEANING_OVER:
        break;
    }
    ASSERT(false);
    return ERROR_NONE;
}

/* An output that equals its input is dropped, so it need not reach the disk. */
static bool has_unwritten(const struct log_cleaning *cleaning, uint64_t bytes)
{
    return cleaning->phase == CLEANING_FILTER && cleaning->output != NULL && cleaning->changed &&
           cleaning->written - cleaning->written_back >= bytes;
}

static enum error write_back(struct log_cleaning *cleaning, uint64_t bytes)
{
    cleaning->written_back += bytes;
    return storage_write_back_range(cleaning->output->file, cleaning->written_back - bytes, bytes);
}

void log_cleaning_run(struct log_cleaning *cleaning, uint64_t bytes)
{
    uint64_t most = cleaning->options.piece_bytes, share = READ_PER_WRITTEN * bytes;
    uint64_t end = cleaning->bytes_read + (share < most ? share : most);
    cleaning_transactions_sort(cleaning);
    while (cleaning->phase < CLEANING_REPLACE || cleaning->phase == CLEANING_SETTLE) {
        bool writes_back = has_unwritten(cleaning, bytes);
        if (atomic_load_explicit(&cleaning->cancelled, memory_order_relaxed))
            cleaning->error = ERROR_INTERRUPTED;
        else
            cleaning->error = writes_back ? write_back(cleaning, bytes) : work(cleaning);
        polite_offer();
        if (cleaning->error != ERROR_NONE)
            cleaning->phase = CLEANING_UNDO;
        if (writes_back || cleaning->bytes_read >= end)
            break;
    }
    if (cleaning->phase == CLEANING_UNDO)
        undo(cleaning);
}

void log_cleaning_cancel(struct log_cleaning *cleaning)
{
    atomic_store_explicit(&cleaning->cancelled, true, memory_order_relaxed);
}

/* ---- between two runs ---- */

/* Nothing that was read before means anything after a truncation, nor to another log. */
static bool is_same(const struct log_cleaning *cleaning, const struct log *log)
{
    return log != NULL && log->opened_ns == cleaning->opened_ns && log->cuts == cleaning->cuts &&
           !log->failed && !log_damaged(log);
}

/* The index of the group in the log as it is now; false when retention has taken some of it. */
static bool group_find(const struct log_cleaning *cleaning, const struct log *log,
                       uint32_t *ret_first)
{
    const struct cleaning_segment *segments = &cleaning->segments[cleaning->group_first];
    uint32_t first = log_segment_index(log, segments[0].base_offset);
    if (first + cleaning->group_count >= log->segment_count)
        return false;
    for (uint32_t i = 0; i < cleaning->group_count; i++) {
        if (log->segments[first + i]->place.base_offset != segments[i].base_offset)
            return false;
    }
    *ret_first = first;
    return true;
}

/* The list of segments is synced before the files change, and takes the purged offset along. */
static enum error group_replace(struct log_cleaning *cleaning, struct log *log, uint32_t first)
{
    if (log->purges.purged_offset < cleaning->purged_offset)
        log->purges.purged_offset = cleaning->purged_offset;
    return log_segments_replace(log, first, cleaning->group_count, cleaning->output);
}

static int64_t released_due_ms(const struct log_cleaning *cleaning)
{
    const struct log_cleaning_options *options = &cleaning->options;
    const struct log_purges *before = &cleaning->purges_before;
    if (is_released(before, options->purge_limit))
        return cleaning->horizon_ms;
    return before->due_ms > options->now_ms - options->expiry_lag_ms ? before->due_ms : 0;
}

/* A tombstone names its key, so a quiet log is cleaned once more to remove it. That waits for the
 * lag: each cleaning rewrites the whole log, and may find further tombstones. */
static int64_t next_due_ms(const struct log_cleaning *cleaning)
{
    int64_t due_ms = released_due_ms(cleaning), tombstone_ms;
    if (cleaning->tombstone_ms == 0 ||
        __builtin_add_overflow(cleaning->options.now_ms, compaction_lag_ms(&cleaning->config),
                               &tombstone_ms))
        return due_ms;
    if (tombstone_ms < cleaning->tombstone_ms)
        tombstone_ms = cleaning->tombstone_ms;
    return due_ms > 0 && due_ms < tombstone_ms ? due_ms : tombstone_ms;
}

/* Whether the cleaning is complete, and changes what log_purging_due looks at. */
static bool changes_schedule(const struct log_cleaning *cleaning)
{
    return cleaning->phase == CLEANING_OVER && cleaning->error == ERROR_NONE &&
           (cleaning->held_offset != cleaning->purges_before.held_offset ||
            next_due_ms(cleaning) != cleaning->purges_before.due_ms);
}

static void schedule_store(const struct log_cleaning *cleaning, struct log *log)
{
    log->purges.held_offset = cleaning->held_offset;
    log->purges.due_ms = next_due_ms(cleaning);
    log_list_store(log);
}

bool log_cleaning_replaces(const struct log_cleaning *cleaning)
{
    return cleaning->phase == CLEANING_REPLACE || changes_schedule(cleaning);
}

void log_cleaning_confirm(struct log_cleaning *cleaning, int64_t purge_limit)
{
    if (cleaning->phase != CLEANING_REPLACE || cleaning->purged_offset <= purge_limit)
        return;
    cleaning->error = ERROR_INTERRUPTED;
    cleaning->phase = CLEANING_UNDO;
}

bool log_cleaning_step(struct log_cleaning *cleaning, struct log *log)
{
    uint32_t first;
    if (cleaning->error == ERROR_NONE && !is_same(cleaning, log))
        cleaning->error = ERROR_INTERRUPTED;
    else if (cleaning->phase == CLEANING_REPLACE && !group_find(cleaning, log, &first))
        cleaning->error = ERROR_INTERRUPTED;
    else if (cleaning->phase == CLEANING_REPLACE)
        cleaning->error = group_replace(cleaning, log, first);
    else if (changes_schedule(cleaning))
        schedule_store(cleaning, log);
    if (cleaning->phase == CLEANING_OVER)
        return false;
    if (cleaning->error != ERROR_NONE)
        cleaning->phase = CLEANING_UNDO;
    else if (cleaning->phase == CLEANING_REPLACE)
        cleaning->phase = CLEANING_SETTLE;
    return true;
}

struct log_cleaning_result log_cleaning_result(const struct log_cleaning *cleaning)
{
    return (struct log_cleaning_result){.error = cleaning->error,
                                        .cleaned_offset = cleaning->mapped_offset,
                                        .bytes_before = cleaning->bytes_before,
                                        .bytes_after = cleaning->bytes_after,
                                        .bytes_read = cleaning->bytes_read};
}
