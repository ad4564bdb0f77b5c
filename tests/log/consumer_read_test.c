/* SPDX-License-Identifier: Apache-2.0 */
/* A consumer's read begins with its next record, or else with the log's last batch. */
#include "log/consumer_read.h"

#include "base/arena.h"
#include "log/cleaning_fixture.h"
#include "log/tier_fixture.h"
#include "record/filter.h"
#include "tests/test.h"

#include <sys/param.h>

enum { BATCHES_MAX = 4096, SPAN = 4, PRODUCER = 7 };
enum shape { EMPTY, THINNED, FULL };

struct written {
    int64_t base_offset;
    int64_t records_end; /* Behind its last record; 0: it has none. */
    int64_t end;
};

struct model {
    struct written batches[BATCHES_MAX];
    int count;
};

static enum record_fate first_stays(const struct batch_filter *filter, const struct record *record)
{
    (void)filter;
    return record->offset == 0 ? RECORD_STAYS : RECORD_GOES;
}

/* A thinned batch has only its first record left. */
static void batch_add(struct log *log, enum shape shape, enum codec codec)
{
    struct buffer *full = fixture_batch(log_end_offset(log), SPAN, codec);
    struct batch_left left = {0};
    struct batch_header header;
    struct batch_facts facts;
    struct codec_context codecs;
    struct batch_filter filter = {.fate = first_stays};
    int64_t base;
    codec_context_init(&codecs);
    assert_int_equal(batch_header_read(full->data, full->size, &header), ERROR_NONE);
    if (shape == EMPTY)
        assert_int_equal(batch_empty(&header, &left.batch), ERROR_NONE);
    else if (shape == THINNED)
        assert_int_equal(batch_filter(&header, &filter, &codecs, &left), ERROR_NONE);
    struct buffer *batch = shape == FULL ? full : left.batch;
    assert_int_equal(
        batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX, &codecs, &facts),
        ERROR_NONE);
    assert_int_equal(log_append(log, batch->data, batch->size, &facts, 0, &base), ERROR_NONE);
    codec_context_done(&codecs);
    buffer_unref(left.batch);
    buffer_unref(full);
}

static void model_add(struct model *model, int64_t offsets, int64_t records)
{
    int64_t base = model->count > 0 ? model->batches[model->count - 1].end : 0;
    assert_true(model->count < BATCHES_MAX);
    model->batches[model->count++] =
        (struct written){base, records > 0 ? base + records : 0, base + offsets};
}

/* The base offset of the batch that is owed; -1: none is. */
static int64_t model_answer(const struct model *model, int64_t offset, int64_t limit)
{
    int64_t last = -1;
    for (int i = 0; i < model->count && model->batches[i].end <= limit; i++) {
        if (model->batches[i].records_end > offset)
            return model->batches[i].base_offset;
        if (model->batches[i].end > offset)
            last = model->batches[i].base_offset;
    }
    return last;
}

static int64_t base_offset_take(struct log_slice *slice)
{
    int64_t base_offset = slice->size > 0 ? slice->base_offset : -1;
    log_slice_release(slice);
    return base_offset;
}

static void answers_check(struct twins *twins, struct log *log, const struct model *model)
{
    for (int64_t offset = 0; offset <= log_visible_offset(log); offset++) {
        for (int is_committed = 0; is_committed < 2; is_committed++) {
            struct log_slice slice;
            TWINS_MUST(twins, log_consumer_read(log, offset, 300, true,
                                                is_committed ? LOG_READ_STABLE : LOG_READ_VISIBLE,
                                                &twins->lookup, &slice));
            int64_t limit = is_committed ? log_stable_offset(log) : log_visible_offset(log);
            assert_int_equal(base_offset_take(&slice), model_answer(model, offset, limit));
        }
    }
}

static void random_batch_add(struct twins *twins, struct model *model, bool opens_transaction)
{
    struct log *logs[] = {twins->plain.log, twins->tiered.log};
    int64_t drawn = random_between(&twins->random, 0, 19);
    enum shape shape = drawn < 16 ? EMPTY : drawn < 18 ? THINNED : FULL;
    bool is_marker = drawn == 19;
    bool rolls = random_chance(&twins->random, 1, 2);
    struct transaction_marker marker = {.producer_id = PRODUCER + 1, .is_commit = true};
    for (int i = 0; i < 2; i++) {
        if (opens_transaction)
            keyed_append_transactional(logs[i], PRODUCER, 0, 0);
        else if (is_marker)
            keyed_append_marker(logs[i], &marker);
        else
            batch_add(logs[i], shape, model->count % 2 ? CODEC_ZSTD : CODEC_NONE);
        if (rolls)
            assert_int_equal(log_roll(logs[i]), ERROR_NONE);
    }
    if (opens_transaction || is_marker)
        model_add(model, 1, 1);
    else
        model_add(model, SPAN, shape == FULL ? SPAN : shape == THINNED);
}

