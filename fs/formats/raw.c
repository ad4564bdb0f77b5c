/* SPDX-License-Identifier: Apache-2.0 */
/* What a batch loses on its way out of one log and into another. */
#include "fs/formats/raw.h"

#include "base/buffer.h"
#include "record/build.h"
#include "record/walk.h"

static uint64_t raw_measure(struct slice bytes)
{
    if (bytes.size < BATCH_CRC_AT)
        return 0;
    int32_t length = (int32_t)load_be32(bytes.data + BATCH_LENGTH_AT);
    bool is_batch = bytes.data[BATCH_MAGIC_AT] == BATCH_MAGIC && length >= BATCH_LENGTH_MIN;
    return is_batch ? BATCH_LENGTH_ENDS_AT + (uint64_t)length : BATCH_HEADER_BYTES;
}

void raw_show(uint8_t *batch, size_t size)
{
    batch_set_leader_epoch(batch, 0);
    batch_forget_producer(batch, size);
}

static void empty_show(int64_t offset, int64_t last, int64_t base_timestamp,
                       uint8_t out[BATCH_HEADER_BYTES])
{
    memset(out, 0, BATCH_HEADER_BYTES);
    batch_set_base_offset(out, offset);
    store_be32(out + BATCH_LENGTH_AT, BATCH_LENGTH_MIN);
    out[BATCH_MAGIC_AT] = BATCH_MAGIC;
    store_be32(out + BATCH_LAST_OFFSET_DELTA_AT, (uint32_t)(last - offset));
    store_be64(out + BATCH_BASE_TIMESTAMP_AT, (uint64_t)base_timestamp);
    store_be64(out + BATCH_MAX_TIMESTAMP_AT, (uint64_t)TIMESTAMP_NONE);
    batch_set_crc(out, BATCH_HEADER_BYTES);
    raw_show(out, BATCH_HEADER_BYTES);
}

int64_t raw_show_gap(int64_t offset, int64_t end, uint8_t out[BATCH_HEADER_BYTES])
{
    int64_t last = end - offset > INT32_MAX ? offset + INT32_MAX - 1 : end - 1;
    empty_show(offset, last, TIMESTAMP_NONE, out);
    return last + 1;
}

void raw_show_start(int64_t offset, uint8_t out[BATCH_HEADER_BYTES])
{
    empty_show(offset - 1, offset - 1, BATCH_LOG_START_TIMESTAMP, out);
}

static struct batch_options part_options(const struct batch_header *header)
{
    struct batch_options options = batch_options_default();
    options.codec = (enum codec)batch_codec(header);
    options.level = codec_level_default(options.codec);
    options.timestamp_type = batch_timestamp_type(header);
    options.append_timestamp = header->max_timestamp;
    options.leader_epoch = 0;
    if (header->attributes & BATCH_DELETE_HORIZON)
        options.delete_horizon_ms = header->base_timestamp;
    return options;
}

enum error raw_show_part(const struct batch_header *header, int64_t begin, int64_t end,
                         struct codec_context *context, struct buffer **ret_batch)
{
    struct record record;
    struct record_walk walk;
    struct batch_builder builder;
    struct batch_options options = part_options(header);
    batch_builder_init(&builder, &options);
    enum error error = record_walk_init(&walk, header, context, CODEC_DECOMPRESSED_BYTES_MAX);
    while (error == ERROR_NONE && record_walk_next(&walk, &record) && record.offset < end) {
        if (record.offset < begin)
            continue;
        if (builder.record_count == 0)
            builder.options.base_offset = record.offset;
        error = batch_builder_append(&builder, &record);
    }
    if (error == ERROR_NONE)
        error = walk.error;
    record_walk_done(&walk);
    if (error == ERROR_NONE)
        error = builder.record_count > 0 ? batch_builder_finish(&builder, context, ret_batch)
                                         : ERROR_NOT_FOUND;
    batch_builder_done(&builder);
    return error;
}

/* Kafka's compaction drops records without a key, so they are not let in. */
static enum error keys_check(const struct batch_header *header, struct codec_context *context,
                             struct record_input *input)
{
    struct record record;
    struct record_walk walk;
    enum error error = record_walk_init(&walk, header, context, CODEC_DECOMPRESSED_BYTES_MAX);
    while (error == ERROR_NONE && record_walk_next(&walk, &record))
        if (slice_is_null(record.key))
            error = ERROR_INVALID_RECORD;
    record_walk_done(&walk);
    if (error == ERROR_INVALID_RECORD)
        (void)record_input_refuse(input, "the topic is compacted: its records need a key");
    return error;
}

enum error raw_take(struct slice bytes, bool needs_keys, struct codec_context *context,
                    struct record_input *input, struct buffer **ret_batch,
                    struct batch_facts *ret_facts)
{
    enum error error = record_input_begin(input, 0);
    if (error == ERROR_NONE)
        error = batch_validate_log(bytes.data, bytes.size, CODEC_DECOMPRESSED_BYTES_MAX, context,
                                   ret_facts);
    if (error == ERROR_OUT_OF_MEMORY)
        return error;
    if (error != ERROR_NONE)
        return record_input_refuse(input, "it is not a record batch, or it is damaged");
    if (batch_is_control(&ret_facts->header))
        return record_input_refuse(input,
                                   "it is the marker of a transaction, which no one may write");
    if (needs_keys)
        error = keys_check(&ret_facts->header, context, input);
    if (error != ERROR_NONE)
        return error;
    struct buffer *batch = buffer_new(bytes.size);
    if (batch == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(batch->data, bytes.data, bytes.size);
    batch->size = bytes.size;
    raw_show(batch->data, bytes.size);
    *ret_batch = batch;
    return batch_header_read(batch->data, bytes.size, &ret_facts->header);
}

const struct record_format raw_format = {
    .expansion = 1,
    .extra_bytes = BATCH_HEADER_BYTES + RECORD_BYTES_MIN,
    .measure = raw_measure,
    .is_stored = true,
};
