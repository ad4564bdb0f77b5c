/* SPDX-License-Identifier: Apache-2.0 */
/* Appends the records of a plan as an idempotent producer, outside of transactions. A run that is
 * killed then leaves nothing open, and no consumer sees a record twice. */
#include "aside/steps.h"

#include "record/build.h"

struct putting {
    const struct aside_plan *plan;
    struct aside_writer *writer;
    struct batch_builder builder;
    struct codec_context codecs;
};

/* The leader takes another run's batch with the same sequences for a repetition of ours. */
static enum error batch_confirm(struct aside_log *target, struct slice batch, int64_t offset)
{
    struct aside_memory_log memory;
    struct aside_cursor sent, stored;
    aside_memory_log_init(&memory, batch, false);
    if (target->end_offset < offset + memory.log.end_offset)
        target->end_offset = offset + memory.log.end_offset;
    aside_cursor_init(&sent, &memory.log, 0);
    aside_cursor_init(&stored, target, offset);
    bool is_ours = aside_cursor_batch(&stored);
    while (is_ours && aside_cursor_next(&sent))
        is_ours = aside_cursor_record_as_sent(&stored) &&
                  aside_records_equal(&sent.record, &stored.record);
    enum error sent_error = aside_cursor_done(&sent), error = aside_cursor_done(&stored);
    error = error != ERROR_NONE ? error : sent_error;
    return error != ERROR_NONE || is_ours ? error : ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

static enum error batch_send(struct putting *putting)
{
    struct batch_options *options = &putting->builder.options;
    int32_t count = putting->builder.record_count;
    struct buffer *batch = NULL;
    int64_t offset = 0;
    if (count == 0)
        return ERROR_NONE;
    enum error error = batch_builder_finish(&putting->builder, &putting->codecs, &batch);
    if (error != ERROR_NONE)
        return error;
    struct slice bytes = slice_from(batch->data, batch->size);
    error = putting->writer->append(putting->writer, bytes, &offset);
    if (error == ERROR_NONE)
        error = batch_confirm(putting->plan->question.target, bytes, offset);
    if (error == ERROR_NONE)
        putting->writer->written_count += (uint64_t)count;
    options->base_sequence = sequence_add(options->base_sequence, count);
    buffer_unref(batch);
    return error;
}

/* A batch has the codec of its first record, so a record that fitted only compressed fits again. */
static enum error record_add(struct putting *putting, const struct aside_cursor *cursor)
{
    struct batch_builder *builder = &putting->builder;
    struct record record = cursor->record;
    size_t size = batch_builder_record_size_max(record.key, record.value) + record.headers.size;
    /* Compression makes random bytes a little longer. */
    size_t most = putting->writer->batch_bytes_max - putting->writer->batch_bytes_max / 4;
    enum error error = batch_builder_size(builder) + size > most ? batch_send(putting) : ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    if (builder->record_count == 0) {
        builder->options.codec = (enum codec)batch_codec(&cursor->batch);
        builder->options.level = codec_level_default(builder->options.codec);
    }
    record.offset = builder->record_count;
    return batch_builder_append(builder, &record);
}

enum error aside_put_back(const struct aside_plan *plan, struct aside_writer *writer)
{
    struct putting putting = {.plan = plan, .writer = writer};
    struct batch_options options = batch_options_default();
    struct aside_records records;
    enum error error = ERROR_NONE;
    options.producer_id = plan->producer_id;
    options.producer_epoch = 0;
    options.base_sequence = plan->sequence;
    batch_builder_init(&putting.builder, &options);
    codec_context_init(&putting.codecs);
    aside_records_init(&records, plan);
    while (error == ERROR_NONE && aside_records_next(&records)) {
        if (aside_goes_back(*records.fate, writer->included))
            error = record_add(&putting, &records.cursor);
    }
    enum error read_error = aside_records_done(&records);
    error = error != ERROR_NONE ? error : read_error;
    if (error == ERROR_NONE)
        error = batch_send(&putting);
    batch_builder_done(&putting.builder);
    codec_context_done(&putting.codecs);
    return error;
}
