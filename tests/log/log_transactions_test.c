/* SPDX-License-Identifier: Apache-2.0 */
/* The stable offset and the aborted transactions of a log, against a plain list of its batches:
 * through rolls, truncations, clean stops and power cuts. */
#include "log/fixture.h"
#include "log/log_state.h"

#include "base/arena.h"
#include "base/memory.h"
#include "sim/random.h"
#include "tests/test.h"

enum { PRODUCERS = 5, BATCHES_MAX = 400 };

enum batch_kind { PLAIN, TRANSACTIONAL, COMMIT, ABORT };

/* One record each, so that the index is the offset. */
struct model {
    struct {
        enum batch_kind kind;
        int producer;
    } batches[BATCHES_MAX];
    int64_t end;
};

static enum error batch_append(struct log *log, struct buffer *batch)
{
    batch_set_base_offset(batch->data, log_end_offset(log));
    batch_set_leader_epoch(batch->data, 0);
    struct codec_context context;
    codec_context_init(&context);
    struct batch_facts facts;
    assert_int_equal(batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX,
                                        &context, &facts),
                     ERROR_NONE);
    codec_context_done(&context);
    enum error error = log_append_replica(log, &facts, 1);
    buffer_unref(batch);
    return error;
}

static struct buffer *data_batch(int producer, bool is_transactional)
{
    struct batch_options options = batch_options_default();
    options.producer_id = producer;
    options.producer_epoch = 0;
    options.base_sequence = 0;
    options.is_transactional = is_transactional;
    struct batch_builder builder;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1000, SLICE_NULL, slice_of("in doubt")),
                     ERROR_NONE);
    struct buffer *batch;
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    return batch;
}

static void append(struct log *log, struct model *model, enum batch_kind kind, int producer)
{
    struct buffer *batch;
    if (kind == PLAIN || kind == TRANSACTIONAL) {
        batch = data_batch(producer, kind == TRANSACTIONAL);
    } else {
        struct transaction_marker marker = {producer, 0, 1, kind == COMMIT, 1001};
        assert_int_equal(batch_build_marker(&marker, &batch), ERROR_NONE);
    }
    assert_int_equal(batch_append(log, batch), ERROR_NONE);
    model->batches[model->end].kind = kind;
    model->batches[model->end++].producer = producer;
}

/* The marker that ends the transaction of the batch at `offset`; -1: none has come. */
static int64_t marker_of(const struct model *model, int64_t offset)
{
    for (int64_t i = offset; i < model->end; i++) {
        if (model->batches[i].kind >= COMMIT &&
            model->batches[i].producer == model->batches[offset].producer)
            return i;
    }
    return -1;
}

static bool begins_transaction(const struct model *model, int64_t offset)
{
    if (model->batches[offset].kind != TRANSACTIONAL)
        return false;
    for (int64_t i = offset - 1; i >= 0; i--) {
        if (model->batches[i].producer == model->batches[offset].producer)
            return model->batches[i].kind != TRANSACTIONAL;
    }
    return true;
}

static int64_t stable_of(const struct model *model, int64_t visible)
{
    for (int64_t i = 0; i < visible; i++) {
        int64_t marker = marker_of(model, i);
        if (model->batches[i].kind == TRANSACTIONAL && (marker < 0 || marker >= visible))
            return i;
    }
    return visible;
}

/* Only those with a record between count for a reader; more than that may be named, never less. */
static void aborted_check(struct log *log, const struct model *model, int64_t offset, int64_t end)
{
    struct arena arena;
    arena_init(&arena, 1 << 20);
    struct log_aborted *aborted;
    uint32_t count;
    assert_int_equal(log_aborted_between(log, offset, end, &arena, &aborted, &count), ERROR_NONE);
    uint32_t next = 0;
    for (int64_t i = 0; i < end; i++) {
        int64_t marker = begins_transaction(model, i) ? marker_of(model, i) : -1;
        if (marker < offset || model->batches[marker].kind != ABORT)
            continue;
        assert_true(next < count);
        assert_int_equal(aborted[next].producer_id, model->batches[i].producer);
        assert_int_equal(aborted[next].first_offset, i);
        assert_int_equal(aborted[next++].last_offset, marker);
    }
    assert_int_equal(next, count);
    arena_done(&arena);
}

static void check(struct log *log, const struct model *model, struct random *random)
{
    int64_t visible = log_visible_offset(log);
    int64_t stable = stable_of(model, visible);
    assert_int_equal(log_stable_offset(log), stable);
    int64_t offset = random_between(random, 0, visible);
    aborted_check(log, model, offset, stable);
    enum error error = ERROR_NONE;
    struct log_slice slice;
    int64_t bytes = log_visible_bytes_after(log, offset, LOG_READ_STABLE, NULL);
    int64_t read = 0;
    while (offset < stable) { /* Every batch up to the stable offset is read, and none behind. */
        error = log_read(log, offset, 1, true, LOG_READ_STABLE, NULL, &slice);
        assert_int_equal(error, ERROR_NONE);
        assert_int_equal(slice.base_offset, offset);
        read += (int64_t)slice.size;
        log_slice_release(&slice);
        offset++;
    }
    assert_int_equal(read, bytes);
    assert_int_equal(log_read(log, offset, 1, true, LOG_READ_STABLE, NULL, &slice), ERROR_NONE);
    assert_null(slice.segment);
}