TEST(every_offset_gets_its_next_record_on_the_disk_and_in_the_bucket)
{
    static struct model model;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct twins *twins = twins_new(seed);
        model.count = 0;
        for (int i = 0; i < 70; i++)
            random_batch_add(twins, &model, seed % 2 == 0 && i == 55);
        struct log *logs[] = {twins->plain.log, twins->tiered.log};
        for (int i = 0; i < 2; i++) {
            assert_int_equal(fixture_sync(logs[i]), ERROR_NONE);
            log_visible_advance(logs[i], model.batches[model.count - 1 - (int)(seed % 3)].end);
        }
        for (uint64_t i = 0; i < 3 * seed; i++)
            (void)twins_cut(twins, logs[0], (size_t)random_between(&twins->random, 1, 400));
        assert_int_equal(twins_retain(twins, logs[1], SIMULATED_WALL_CLOCK_MS), ERROR_NONE);
        assert_true(log_local_start(logs[1]) > 0);
        answers_check(twins, logs[0], &model);
        answers_check(twins, logs[1], &model);
        twins_free(twins);
    }
}

/* So many segments with so many empty batches each. */
static void emptied_open(struct fixture *f, int segments, int batches)
{
    fixture_init(f, 1);
    fixture_open(f, false, -1);
    for (int i = 1; i <= segments * batches; i++) {
        batch_add(f->log, EMPTY, CODEC_NONE);
        if (i % batches == 0 && i < segments * batches)
            assert_int_equal(log_roll(f->log), ERROR_NONE);
    }
    log_visible_advance(f->log, log_end_offset(f->log));
}

static void record_add(struct log *log)
{
    batch_add(log, FULL, CODEC_NONE);
    log_visible_advance(log, log_end_offset(log));
}

/* Reads from the start. A record comes after each attempt from `grows_from` on. */
static int64_t first_read(struct fixture *f, uint32_t grows_from, uint32_t *ret_rounds)
{
    struct log_lookup lookup = {0};
    struct log_slice slice;
    enum error error;
    while ((error = log_consumer_read(f->log, 0, 1000, true, LOG_READ_VISIBLE, &lookup, &slice)) ==
           ERROR_PENDING) {
        log_lookup_answer(&lookup);
        assert_in_range(lookup.rounds, 0, 20);
        if (lookup.rounds >= grows_from) {
            record_add(f->log);
            assert_int_equal(log_roll(f->log), ERROR_NONE);
        }
    }
    assert_int_equal(error, ERROR_NONE);
    *ret_rounds = lookup.rounds;
    log_lookup_end(&lookup);
    return base_offset_take(&slice);
}

TEST(a_long_run_takes_few_attempts)
{
    for (int batches = 1; batches <= 2; batches++) {
        struct fixture f;
        uint32_t rounds;
        emptied_open(&f, 300, batches);
        int64_t end = log_end_offset(f.log);
        assert_int_equal(first_read(&f, UINT32_MAX, &rounds), end - SPAN);
        record_add(f.log);
        assert_int_equal(first_read(&f, UINT32_MAX, &rounds), end);
        assert_in_range(rounds, 1, batches == 1 ? 4 : 8);
        fixture_done(&f);
    }
}

TEST(a_record_that_comes_during_the_search_is_not_passed_over)
{
    for (uint32_t grows_from = 1; grows_from <= 9; grows_from++) {
        struct fixture f;
        uint32_t rounds;
        emptied_open(&f, 500, 2);
        int64_t end = log_end_offset(f.log);
        assert_int_equal(first_read(&f, grows_from, &rounds), end);
        fixture_done(&f);
    }
}

static enum error read_at(struct log *log, int64_t offset, int64_t *ret_base_offset)
{
    struct log_slice slice = {0};
    enum error error = log_consumer_read(log, offset, 1000, true, LOG_READ_VISIBLE, NULL, &slice);
    *ret_base_offset = base_offset_take(&slice);
    return error;
}

