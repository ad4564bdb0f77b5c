/* SPDX-License-Identifier: Apache-2.0 */
/* What is left of a batch: its place, its producer, and the records that were to stay. */
#include "record/filter.h"

#include "base/memory.h"
#include "record/build.h"
#include "record/validate.h"
#include "record/walk.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>

enum { BASE = 1000, RECORDS = 20, HORIZON_MS = 123456 };

/* Every third record is a tombstone. */
static struct buffer *batch_make(enum codec codec, enum timestamp_type timestamp_type)
{
    struct batch_options options = batch_options_default();
    options.codec = codec;
    options.level = codec_level_default(codec);
    options.timestamp_type = timestamp_type;
    options.append_timestamp = 777;
    options.base_offset = BASE;
    options.leader_epoch = 5;
    options.producer_id = 99;
    options.producer_epoch = 3;
    options.base_sequence = 40;
    struct codec_context context;
    codec_context_init(&context);
    struct batch_builder builder;
    batch_builder_init(&builder, &options);
    for (int i = 0; i < RECORDS; i++)
        assert_int_equal(batch_builder_append_next(&builder, 500 + i, slice_of("key"),
                                                   i % 3 == 0 ? SLICE_NULL : slice_of("value")),
                         ERROR_NONE);
    struct buffer *batch;
    assert_int_equal(batch_builder_finish(&builder, &context, &batch), ERROR_NONE);
    codec_context_done(&context);
    return batch;
}

static struct batch_header header_of(const struct buffer *batch)
{
    struct batch_header header;
    assert_int_equal(batch_header_read(batch->data, batch->size, &header), ERROR_NONE);
    assert_true(batch_crc_valid(batch->data, batch->size));
    assert_int_equal(header.base_offset, BASE);
    assert_int_equal(batch_last_offset(&header), BASE + RECORDS - 1);
    assert_int_equal(batch_last_sequence(&header), 40 + RECORDS - 1);
    assert_int_equal(header.leader_epoch, 5);
    assert_int_equal(header.producer_id, 99);
    assert_int_equal(header.producer_epoch, 3);
    return header;
}

static enum record_fate odd_stay(const struct batch_filter *filter, const struct record *record)
{
    (void)filter;
    if (record->offset % 2 == 0)
        return RECORD_GOES;
    return slice_is_null(record->value) ? RECORD_STAYS_FOR_NOW : RECORD_STAYS;
}

static enum record_fate all_stay(const struct batch_filter *filter, const struct record *record)
{
    (void)filter;
    (void)record;
    return RECORD_STAYS;
}

static enum record_fate none_stay(const struct batch_filter *filter, const struct record *record)
{
    (void)filter;
    (void)record;
    return RECORD_GOES;
}

static void odd_check(const struct buffer *batch, struct codec_context *context, bool append_time)
{
    struct batch_header header = header_of(batch);
    assert_int_equal(header.record_count, RECORDS / 2);
    assert_true((header.attributes & BATCH_DELETE_HORIZON) != 0);
    assert_int_equal(header.base_timestamp, HORIZON_MS);
    assert_int_equal(header.max_timestamp, append_time ? 777 : 500 + RECORDS - 1);
    struct batch_facts facts;
    assert_int_equal(batch_validate_log(batch->data, batch->size, 1 << 20, context, &facts),
                     ERROR_NONE);
    struct record_walk walk;
    struct record record;
    assert_int_equal(record_walk_init(&walk, &header, context, 1 << 20), ERROR_NONE);
    for (int i = 1; i < RECORDS; i += 2) {
        assert_true(record_walk_next(&walk, &record));
        assert_int_equal(record.offset, BASE + i);
        assert_int_equal(record.timestamp, append_time ? 777 : 500 + i);
        assert_int_equal(slice_is_null(record.value), i % 3 == 0);
        assert_true(slice_equals_text(record.key, "key"));
    }
    assert_false(record_walk_next(&walk, &record));
    assert_int_equal(walk.error, ERROR_NONE);
    record_walk_done(&walk);
}

TEST(what_stays_keeps_its_place)
{
    struct batch_filter filter = {.fate = odd_stay, .delete_horizon_ms = HORIZON_MS};
    struct codec_context context;
    codec_context_init(&context);
    for (int i = 0; i < CODEC_COUNT * 2; i++) {
        enum timestamp_type type = i % 2 == 0 ? TIMESTAMP_CREATE : TIMESTAMP_APPEND;
        struct buffer *batch = batch_make((enum codec)(i / 2), type);
        struct batch_header header = header_of(batch);
        struct batch_left left;
        assert_int_equal(batch_filter(&header, &filter, &context, &left), ERROR_NONE);
        assert_int_equal(left.record_count, RECORDS / 2);
        assert_int_equal(left.text_bytes, 3 * 1 + 7 * 6);
        odd_check(left.batch, &context, type == TIMESTAMP_APPEND);

        /* A horizon that was given stays, and a batch that keeps everything is not made anew. */
        struct batch_header dated = header_of(left.batch);
        struct batch_left again;
        filter.delete_horizon_ms = 5;
        assert_int_equal(batch_filter(&dated, &filter, &context, &again), ERROR_NONE);
        filter.delete_horizon_ms = HORIZON_MS;
        assert_null(again.batch);
        assert_int_equal(again.record_count, RECORDS / 2);
        buffer_unref(left.batch);
        buffer_unref(batch);
    }
    codec_context_done(&context);
}

