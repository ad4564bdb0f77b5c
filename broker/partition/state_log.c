/* SPDX-License-Identifier: Apache-2.0 */
/* Reading a coordinator's records back in steps, and appending new ones. */
#include "partition/state_log.h"

#include "partition/handover.h"
#include "record/walk.h"

enum { STEP_BYTES = 128 << 10 };

uint32_t state_log_hash(struct slice text)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < text.size;) {
        uint8_t lead = text.data[i];
        size_t size = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
        uint32_t code = size == 1 ? lead : lead & (0x7fu >> size);
        for (size_t k = 1; k < size; k++)
            code = code << 6 | (i + k < text.size ? text.data[i + k] & 0x3f : 0);
        if (code >= 0x10000) {
            code -= 0x10000;
            hash = 31 * hash + (0xd800 + (code >> 10));
            code = 0xdc00 + (code & 0x3ff);
        }
        hash = 31 * hash + code;
        i += size;
    }
    return hash;
}

int32_t state_log_partition_of(struct slice name, uint32_t partition_count)
{
    return state_log_partition_of_hash(state_log_hash(name), partition_count);
}

bool state_log_may_be_stale(struct partition_table *partitions, const char *topic,
                            int32_t partition)
{
    const struct partition *log = partition_table_find(partitions, slice_of(topic), partition);
    return !partition_table_is_leased(partitions) ||
           (log != NULL && partition_may_be_succeeded(log));
}

int32_t state_log_partition_of_hash(uint32_t hash, uint32_t partition_count)
{
    if (partition_count == 0)
        return 0;
    if (hash > INT32_MAX)
        hash = 0 - hash; /* What is left of the smallest integer goes below. */
    return (int32_t)((hash & INT32_MAX) % partition_count);
}

/* ---- reading ---- */

/* False when memory was refused. */
static bool apply_batch(struct state_log_reader *reader, const struct batch_header *header,
                        struct codec_context *context)
{
    struct record_walk walk;
    struct record record;
    enum error error = record_walk_init(&walk, header, context, CODEC_DECOMPRESSED_BYTES_MAX);
    while (error != ERROR_OUT_OF_MEMORY && record_walk_next(&walk, &record)) {
        if (record.key.data != NULL)
            error = reader->apply(reader, header, &record);
    }
    record_walk_done(&walk);
    return error != ERROR_OUT_OF_MEMORY;
}

static enum state_log_progress apply_slice(struct state_log_reader *reader,
                                           struct partition *partition,
                                           const struct log_slice *slice)
{
    struct log *log;
    struct slice bytes;
    if (partition_log(partition, &log) != ERROR_NONE ||
        log_slice_bytes(log, slice, reader->lookup, &bytes) != ERROR_NONE)
        return STATE_LOG_WAITS;
    struct codec_context context;
    codec_context_init(&context);
    enum state_log_progress progress = STATE_LOG_WAITS;
    size_t at = 0;
    struct batch_header header;
    if (batch_header_read(bytes.data, bytes.size, &header) != ERROR_NONE)
        progress = STATE_LOG_LOST; /* The first batch of a slice is whole. */
    while (batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE) {
        if (!batch_crc_valid(header.bytes, header.size)) {
            progress = STATE_LOG_LOST; /* Bits rotted: nothing of it is believed. */
            break;
        }
        if (!apply_batch(reader, &header, &context))
            break;
        reader->next_offset = batch_last_offset(&header) + 1;
        progress = STATE_LOG_MOVED;
        at += header.size;
    }
    codec_context_done(&context);
    if (progress == STATE_LOG_LOST)
        partition_suspect(partition, reader->next_offset, STEP_BYTES);
    return progress;
}

static bool passes(enum error error)
{
    return error == ERROR_PENDING || error_is_shortage(error);
}