/* The third segment has an empty batch, and then a record whose count rots to 0. */
TEST(damage_is_not_passed_over)
{
    struct fixture f;
    struct log_damage damage;
    int64_t base_offset;
    emptied_open(&f, 3, 1);
    int64_t lost = log_end_offset(f.log);
    fixture_append(f.log, 1, 0);
    assert_int_equal(log_roll(f.log), ERROR_NONE);
    record_add(f.log);
    assert_int_equal(fixture_sync(f.log), ERROR_NONE);
    simulated_storage_rot(f.disk, FIXTURE_DIRECTORY "/00000000000000000008.log",
                          2 * BATCH_HEADER_BYTES - 1, 0);
    assert_int_equal(read_at(f.log, 0, &base_offset), ERROR_CORRUPT_MESSAGE);

    assert_int_equal(log_verify(f.log, 0, SIZE_MAX, &damage), ERROR_NONE);
    assert_int_equal(log_damage_remember(f.log, &damage), ERROR_NONE);
    int64_t end = log_end_offset(f.log);
    fixture_close(&f, true);
    fixture_open(&f, true, end);
    log_visible_advance(f.log, end);
    assert_int_equal(log_damage(f.log).offset, lost);
    assert_int_equal(read_at(f.log, 0, &base_offset), ERROR_NONE);
    assert_int_equal(base_offset, lost - SPAN);
    assert_int_equal(read_at(f.log, lost, &base_offset), ERROR_CORRUPT_MESSAGE);
    fixture_done(&f);
}

/* Reads as kafkajs does, and counts the records of aborted transactions that it would not drop, and
 * the others that it would. `truth` has all aborted transactions. */
static int misjudged_count(struct twins *twins, struct log *log, int64_t offset,
                           const struct log_aborted *truth, uint32_t truth_count)
{
    struct log_slice slice;
    struct arena arena;
    struct log_aborted *listed;
    struct batch_header header;
    uint8_t bytes[1500];
    uint32_t count, taken = 0;
    size_t size;
    int misjudged = 0;
    bool drops[TWINS_PRODUCERS] = {0};
    enum error error;
    arena_init(&arena, SIZE_MAX);
    do {
        error = log_consumer_read(log, offset, sizeof bytes, true, LOG_READ_STABLE, &twins->lookup,
                                  &slice);
        if (error == ERROR_NONE)
            error = log_consumer_aborted(log, offset, &slice, &arena, &listed, &count);
    } while (twins_again(twins));
    assert_int_equal(error, ERROR_NONE);
    assert_int_equal(storage_read(slice.file, slice.position, bytes, slice.size, &size),
                     ERROR_NONE);
    for (size_t at = 0; batch_header_read(bytes + at, size - at, &header) == ERROR_NONE;
         at += header.size) {
        bool is_aborted = false;
        for (uint32_t i = 0; i < truth_count; i++)
            is_aborted |= truth[i].producer_id == header.producer_id &&
                          truth[i].first_offset <= header.base_offset &&
                          truth[i].last_offset >= header.base_offset;
        for (int64_t next = MAX(offset, header.base_offset); next <= batch_last_offset(&header);
             next++) {
            if (taken < count && listed[taken].first_offset <= next)
                drops[listed[taken++].producer_id % TWINS_PRODUCERS] = true;
            if (batch_is_control(&header) && is_aborted)
                drops[header.producer_id % TWINS_PRODUCERS] = false;
            else if (batch_is_transactional(&header) && !batch_is_control(&header))
                misjudged += is_aborted != drops[header.producer_id % TWINS_PRODUCERS];
        }
    }
    arena_done(&arena);
    log_slice_release(&slice);
    return misjudged;
}

TEST(a_client_that_takes_one_abort_at_each_record_drops_the_right_ones)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct twins *twins = twins_new(seed);
        struct log *plain = twins->plain.log, *tiered = twins->tiered.log;
        struct log_aborted *truth;
        struct arena arena;
        uint32_t count;
        twins_append(twins, 200);
        twins_settle(twins);
        while (twins_cut(twins, plain, 3000))
            continue;
        assert_int_equal(twins_retain(twins, tiered, SIMULATED_WALL_CLOCK_MS), ERROR_NONE);
        arena_init(&arena, SIZE_MAX);
        assert_int_equal(log_aborted_between(plain, 0, INT64_MAX, &arena, &truth, &count),
                         ERROR_NONE);
        assert_true(count > 5);
        for (int64_t offset = 0; offset < log_end_offset(plain); offset++) {
            assert_int_equal(misjudged_count(twins, plain, offset, truth, count), 0);
            assert_int_equal(misjudged_count(twins, tiered, offset, truth, count), 0);
        }
        arena_done(&arena);
        twins_free(twins);
    }
}
