/* SPDX-License-Identifier: Apache-2.0 */
/* The log's producer state: kept beside the batches, saved in snapshots, built anew from both. */
#include "log/log_state.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "log/log_resume.h"
#include "log/producer_budget.h"

#include <string.h>

/* More than what a client has unanswered on a partition, most often. */
enum { RECALLED_BYTES = 128 << 10 };

enum log_producer_verdict log_producer_check(struct log *log, const struct batch_header *header,
                                             struct log_duplicate *ret_duplicate,
                                             enum error *ret_error)
{
    return producer_state_check(&log->producers, header, ret_duplicate, ret_error);
}

enum error log_marker_check(const struct log *log, int64_t producer_id, int16_t producer_epoch,
                            int32_t coordinator_epoch, int8_t transaction_version)
{
    return producer_state_check_marker(&log->producers, producer_id, producer_epoch,
                                       coordinator_epoch, transaction_version);
}

enum error log_producer_copy(const struct log *log, int64_t id, struct producer_state *state)
{
    const struct producer *producer = producer_state_find(&log->producers, id);
    return producer == NULL ? ERROR_NONE : producer_state_restore(state, producer);
}

struct log_producer producer_view(const struct producer *producer)
{
    return (struct log_producer){
        .producer_id = producer->id,
        .producer_epoch = producer->epoch,
        .last_sequence = producer_last_sequence(producer),
        .last_timestamp = producer->last_timestamp,
        .coordinator_epoch = producer->coordinator_epoch,
        .current_transaction_start_offset = producer->transaction_start_offset,
    };
}

bool log_producer_find(const struct log *log, int64_t producer_id,
                       struct log_producer *ret_producer)
{
    const struct producer *producer = producer_state_find(&log->producers, producer_id);
    if (producer != NULL)
        *ret_producer = producer_view(producer);
    return producer != NULL;
}

const struct producer *log_producer_peek(const struct log *log, int64_t id)
{
    return producer_state_find(&log->producers, id);
}

void log_producer_each(struct log *log, void (*each)(void *context, const struct log_producer *),
                       void *context)
{
    for (uint32_t place = 0; place < log->producers.capacity; place++) {
        const struct producer *producer = &log->producers.table[place];
        if (producer->id == PRODUCER_ID_NONE)
            continue;
        struct log_producer seen = producer_view(producer);
        each(context, &seen);
    }
}

bool log_oldest_transaction(const struct log *log, struct log_producer *ret_producer)
{
    int64_t oldest = producer_state_oldest_transaction(&log->producers);
    for (uint32_t place = 0; oldest >= 0 && place < log->producers.capacity; place++) {
        const struct producer *producer = &log->producers.table[place];
        if (producer->id == PRODUCER_ID_NONE || producer->transaction_start_offset != oldest)
            continue;
        *ret_producer = producer_view(producer);
        return true;
    }
    return false;
}

int64_t log_producer_idle_since_ms(const struct log *log, int64_t producer_id)
{
    const struct producer *producer = producer_state_find(&log->producers, producer_id);
    return producer == NULL ? 0 : producer->idle_since_ms;
}

void log_producer_expire(struct log *log, int64_t wall_clock_ms)
{
    bool has_many = log->producers.count >= PRODUCER_SHARE_MIN;
    int64_t expired_offset = producer_state_expire(&log->producers, wall_clock_ms,
                                                   log->config.producer_id_expiration_ms);
    if (has_many) /* A few producers are not worth a write of the list of segments. */
        log_producers_expire_below(log, expired_offset);
    producer_budget_count(&log->producers, log->producers.count);
    if (log->write != NULL) /* A write has reserved room in the table. */
        return;
    if (log->producers.count == 0)
        producer_state_clear(&log->producers);
    else
        producer_state_shrink(&log->producers);
}

void log_producers_forget_below(struct log *log, int64_t offset)
{
    log->forgotten_offset = offset;
    producer_state_forget_below(&log->producers, offset);
    producer_budget_count(&log->producers, log->producers.count);
}