static void step(struct fixture *fixture, struct model *model, struct random *random)
{
    int producer = (int)(random_next(random) % PRODUCERS);
    bool is_open = false;
    for (int64_t i = model->end - 1; i >= 0 && !is_open; i--) {
        if (model->batches[i].producer == producer) {
            is_open = model->batches[i].kind == TRANSACTIONAL;
            break;
        }
    }
    switch (random_next(random) % 8) {
    case 0:
    case 1:
        append(fixture->log, model, random_next(random) % 2 == 0 ? COMMIT : ABORT, producer);
        break;
    case 2:
        append(fixture->log, model, is_open ? TRANSACTIONAL : PLAIN, producer);
        break;
    case 3:
    case 4:
        log_visible_advance(fixture->log,
                            random_between(random, log_visible_offset(fixture->log), model->end));
        break;
    default:
        append(fixture->log, model, TRANSACTIONAL, producer);
        break;
    }
}

/* Now and then something worse happens. Behind a start all that was visible is declared so again.
 */
static void disturb(struct fixture *fixture, struct model *model, struct random *random,
                    int64_t *checkpoint)
{
    int64_t visible = log_visible_offset(fixture->log);
    switch (random_next(random) % 16) {
    case 0:
        assert_int_equal(log_roll(fixture->log), ERROR_NONE);
        break;
    case 1:
        assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
        *checkpoint = log_recovery_point(fixture->log);
        break;
    case 2:
        model->end = random_between(random, visible, model->end);
        if (*checkpoint > model->end)
            *checkpoint = model->end;
        assert_int_equal(log_truncate(fixture->log, model->end), ERROR_NONE);
        break;
    case 3:
        assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
        fixture_close(fixture, true);
        fixture_open(fixture, true, model->end);
        *checkpoint = model->end;
        log_visible_advance(fixture->log, model->end);
        break;
    case 4:
        simulated_storage_power_off(fixture->disk);
        log_discard(fixture->log);
        simulated_storage_crash(fixture->disk, random);
        fixture_open(fixture, false, *checkpoint);
        assert_int_equal(log_damage(fixture->log).offset, -1);
        assert_in_range(log_end_offset(fixture->log), *checkpoint, model->end);
        model->end = log_end_offset(fixture->log);
        log_visible_advance(fixture->log, model->end);
        break;
    case 5: /* What sealed segments have in their files leaves the memory. */
        log_rest(fixture->log);
        log_rest(fixture->log);
        break;
    default:
        break;
    }
}

TEST(readers_see_what_is_over)
{
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct fixture fixture;
        struct model model = {.end = 0};
        struct random random;
        random_seed(&random, seed);
        int64_t checkpoint = 0;
        fixture_init(&fixture, seed);
        fixture.config.segment_bytes = 900;
        if (seed % 2 == 0) /* Every batch is in the indexes: any may look like the end. */
            fixture.config.index_interval_bytes = 1;
        fixture_open(&fixture, false, -1);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        while (model.end < BATCHES_MAX / 2) {
            step(&fixture, &model, &random);
            disturb(&fixture, &model, &random, &checkpoint);
            if (random_next(&random) % 4 == 0)
                check(fixture.log, &model, &random);
        }
        fixture_done(&fixture);
    }
}

/* A log whose start has passed the beginning of an open transaction is stable from its start on. */
TEST(the_start_is_stable)
{
    struct fixture fixture;
    struct model model = {.end = 0};
    fixture_init(&fixture, 7);
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 4; i++)
        append(fixture.log, &model, TRANSACTIONAL, 1);
    log_visible_advance(fixture.log, 4);
    assert_int_equal(log_stable_offset(fixture.log), 0);
    assert_int_equal(log_start_advance(fixture.log, 2), ERROR_NONE);
    assert_int_equal(log_stable_offset(fixture.log), 2);
    append(fixture.log, &model, ABORT, 1);
    log_visible_advance(fixture.log, 5);
    assert_int_equal(log_stable_offset(fixture.log), 5);
    assert_int_equal(log_reset(fixture.log, 9), ERROR_NONE);
    assert_int_equal(log_stable_offset(fixture.log), 9);
    fixture_done(&fixture);
}

/* The file of a sealed segment is Kafka's, whole, and lost without harm once it is scanned. */
TEST(the_file_follows_the_segment)
{
    struct fixture fixture;
    struct model model = {.end = 0};
    fixture_init(&fixture, 102);
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 6; i++) {
        append(fixture.log, &model, TRANSACTIONAL, i % 2);
        append(fixture.log, &model, i % 3 == 0 ? COMMIT : ABORT, i % 2); /* Aborts: 1 2 4 5. */
    }
    struct file_place place = {fixture.storage, FIXTURE_DIRECTORY, 0};
    for (int round = 0; round < 2; round++) {
        struct transaction_index index = {0};
        assert_int_equal(log_roll(fixture.log), ERROR_NONE);
        assert_int_equal(transaction_index_load(&index, &place), ERROR_NONE);
        assert_int_equal(index.count, 4);
        assert_int_equal(transaction_index_at(&index, 0).producer_id, 1);
        assert_int_equal(transaction_index_at(&index, 0).first_offset, 2);
        assert_int_equal(transaction_index_at(&index, 0).last_offset, 3);
        assert_int_equal(transaction_index_at(&index, 0).last_stable_offset, 4);
        transaction_index_done(&index);
        fixture_close(&fixture, false);
        assert_int_equal(file_remove(&place, TRANSACTION_INDEX_SUFFIX), ERROR_NONE);
        fixture_open(&fixture, false, 0);
    }
    log_visible_advance(fixture.log, 12);
    assert_int_equal(log_text_end(fixture.log), 6 * 9); /* Markers have no text. */
    fixture_done(&fixture);
}