enum state_log_progress state_log_read(struct state_log_reader *reader)
{
    struct partition *partition =
        partition_table_find(reader->partitions, slice_of(reader->topic), reader->partition);
    if (partition == NULL)
        return STATE_LOG_LOST;
    if (!partition_has_log(partition)) /* Nothing was ever stored: no log is made for that. */
        return STATE_LOG_LOADED;
    struct partition_offsets offsets = {0};
    enum error error = partition_need_log(partition, reader->lookup);
    if (error == ERROR_NONE)
        error = partition_offsets(partition, &offsets);
    if (error != ERROR_NONE)
        return passes(error) ? STATE_LOG_WAITS : STATE_LOG_LOST;
    if (reader->next_offset < offsets.log_start_offset)
        reader->next_offset = offsets.log_start_offset;
    if (reader->next_offset >= offsets.log_end_offset)
        return STATE_LOG_LOADED;
    struct log_slice slice = {0};
    error = partition_read(partition, -1, reader->next_offset, STEP_BYTES, true,
                           PARTITION_READ_UNCOMMITTED, reader->lookup, &slice, &offsets);
    /* Without its lease a leader reads nothing for now; one that leads no more resigns anyway.
     * Nothing read: above the high watermark, until syncs and followers have committed it. */
    enum state_log_progress progress = STATE_LOG_WAITS;
    if (error == ERROR_NONE && slice.size > 0)
        progress = apply_slice(reader, partition, &slice);
    else if (error != ERROR_NONE && !passes(error) && error != ERROR_NOT_LEADER_OR_FOLLOWER)
        progress = STATE_LOG_LOST;
    log_slice_release(&slice);
    return progress;
}

/* ---- writing ---- */

enum error state_log_answer(enum error error)
{
    switch (error) {
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case ERROR_NOT_ENOUGH_REPLICAS:
    case ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ERROR_REQUEST_TIMED_OUT:
    case ERROR_PENDING:
    case ERROR_OUT_OF_MEMORY:
    case ERROR_DISK_FULL:
    case ERROR_DISK_QUOTA:
    case ERROR_TOO_MANY_OPEN_FILES:
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    case ERROR_NOT_LEADER_OR_FOLLOWER:
    case ERROR_STORAGE:
    case ERROR_CLOSING:
        return ERROR_NOT_COORDINATOR;
    case ERROR_MESSAGE_TOO_LARGE:
    case ERROR_RECORD_LIST_TOO_LARGE:
        return ERROR_UNKNOWN_SERVER;
    default:
        return error;
    }
}

void state_log_write_init(struct state_log_write *write)
{
    struct batch_options options = batch_options_default();
    *write = (struct state_log_write){0};
    batch_builder_init(&write->builder, &options);
}

void state_log_write_done(struct state_log_write *write)
{
    batch_builder_done(&write->builder);
    buffer_unref(write->batch);
    write->batch = NULL;
}

static void appended(struct partition_append *append)
{
    struct state_log_write *write = container_of(append, struct state_log_write, append);
    write->done(write, state_log_answer(append->error));
}

static void refused(struct task *task)
{
    appended(container_of(task, struct partition_append, task));
}

void state_log_write_submit(struct state_log_write *write, struct executor *executor,
                            struct partition *partition, int64_t timeout_ms)
{
    struct partition_append *append = &write->append;
    enum error error = partition == NULL
                           ? ERROR_NOT_LEADER_OR_FOLLOWER
                           : batch_builder_finish(&write->builder, NULL, &write->batch);
    if (error == ERROR_NONE)
        error = batch_validate_log(write->batch->data, write->batch->size,
                                   CODEC_DECOMPRESSED_BYTES_MAX, NULL, &append->facts);
    if (error != ERROR_NONE) {
        append->error = error;
        append->task.run = refused;
        executor_post(executor, &append->task);
        return;
    }
    append->facts.header.base_sequence = SEQUENCE_NONE; /* The batch's own says nothing. */
    append->buffer = write->batch;
    append->batch = write->batch->data;
    append->size = write->batch->size;
    append->acks = -1;
    append->timeout_ms = (int32_t)timeout_ms;
    append->done = appended;
    partition_append(partition, append);
}