enum error log_producer_reserve(struct log *log, struct segment *segment,
                                const struct batch_header *header)
{
    log_producers_shed(log);
    enum error error = producer_state_reserve(&log->producers, header);
    if (error != ERROR_NONE || !batch_is_control(header))
        return error;
    error = log_ended_reserve(log, 1);
    return error == ERROR_NONE ? transaction_index_reserve(&segment->aborted, 1) : error;
}

void log_producer_note(struct log *log, struct segment *segment, const struct batch_header *header)
{
    struct producer_end end;
    producer_state_update(&log->producers, header, &end);
    producer_budget_count(&log->producers, log->producers.count);
    if (!end.is_end)
        return;
    log_ended_add(log, &end);
    committed_text_end(&log->committed, &end);
    if (!end.is_aborted)
        return;
    struct transaction_entry entry = {end.producer_id, end.first_offset, end.last_offset,
                                      end.last_stable_offset};
    transaction_index_append(&segment->aborted, &entry);
}

/* ---- snapshots ---- */

enum error log_snapshot_remember(struct log *log, int64_t offset)
{
    uint32_t place = log->snapshot_count;
    while (place > 0 && log->snapshots[place - 1] > offset)
        place--;
    if (place > 0 && log->snapshots[place - 1] == offset)
        return ERROR_NONE;
    if (!array_room(log->snapshots, log->snapshot_capacity, log->snapshot_count, 1))
        return ERROR_OUT_OF_MEMORY;
    memmove(&log->snapshots[place + 1], &log->snapshots[place],
            (log->snapshot_count - place) * sizeof *log->snapshots);
    log->snapshots[place] = offset;
    if (offset < log->front.snapshot_offset)
        log->front.snapshot_offset = offset;
    log->snapshot_count++;
    return ERROR_NONE;
}

bool log_snapshot_due(const struct log *log)
{
    return log->snapshot_count == 0 || log->snapshots[log->snapshot_count - 1] != log->end_offset;
}

enum error log_snapshot_take(struct log *log)
{
    if (!log_snapshot_due(log))
        return ERROR_NONE;
    enum error error = log_snapshot_remember(log, log->end_offset);
    if (error == ERROR_NONE)
        error = producer_state_save(&log->producers, log->storage, log->directory, log->end_offset);
    return error;
}

static void snapshot_drop(struct log *log, uint32_t place)
{
    log->snapshot_count--;
    memmove(&log->snapshots[place], &log->snapshots[place + 1],
            (log->snapshot_count - place) * sizeof *log->snapshots);
}

void log_snapshot_forget(struct log *log, int64_t offset)
{
    for (uint32_t i = log->snapshot_count; i > 0 && log->snapshots[i - 1] >= offset; i--) {
        if (log->snapshots[i - 1] == offset)
            snapshot_drop(log, i - 1);
    }
}

static enum error snapshot_remove(struct log *log, uint32_t place)
{
    struct file_place file = {log->storage, log->directory, log->snapshots[place]};
    enum error error = file_remove(&file, SNAPSHOT_SUFFIX);
    if (error == ERROR_NONE)
        snapshot_drop(log, place);
    return error;
}

/* Or a power cut brings them back behind other batches at the same offsets. */
static enum error removals_sync(const struct log *log, uint32_t count_before)
{
    return log->snapshot_count == count_before
               ? ERROR_NONE
               : storage_sync_directory(log->storage, log->directory);
}

enum error log_snapshots_drop_above(struct log *log, int64_t offset)
{
    uint32_t before = log->snapshot_count;
    enum error error = log_resume_drop(log, offset);
    while (error == ERROR_NONE && log->snapshot_count > 0 &&
           log->snapshots[log->snapshot_count - 1] >= offset)
        error = snapshot_remove(log, log->snapshot_count - 1);
    return error == ERROR_NONE ? removals_sync(log, before) : error;
}

/* For falling offsets. *count is that of the segments which may begin at or below it. */
static bool is_a_segments(const struct log *log, int64_t offset, uint32_t *count)
{
    while (*count > 0 && log->segments[*count - 1]->place.base_offset > offset)
        (*count)--;
    return *count > 0 && log->segments[*count - 1]->place.base_offset == offset;
}

