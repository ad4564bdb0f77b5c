/* SPDX-License-Identifier: Apache-2.0 */
/* What compaction leaves of a batch. */
#include "record/filter.h"

#include "record/build.h"
#include "record/walk.h"

/* Everything that stays as it was. */
static struct batch_options options_of(const struct batch_header *header)
{
    struct batch_options options = batch_options_default();
    options.codec = (enum codec)batch_codec(header);
    options.level = codec_level_default(options.codec);
    options.timestamp_type = batch_timestamp_type(header);
    options.append_timestamp = header->max_timestamp;
    options.base_offset = header->base_offset;
    options.leader_epoch = header->leader_epoch;
    options.producer_id = header->producer_id;
    options.producer_epoch = header->producer_epoch;
    options.base_sequence = header->base_sequence;
    options.is_transactional = batch_is_transactional(header);
    options.is_control = batch_is_control(header);
    options.last_offset_delta = header->last_offset_delta;
    if ((header->attributes & BATCH_DELETE_HORIZON) != 0)
        options.delete_horizon_ms = header->base_timestamp;
    return options;
}

enum error batch_empty(const struct batch_header *header, struct buffer **ret_batch)
{
    struct batch_options options = options_of(header);
    options.delete_horizon_ms = TIMESTAMP_NONE;
    struct batch_builder builder;
    batch_builder_init(&builder, &options);
    struct buffer *batch = NULL;
    enum error error = batch_builder_finish(&builder, NULL, &batch);
    batch_builder_done(&builder);
    if (error != ERROR_NONE)
        return error;
    /* The producer is forgotten by the time of its last batch. */
    batch_set_max_timestamp(batch->data, batch->size, options.timestamp_type,
                            header->max_timestamp);
    *ret_batch = batch;
    return ERROR_NONE;
}

/* Goes through the records without changing anything. */
static enum error fates_ask(struct record_walk walk, const struct batch_filter *filter,
                            bool has_text, struct batch_left *left, bool *ret_for_now)
{
    struct record record;
    while (record_walk_next(&walk, &record)) {
        enum record_fate fate = filter->fate(filter, &record);
        if (fate == RECORD_GOES)
            continue;
        *ret_for_now = *ret_for_now || fate == RECORD_STAYS_FOR_NOW;
        left->record_count++;
        left->text_bytes += has_text ? record.value.size + 1 : 0;
    }
    return walk.error;
}

static enum error rebuild(struct record_walk walk, const struct batch_filter *filter,
                          const struct batch_options *options, struct codec_context *context,
                          struct buffer **ret_batch)
{
    struct batch_builder builder;
    batch_builder_init(&builder, options);
    struct record record;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && record_walk_next(&walk, &record)) {
        if (filter->fate(filter, &record) != RECORD_GOES)
            error = batch_builder_append(&builder, &record);
    }
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, context, ret_batch);
    batch_builder_done(&builder);
    return error;
}

enum error batch_renumber(const struct batch_header *header, struct codec_context *context,
                          struct buffer **ret_batch)
{
    if (header->record_count <= 0 || header->record_count - 1 > header->last_offset_delta ||
        header->base_offset < 0 || header->base_offset >= INT64_MAX - header->last_offset_delta)
        return ERROR_CORRUPT_MESSAGE;
    struct batch_options options = options_of(header);
    struct batch_builder builder;
    struct record_walk walk;
    struct record record;
    int64_t least = header->base_offset;
    enum error error = record_walk_init(&walk, header, context, CODEC_DECOMPRESSED_BYTES_MAX);
    if (error != ERROR_NONE)
        return error;
    batch_builder_init(&builder, &options);
    while (error == ERROR_NONE && record_walk_next(&walk, &record)) {
        int64_t most = batch_last_offset(header) - walk.left;
        record.offset = record.offset < least ? least : record.offset > most ? most : record.offset;
        least = record.offset + 1;
        error = batch_builder_append(&builder, &record);
    }
    if (error == ERROR_NONE)
        error = walk.error;
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, context, ret_batch);
    batch_builder_done(&builder);
    record_walk_done(&walk);
    return error;
}

enum error batch_filter(const struct batch_header *header, const struct batch_filter *filter,
                        struct codec_context *context, struct batch_left *ret_left)
{
    struct batch_options options = options_of(header);
    struct batch_left left = {0};
    struct record_walk walk;
    bool for_now = false;
    enum error error = record_walk_init(&walk, header, context, CODEC_DECOMPRESSED_BYTES_MAX);
    /* Both go through copies of the walk: what was decompressed is decompressed once. */
    if (error == ERROR_NONE)
        error = fates_ask(walk, filter, !batch_is_control(header), &left, &for_now);
    bool dated = for_now && options.delete_horizon_ms < 0;
    if (dated)
        options.delete_horizon_ms = filter->delete_horizon_ms;
    if (error == ERROR_NONE && left.record_count > 0 &&
        (dated || left.record_count < header->record_count))
        error = rebuild(walk, filter, &options, context, &left.batch);
    record_walk_done(&walk);
    if (error == ERROR_NONE)
        *ret_left = left;
    return error;
}
