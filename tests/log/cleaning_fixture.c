/* SPDX-License-Identifier: Apache-2.0 */
/* Keyed records and the rules of compaction, said once more and in another way. */
#include "log/cleaning_fixture.h"

#include "record/walk.h"

#include <inttypes.h>
#include <stdio.h>

struct log_config keyed_config(void)
{
    struct log_config config = fixture_config();
    config.segment_bytes = 2000;
    config.index_interval_bytes = 200;
    config.delete_enabled = false;
    config.compact_enabled = true;
    config.max_compaction_lag_ms = INT64_MAX;
    config.delete_retention_ms = 1000;
    return config;
}

void keyed_init(struct fixture *fixture, struct keyed_records *written, struct random *random,
                uint64_t seed)
{
    memset(written, 0, sizeof *written);
    random_seed(random, seed);
    fixture_init(fixture, seed);
    fixture->config = keyed_config();
    fixture_open(fixture, false, -1);
}

static struct slice key_text(int key, char buffer[16])
{
    (void)snprintf(buffer, 16, "key-%d", key);
    return slice_of(buffer);
}

/* NULL only while a test refuses allocations. */
static struct buffer *batch_make(const struct batch_options *options, const int *keys, int count,
                                 int64_t offset)
{
    struct codec_context context;
    codec_context_init(&context);
    struct batch_builder builder;
    batch_builder_init(&builder, options);
    enum error error = ERROR_NONE;
    for (int i = 0; i < count && error == ERROR_NONE; i++) {
        char key[16];
        char value[64];
        (void)snprintf(value, sizeof value, "value %" PRId64 " %.*s", offset + i,
                       (int)((offset + i) % 23), "abcdefghijklmnopqrstuvwxyz");
        int number = keys[i] < 0 ? -keys[i] - 1 : keys[i];
        error = batch_builder_append_next(&builder, fixture_timestamp(offset + i),
                                          key_text(number, key),
                                          keys[i] < 0 ? SLICE_NULL : slice_of(value));
    }
    struct buffer *batch = NULL;
    if (error == ERROR_NONE)
        error = batch_builder_finish(&builder, &context, &batch);
    batch_builder_done(&builder);
    codec_context_done(&context);
    return error == ERROR_NONE ? batch : NULL;
}

/* Takes the batch. */
static enum error batch_append(struct log *log, struct buffer *batch)
{
    if (batch == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct codec_context context;
    codec_context_init(&context);
    struct batch_facts facts;
    int64_t base;
    enum error error = batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX,
                                          &context, &facts);
    codec_context_done(&context);
    if (error == ERROR_NONE)
        error = log_append(log, batch->data, batch->size, &facts, 0, &base);
    buffer_unref(batch);
    return error;
}

void keyed_append_transactional(struct log *log, int64_t producer_id, int32_t sequence, int key)
{
    struct batch_options options = batch_options_default();
    options.producer_id = producer_id;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    options.is_transactional = true;
    assert_int_equal(batch_append(log, batch_make(&options, &key, 1, log_end_offset(log))),
                     ERROR_NONE);
}

void keyed_append_marker(struct log *log, const struct transaction_marker *marker)
{
    struct buffer *batch;
    assert_int_equal(batch_build_marker(marker, &batch), ERROR_NONE);
    assert_int_equal(batch_append(log, batch), ERROR_NONE);
}

enum error keyed_append(struct log *log, struct keyed_records *written, const int *keys, int count,
                        enum codec codec)
{
    int64_t end = log_end_offset(log);
    struct batch_options options = batch_options_default();
    options.codec = codec;
    options.level = codec_level_default(codec);
    enum error error = batch_append(log, batch_make(&options, keys, count, end));
    if (error != ERROR_NONE || written == NULL)
        return error;
    for (int i = 0; i < count; i++)
        written->each[end + i] = (struct keyed_record){.key = keys[i] < 0 ? -keys[i] - 1 : keys[i],
                                                       .is_tombstone = keys[i] < 0,
                                                       .is_there = true};
    written->end_offset = end + count;
    return ERROR_NONE;
}