uint32_t log_snapshots_needless(struct log *log, int64_t base_offset, int64_t *ret_offsets,
                                uint32_t most)
{
    uint32_t count = 0, segment_count = log->segment_count;
    int64_t lowest = log_active(log)->place.base_offset;
    for (uint32_t i = log->snapshot_count;
         i > 0 && log->snapshots[i - 1] >= log->front.snapshot_offset; i--) {
        int64_t offset = log->snapshots[i - 1];
        if (count == most)
            return count;
        if (is_a_segments(log, offset, &segment_count))
            continue;
        lowest = offset < lowest ? offset : lowest;
        if (offset != base_offset)
            ret_offsets[count++] = offset;
    }
    log->front.snapshot_offset = lowest;
    return count;
}

enum error log_snapshots_prune(struct log *log)
{
    uint32_t segment_count = log->segment_count;
    for (uint32_t i = log->snapshot_count; i > 1; i--) { /* The newest stays in any case. */
        if (is_a_segments(log, log->snapshots[i - 2], &segment_count))
            continue;
        enum error error = snapshot_remove(log, i - 2);
        if (error != ERROR_NONE)
            return error;
    }
    return ERROR_NONE;
}

/* ---- building anew ---- */

/* Loads the newest snapshot that can be trusted, removing those that cannot; the offset from which
 * batches must be replayed. One from before the first segment would miss the markers between, and
 * leave their transactions open for ever. */
static enum error snapshot_load(struct log *log, int64_t *ret_offset)
{
    uint32_t before = log->snapshot_count;
    producer_state_clear(&log->producers);
    while (log->snapshot_count > 0) {
        int64_t offset = log->snapshots[log->snapshot_count - 1];
        enum error error = ERROR_MALFORMED;
        if (offset >= log->segments[0]->place.base_offset && offset <= log->end_offset)
            error = producer_state_load(&log->producers, log->storage, log->directory, offset);
        if (error == ERROR_NONE) {
            *ret_offset = offset;
            return removals_sync(log, before);
        }
        if (error != ERROR_MALFORMED && error != ERROR_NOT_FOUND)
            return error;
        error = snapshot_remove(log, log->snapshot_count - 1);
        if (error != ERROR_NONE)
            return error;
    }
    *ret_offset = log->segments[0]->place.base_offset;
    return removals_sync(log, before);
}

static enum error batch_replay(struct log *log, struct segment *segment, uint64_t position,
                               const struct batch_header *header)
{
    if (!batch_has_producer(header))
        return ERROR_NONE;
    log_producers_shed(log);
    enum error error = producer_state_reserve(&log->producers, header);
    if (error != ERROR_NONE)
        return error;
    struct producer_end end; /* An aborted one is in the transaction index already. */
    if (!batch_is_control(header)) {
        producer_state_update(&log->producers, header, &end);
        return ERROR_NONE;
    }
    uint8_t *bytes;
    struct batch_header whole;
    error = log_ended_reserve(log, 1);
    if (error == ERROR_NONE)
        error = segment_read_batch(segment, position, header->size, &bytes, &whole);
    if (error != ERROR_NONE)
        return error;
    producer_state_update(&log->producers, &whole, &end);
    if (end.is_end)
        log_ended_add(log, &end);
    memory_free(bytes);
    return ERROR_NONE;
}

static enum error segment_replay(struct log *log, struct segment *segment, int64_t offset)
{
    struct batch_header header;
    uint64_t position = log->resume.position;
    /* A search would first check the whole index. */
    bool is_known = position > 0 && offset == log->resume.offset &&
                    segment->place.base_offset == log->resume.base_offset;
    enum error error =
        is_known ? ERROR_NONE
                 : segment_find_offset(segment, offset, segment->size_bytes, &header, &position);
    if (error != ERROR_NONE)
        return error;
    struct segment_scan scan;
    segment_scan_init(&scan, segment, position, segment->size_bytes, segment->place.base_offset);
    while ((error = segment_scan_next(&scan, &header, &position)) == ERROR_NONE) {
        error = batch_replay(log, segment, position, &header);
        if (error != ERROR_NONE)
            return error;
    }
    return error;
}