TEST(all_or_nothing_makes_no_batch)
{
    struct batch_filter all = {.fate = all_stay};
    struct batch_filter none = {.fate = none_stay};
    struct codec_context context;
    codec_context_init(&context);
    struct buffer *batch = batch_make(CODEC_LZ4, TIMESTAMP_CREATE);
    struct batch_header header = header_of(batch);
    struct batch_left left;
    assert_int_equal(batch_filter(&header, &all, &context, &left), ERROR_NONE);
    assert_null(left.batch);
    assert_int_equal(left.record_count, RECORDS);
    assert_int_equal(batch_filter(&header, &none, &context, &left), ERROR_NONE);
    assert_null(left.batch);
    assert_int_equal(left.record_count, 0);

    struct buffer *empty;
    assert_int_equal(batch_empty(&header, &empty), ERROR_NONE);
    struct batch_header emptied = header_of(empty);
    assert_int_equal(emptied.size, BATCH_HEADER_BYTES);
    assert_int_equal(emptied.record_count, 0);
    assert_int_equal(emptied.max_timestamp, 500 + RECORDS - 1); /* Its producer is not forgotten. */
    buffer_unref(empty);
    buffer_unref(batch);
    codec_context_done(&context);
}

TEST(refused_memory_is_said)
{
    struct batch_filter filter = {.fate = odd_stay, .delete_horizon_ms = HORIZON_MS};
    struct buffer *batch = batch_make(CODEC_ZSTD, TIMESTAMP_CREATE);
    struct batch_header header = header_of(batch);
    enum error error = ERROR_OUT_OF_MEMORY;
    for (int i = 0; error != ERROR_NONE; i++) {
        struct codec_context context;
        struct batch_left left;
        codec_context_init(&context);
        memory_fault_arm(i);
        error = batch_filter(&header, &filter, &context, &left);
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY);
        if (error == ERROR_NONE)
            buffer_unref(left.batch);
        codec_context_done(&context);
        assert_true(i < 100);
    }
    buffer_unref(batch);
}

TEST(repeated_offset_deltas_are_made_to_rise)
{
    static const struct {
        int32_t last_delta, deltas[3], wanted[3];
    } cases[] = {{2, {0, 0, 0}, {0, 1, 2}},
                 {2, {9, 1, 0}, {0, 1, 2}},
                 {9, {4, 4, 20}, {4, 5, 9}},
                 {1, {0, 0, 0}, {-1}}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t bytes[200] = {[BATCH_MAGIC_AT] = BATCH_MAGIC};
        size_t size = BATCH_HEADER_BYTES;
        struct record record = {.key = slice_of("key"), .value = slice_of("value")};
        for (int k = 0; k < 3; k++)
            size += record_write(bytes + size, &record, k, cases[i].deltas[k]);
        batch_set_base_offset(bytes, BASE);
        store_be32(bytes + BATCH_LENGTH_AT, (uint32_t)size - BATCH_LENGTH_ENDS_AT);
        store_be32(bytes + BATCH_LAST_OFFSET_DELTA_AT, (uint32_t)cases[i].last_delta);
        store_be32(bytes + BATCH_RECORD_COUNT_AT, 3);
        struct batch_header header;
        struct batch_facts facts;
        struct record_walk walk;
        struct buffer *made = NULL;
        assert_int_equal(batch_header_read(bytes, size, &header), ERROR_NONE);
        enum error error = batch_renumber(&header, NULL, &made);
        assert_int_equal(error, cases[i].wanted[0] < 0 ? ERROR_CORRUPT_MESSAGE : ERROR_NONE);
        if (error != ERROR_NONE)
            continue;
        assert_int_equal(batch_validate_log(made->data, made->size, 0, NULL, &facts), ERROR_NONE);
        assert_int_equal(facts.header.last_offset_delta, cases[i].last_delta);
        assert_int_equal(record_walk_init(&walk, &facts.header, NULL, 0), ERROR_NONE);
        for (int k = 0; k < 3; k++) {
            assert_true(record_walk_next(&walk, &record));
            assert_int_equal(record.offset, BASE + cases[i].wanted[k]);
            assert_int_equal(record.timestamp, k);
        }
        record_walk_done(&walk);
        buffer_unref(made);
    }
}