enum error keyed_append_random(struct log *log, struct keyed_records *written,
                               struct random *random, int keys)
{
    int each[8];
    int count = 1 + (int)(random_next(random) % 8);
    for (int i = 0; i < count; i++) {
        each[i] = (int)(random_next(random) % (uint64_t)keys);
        if (random_next(random) % 5 == 0)
            each[i] = -each[i] - 1;
    }
    static const enum codec codecs[] = {CODEC_NONE, CODEC_NONE, CODEC_LZ4,
                                        CODEC_ZSTD, CODEC_GZIP, CODEC_SNAPPY};
    return keyed_append(log, written, each, count, codecs[random_next(random) % 6]);
}

void keyed_fill(struct log *log, struct keyed_records *written, struct random *random, int batches,
                int keys)
{
    for (int i = 0; i < batches; i++)
        assert_int_equal(keyed_append_random(log, written, random, keys), ERROR_NONE);
}

enum error keyed_settle(struct log *log)
{
    enum error error = log_roll(log);
    if (error == ERROR_NONE)
        error = fixture_sync(log);
    if (error == ERROR_NONE)
        log_visible_advance(log, log_end_offset(log));
    return error;
}

/* ---- reading ---- */

static void record_note(struct keyed_records *found, const struct record *record)
{
    char text[64];
    assert_true(record->offset >= found->end_offset && record->offset < KEYED_RECORDS_MAX);
    int size = snprintf(text, sizeof text, "value %" PRId64 " %.*s", record->offset,
                        (int)(record->offset % 23), "abcdefghijklmnopqrstuvwxyz");
    bool is_tombstone = slice_is_null(record->value);
    assert_true(is_tombstone || slice_equals(record->value, slice_from(text, (size_t)size)));
    assert_int_equal(record->timestamp, fixture_timestamp(record->offset));
    char key[16] = "";
    assert_in_range(record->key.size, 5, sizeof key - 1);
    memcpy(key, record->key.data, record->key.size);
    found->each[record->offset] = (struct keyed_record){
        .key = (int)strtol(key + 4, NULL, 10), .is_tombstone = is_tombstone, .is_there = true};
    found->end_offset = record->offset + 1;
}

static int64_t batches_read(const struct log_slice *slice, struct keyed_records *found)
{
    uint8_t *bytes = malloc(slice->size);
    size_t size;
    assert_int_equal(storage_read(slice->file, slice->position, bytes, slice->size, &size),
                     ERROR_NONE);
    assert_int_equal(size, slice->size);
    struct codec_context context;
    codec_context_init(&context);
    int64_t next = -1;
    struct batch_header header;
    for (size_t at = 0; at < size; at += header.size) {
        if (batch_header_read(bytes + at, size - at, &header) != ERROR_NONE)
            break; /* Cut short. */
        assert_true(batch_crc_valid(bytes + at, header.size));
        assert_true(header.base_offset >= next);
        struct record_walk walk;
        struct record record;
        assert_int_equal(record_walk_init(&walk, &header, &context, CODEC_DECOMPRESSED_BYTES_MAX),
                         ERROR_NONE);
        while (record_walk_next(&walk, &record)) {
            if (!batch_is_control(&header))
                record_note(found, &record);
        }
        assert_int_equal(walk.error, ERROR_NONE);
        record_walk_done(&walk);
        next = batch_last_offset(&header) + 1;
    }
    codec_context_done(&context);
    free(bytes);
    assert_true(next > 0);
    return next;
}

void keyed_read(struct log *log, struct keyed_records *ret_found)
{
    memset(ret_found, 0, sizeof *ret_found);
    int64_t offset = log_start_offset(log);
    for (;;) {
        struct log_slice slice;
        assert_int_equal(log_read(log, offset, 3000, true, LOG_READ_END, NULL, &slice), ERROR_NONE);
        if (slice.size == 0)
            break;
        int64_t next = batches_read(&slice, ret_found);
        log_slice_release(&slice);
        assert_true(next > offset);
        offset = next;
    }
    assert_int_equal(offset, log_end_offset(log));
    ret_found->end_offset = offset;
}