/* The batches of a segment from about `from` on that lie below `offset`. */
static void segment_recall(struct log *log, struct segment *segment, uint64_t from, int64_t offset)
{
    struct segment_scan scan;
    struct batch_header header;
    uint64_t position;
    if (segment_find_position(segment, from, &position) != ERROR_NONE)
        return;
    segment_scan_init(&scan, segment, position, segment->size_bytes, segment->place.base_offset);
    while (segment_scan_next(&scan, &header, &position) == ERROR_NONE &&
           header.base_offset < offset)
        producer_state_recall(&log->producers, &header);
}

/* A snapshot at `offset` tells of each producer's last batch alone, as Kafka's does. A client whose
 * answers were lost with the node sends all of them again, up to five: what came before the last is
 * read back. What cannot be read is out of order when it comes again, as with Kafka. */
static void producers_recall(struct log *log, int64_t offset)
{
    if (log->producers.count == 0 || log->segment_count == 0 ||
        offset <= log->segments[0]->place.base_offset)
        return;
    uint32_t last = log_segment_index(log, offset - 1);
    struct segment *segment = log->segments[last];
    struct batch_header header;
    uint64_t end;
    enum error error = segment_find_offset(segment, offset, segment->size_bytes, &header, &end);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return;
    uint32_t first = last;
    uint64_t bytes = end;
    while (first > 0 && bytes < RECALLED_BYTES)
        bytes += log->segments[--first]->size_bytes;
    uint64_t from = bytes > RECALLED_BYTES ? bytes - RECALLED_BYTES : 0;
    for (uint32_t i = first; i <= last; i++)
        segment_recall(log, log->segments[i], i == first ? from : 0, offset);
}

enum error log_producers_forget(const struct log_open_options *options)
{
    struct log *log;
    enum error error = log_open(options, &log, NULL);
    if (error != ERROR_NONE)
        return error;
    /* Batches may bear any time, also one in the future. */
    producer_state_expire(&log->producers, INT64_MAX / 2, 0);
    error = producer_state_save(&log->producers, log->storage, log->directory, log->end_offset);
    if (error == ERROR_NONE)
        error = producer_snapshot_sync(log->storage, log->directory, log->end_offset);
    if (error == ERROR_NONE)
        error = storage_sync_directory(log->storage, log->directory);
    log_close(log, false);
    return error;
}

enum error log_producers_seek(struct log *log, int64_t offset)
{
    producer_state_clear(&log->producers);
    int64_t replayed = log->segment_count > 0 ? log->segments[0]->place.base_offset : offset;
    for (uint32_t i = log->snapshot_count; i > 0 && log->snapshots[i - 1] >= replayed; i--) {
        if (log->snapshots[i - 1] > offset)
            continue;
        enum error error = producer_state_load(&log->producers, log->storage, log->directory,
                                               log->snapshots[i - 1]);
        if (error == ERROR_NONE) {
            replayed = log->snapshots[i - 1];
            producers_recall(log, replayed);
            break;
        }
        if (error != ERROR_MALFORMED && error != ERROR_NOT_FOUND)
            return error;
    }
    if (replayed >= offset || log->segment_count == 0)
        return ERROR_NONE;
    for (uint32_t i = log_segment_index(log, replayed); i < log->segment_count; i++) {
        enum error error = segment_replay(log, log->segments[i], replayed);
        if (error != ERROR_NOT_FOUND && error != ERROR_CORRUPT_MESSAGE)
            return error;
    }
    return ERROR_NONE;
}

static enum error producers_reload(struct log *log)
{
    int64_t snapshot_offset;
    enum error error = snapshot_load(log, &snapshot_offset);
    if (error != ERROR_NONE)
        return error;
    int64_t offset = snapshot_offset;
    error = log_resume_producers(log, &offset);
    if (error != ERROR_NONE)
        return error;
    if (offset == snapshot_offset)
        producers_recall(log, offset);
    log_ended_truncate(log, offset);
    if (offset >= log->end_offset)
        return ERROR_NONE;
    for (uint32_t i = log_segment_index(log, offset); i < log->segment_count; i++) {
        error = segment_replay(log, log->segments[i], offset);
        if (error != ERROR_NOT_FOUND)
            return error;
    }
    return ERROR_NONE;
}

enum error log_producers_reload(struct log *log)
{
    enum error error = producers_reload(log);
    log_producers_rebuilt(log);
    return error;
}