void keyed_check(const struct keyed_records *written, const struct keyed_records *found,
                 int64_t cleaned_offset, bool compacted, bool tombstones_may_go)
{
    int64_t newest[KEYS_MAX];  /* Of all, */
    int64_t cleaned[KEYS_MAX]; /* and below cleaned_offset: it may go for a newer one above. */
    memset(newest, -1, sizeof newest);
    memset(cleaned, -1, sizeof cleaned);
    for (int64_t offset = 0; offset < written->end_offset; offset++) {
        newest[written->each[offset].key] = offset;
        if (offset < cleaned_offset)
            cleaned[written->each[offset].key] = offset;
    }
    for (int64_t offset = 0; offset < written->end_offset; offset++) {
        const struct keyed_record *was = &written->each[offset];
        const struct keyed_record *is = &found->each[offset];
        bool must_stay = offset >= cleaned_offset || newest[was->key] == offset;
        if (must_stay && !(was->is_tombstone && tombstones_may_go))
            assert_true(is->is_there);
        if (offset < cleaned_offset && cleaned[was->key] != offset && compacted)
            assert_false(is->is_there);
        if (is->is_there) {
            assert_int_equal(is->key, was->key);
            assert_int_equal(is->is_tombstone, was->is_tombstone);
        }
    }
}

static void newest_find(const struct keyed_records *records, int64_t newest[KEYS_MAX])
{
    memset(newest, -1, KEYS_MAX * sizeof newest[0]);
    for (int64_t offset = 0; offset < records->end_offset; offset++) {
        if (records->each[offset].is_there)
            newest[records->each[offset].key] = offset;
    }
}

void keyed_check_state(const struct keyed_records *written, const struct keyed_records *found)
{
    int64_t wanted[KEYS_MAX];
    int64_t got[KEYS_MAX];
    newest_find(written, wanted);
    newest_find(found, got);
    for (int key = 0; key < KEYS_MAX; key++) {
        bool deleted = wanted[key] >= 0 && written->each[wanted[key]].is_tombstone;
        if (!deleted || got[key] >= 0)
            assert_int_equal(got[key], wanted[key]);
    }
}

enum error keyed_clean(struct log *log, int64_t now_ms, uint64_t map_bytes, int64_t *cleaned_offset)
{
    struct log_cleanable cleanable;
    struct log_cleaning *cleaning;
    struct log_cleaning_options options = {.purge_limit = INT64_MAX,
                                           .map_bytes = map_bytes,
                                           .buffer_bytes = 700,
                                           .piece_bytes = 1000,
                                           .now_ms = now_ms};
    enum error error = log_cleanable(log, INT64_MAX, *cleaned_offset, now_ms, NULL, &cleanable);
    if (error == ERROR_NONE && cleanable.dirty_bytes == 0)
        return ERROR_NONE;
    if (error == ERROR_NONE)
        error = log_cleaning_new(log, &cleanable, &options, &cleaning);
    if (error != ERROR_NONE)
        return error;
    do
        log_cleaning_run(cleaning, INT32_MAX);
    while (log_cleaning_step(cleaning, log));
    struct log_cleaning_result result = log_cleaning_result(cleaning);
    if (result.error == ERROR_NONE)
        *cleaned_offset = result.cleaned_offset;
    log_cleaning_free(cleaning);
    return result.error;
}

void keyed_clean_all(struct log *log, const struct keyed_records *written,
                     struct keyed_records *found, int64_t now_ms, int64_t *cleaned_offset)
{
    assert_int_equal(keyed_clean(log, now_ms, KEYED_MAP_BYTES, cleaned_offset), ERROR_NONE);
    keyed_read(log, found);
    keyed_check_state(written, found);
}
