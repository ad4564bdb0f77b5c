/* SPDX-License-Identifier: Apache-2.0 */
/* The text of committed records, against a plain list of batches: through markers, rolls,
 * truncations, retention, clean stops and power cuts. */
#include "log/cleaning_fixture.h"

#include "base/memory.h"
#include "record/walk.h"
#include "sim/random.h"
#include "tests/test.h"

#include <stdio.h>

enum { PRODUCERS = 4, BATCHES_MAX = 600 };

enum batch_kind { PLAIN, TRANSACTIONAL, COMMIT, ABORT };

/* One record each, so that the index is the offset. */
struct model {
    struct {
        enum batch_kind kind;
        int producer;
    } batches[BATCHES_MAX];
    int64_t end;
    int64_t visible;
    int64_t start;
    int64_t positions[BATCHES_MAX + 1]; /* Where readers met each record since the log was opened;
                                           -1: nobody has. */
};

/* "17 17 17": of a length that tells neighbours apart. */
static struct slice value_of(int64_t offset, char buffer[64])
{
    size_t size = 0;
    for (int64_t i = 0; i <= offset % 5; i++)
        size += (size_t)snprintf(buffer + size, 64 - size, "%d ", (int)offset);
    return slice_from(buffer, size - 1);
}

static struct buffer *data_batch(int producer, int64_t offset, bool is_transactional)
{
    char value[64];
    struct batch_options options = batch_options_default();
    if (is_transactional) {
        options.producer_id = producer;
        options.producer_epoch = 0;
        options.base_sequence = 0;
        options.is_transactional = true;
    }
    struct batch_builder builder;
    struct buffer *batch;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1000, SLICE_NULL, value_of(offset, value)),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    return batch;
}

static void append(struct log *log, struct model *model, enum batch_kind kind, int producer)
{
    struct buffer *batch;
    if (kind == PLAIN || kind == TRANSACTIONAL) {
        batch = data_batch(producer, model->end, kind == TRANSACTIONAL);
    } else {
        struct transaction_marker marker = {producer, 0, 1, kind == COMMIT, 1001};
        assert_int_equal(batch_build_marker(&marker, &batch), ERROR_NONE);
    }
    batch_set_base_offset(batch->data, model->end);
    batch_set_leader_epoch(batch->data, 0);
    struct batch_facts facts;
    assert_int_equal(batch_validate_log(batch->data, batch->size, 1 << 20, NULL, &facts),
                     ERROR_NONE);
    assert_int_equal(log_append_replica(log, &facts, 1), ERROR_NONE);
    buffer_unref(batch);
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

static bool is_open(const struct model *model, int producer)
{
    for (int64_t i = model->end; i > 0; i--) {
        if (model->batches[i - 1].kind != PLAIN && model->batches[i - 1].producer == producer)
            return model->batches[i - 1].kind == TRANSACTIONAL;
    }
    return false;
}

/* Where readers of committed records stop. */
static int64_t stable_offset(const struct model *model)
{
    for (int64_t i = 0; i < model->visible; i++) {
        int64_t marker = model->batches[i].kind == TRANSACTIONAL ? marker_of(model, i) : 0;
        if (marker < 0 || marker >= model->visible)
            return i;
    }
    return model->visible;
}

static bool is_shown(const struct model *model, int64_t offset)
{
    enum batch_kind kind = model->batches[offset].kind;
    return kind == PLAIN ||
           (kind == TRANSACTIONAL && model->batches[marker_of(model, offset)].kind == COMMIT);
}

/* The batches of a location, of which only its holes may be aborted; the offset behind them. */
static int64_t slice_check(struct model *model, const struct log_text_location *location,
                           int64_t offset, int64_t *position)
{
    const struct log_slice *slice = &location->slice;
    uint32_t hole = 0;
    struct buffer *bytes = buffer_new(slice->size);
    size_t size;
    assert_int_equal(storage_read(slice->file, slice->position, bytes->data, slice->size, &size),
                     ERROR_NONE);
    assert_int_equal(size, slice->size);
    struct batch_header header;
    for (size_t at = 0; at < size; at += header.size) {
        if (hole < location->hole_count && location->holes[hole].position == at) {
            header.size = location->holes[hole++].size;
            continue;
        }
        assert_int_equal(batch_header_read(bytes->data + at, size - at, &header), ERROR_NONE);
        for (; offset < header.base_offset; offset++)
            assert_false(is_shown(model, offset));
        assert_int_equal(header.base_offset, offset);
        offset++;
        if (batch_is_control(&header))
            continue;
        char value[64];
        assert_true(is_shown(model, header.base_offset));
        int64_t *known = &model->positions[header.base_offset];
        assert_true(*known < 0 || *known == *position);
        *known = *position;
        *position += (int64_t)value_of(header.base_offset, value).size + 1;
    }
    assert_int_equal(hole, location->hole_count);
    buffer_unref(bytes);
    return offset;
}

/* By way of a lookup, as inside the monitor. */
static struct log_last last_find(struct log *log, enum log_view view, int64_t end, int64_t count)
{
    struct log_last last;
    struct log_lookup lookup = {0};
    enum error error;
    while ((error = log_view_last(log, view, end, count, &lookup, &last)) == ERROR_PENDING)
        log_lookup_answer(&lookup);
    log_lookup_end(&lookup);
    assert_int_equal(error, ERROR_NONE);
    return last;
}

static void last_check(struct log *log, const struct model *model, enum log_view view,
                       int64_t count)
{
    int64_t end = view == LOG_VIEW_ALL ? model->visible : stable_offset(model);
    struct log_last last = last_find(log, view, end, count);
    int64_t offset = end > model->start ? end : model->start, found = 0;
    while (found < count && offset > model->start) {
        offset--;
        found +=
            view == LOG_VIEW_ALL ? model->batches[offset].kind < COMMIT : is_shown(model, offset);
    }
    assert_int_equal(last.offset, offset);
    assert_int_equal(last.count, found);
}

/* Reads everything from `start` on, where the text of the record at `offset` begins. */
static void read_check(struct log *log, struct model *model, int64_t offset)
{
    int64_t stable = stable_offset(model);
    uint64_t start;
    if (offset < model->start)
        offset = model->start;
    assert_int_equal(log_view_of_offset(log, LOG_VIEW_COMMITTED, offset, NULL, &start), ERROR_NONE);
    int64_t position = (int64_t)start;
    int64_t end = (int64_t)log_view_end(log, LOG_VIEW_COMMITTED);
    while (position < end) {
        struct log_text_location location;
        assert_int_equal(
            log_view_locate(log, LOG_VIEW_COMMITTED, (uint64_t)position, NULL, &location),
            ERROR_NONE);
        assert_true(location.slice.size > 0);
        assert_int_equal(location.text_position, position);
        assert_true(location.slice.base_offset >= offset);
        if (position % 3 != 0)
            assert_int_equal(log_view_extend(log, LOG_VIEW_COMMITTED,
                                             position % 3 == 1 ? 500 : SIZE_MAX, &location),
                             ERROR_NONE);
        offset = slice_check(model, &location, offset, &position);
        memory_free(location.holes);
        log_slice_release(&location.slice);
    }
    assert_int_equal(position, end);
    for (; offset < stable; offset++)
        assert_false(is_shown(model, offset));
    assert_true(offset >= stable);
    for (int64_t count = 0; count < BATCHES_MAX; count = count * 4 + 1) {
        last_check(log, model, LOG_VIEW_COMMITTED, count);
        last_check(log, model, LOG_VIEW_ALL, count);
    }
}

static void visible_set(struct log *log, struct model *model, int64_t offset)
{
    log_visible_advance(log, offset);
    model->visible = offset;
}

static void positions_forget(struct model *model)
{
    memset(model->positions, 0xff, sizeof model->positions);
}

/* Retention of what lies below `offset`. */
static void start_set(struct log *log, struct model *model, int64_t offset)
{
    uint32_t deleted;
    assert_int_equal(log_start_advance(log, offset), ERROR_NONE);
    assert_int_equal(log_retention(log, SIMULATED_WALL_CLOCK_MS, &deleted), ERROR_NONE);
    model->start = log_start_offset(log);
}

static void reopen(struct fixture *fixture, struct model *model, bool clean)
{
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
    fixture_close(fixture, clean);
    fixture_open(fixture, clean, clean ? model->end : -1);
    model->start = log_start_offset(fixture->log);
    positions_forget(model);
    visible_set(fixture->log, model, model->end);
}

/* Whatever comes, and in whatever order: committed records are all there, with the others left out,
 * and whoever goes on from a byte position goes on at the same record. */
TEST(readers_of_committed_records_see_them_alone)
{
    for (uint64_t seed = 0; seed < 30; seed++) {
        struct fixture fixture;
        struct model *model = memory_allocate(sizeof *model);
        struct random random;
        random_seed(&random, seed);
        fixture_init(&fixture, seed);
        fixture.config.segment_bytes = 2500;
        fixture.config.index_interval_bytes = 300;
        fixture_open(&fixture, false, -1);
        positions_forget(model);
        while (model->end < BATCHES_MAX) {
            int producer = (int)random_below(&random, PRODUCERS);
            uint64_t dice = random_below(&random, 100);
            if (dice < 30)
                append(fixture.log, model, PLAIN, 0);
            else if (dice < 70)
                append(fixture.log, model, TRANSACTIONAL, producer);
            else if (dice < 85 && is_open(model, producer))
                append(fixture.log, model, dice < 78 ? COMMIT : ABORT, producer);
            else if (dice < 95)
                visible_set(fixture.log, model,
                            model->visible +
                                (int64_t)random_below(&random,
                                                      (uint64_t)(model->end - model->visible) + 1));
            else if (dice < 97 && model->visible < model->end) {
                model->end = model->visible + 1;
                assert_int_equal(log_truncate(fixture.log, model->end), ERROR_NONE);
            } else if (dice < 99)
                reopen(&fixture, model, dice == 97);
            else if (stable_offset(model) > model->start + 200)
                start_set(fixture.log, model, model->start + 100);
            if (model->end > 0 && random_below(&random, 8) == 0)
                read_check(fixture.log, model, 0);
        }
        visible_set(fixture.log, model, model->end);
        for (int64_t offset = 0; offset < model->end; offset += 29)
            read_check(fixture.log, model, offset);
        fixture_done(&fixture);
        memory_free(model);
    }
}

/* The marker of a transaction is often the newest record of all. */
TEST(a_marker_may_be_the_newest_record)
{
    struct fixture fixture;
    struct model *model = memory_allocate(sizeof *model);
    struct log_found found;
    fixture_init(&fixture, 3);
    fixture_open(&fixture, false, -1);
    append(fixture.log, model, TRANSACTIONAL, 1);
    append(fixture.log, model, COMMIT, 1);
    visible_set(fixture.log, model, model->end);
    assert_int_equal(log_find_max_timestamp(fixture.log, NULL, &found), ERROR_NONE);
    assert_int_equal(found.offset, 1);
    assert_int_equal(found.timestamp, 1001);
    assert_int_equal(log_find_timestamp(fixture.log, 1000, NULL, &found), ERROR_NONE);
    assert_int_equal(found.offset, 0);
    fixture_done(&fixture);
    memory_free(model);
}

/* More aborted transactions than one location or one question holds. */
TEST(many_aborted_transactions_cost_few_reads)
{
    const int32_t transactions = 3 * LOG_HOLES_MAX;
    struct fixture fixture;
    fixture_init(&fixture, 5);
    fixture_open(&fixture, false, -1);
    for (int32_t i = 0; i < transactions; i++) {
        struct transaction_marker marker = {7, 0, 1, i % 2 == 0, 1};
        keyed_append_transactional(fixture.log, 7, i, 0);
        keyed_append_marker(fixture.log, &marker);
    }
    int64_t end = log_end_offset(fixture.log);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, true);
    uint64_t reads = simulated_storage_counters(fixture.disk).reads;
    fixture_open(&fixture, true, end);
    assert_in_range(simulated_storage_counters(fixture.disk).reads - reads, 1, 3 * transactions);
    log_visible_advance(fixture.log, end);

    struct log_text_location location;
    assert_int_equal(log_view_locate(fixture.log, LOG_VIEW_COMMITTED, 0, NULL, &location),
                     ERROR_NONE);
    assert_int_equal(log_view_extend(fixture.log, LOG_VIEW_COMMITTED, SIZE_MAX, &location),
                     ERROR_NONE);
    assert_int_equal(location.hole_count, LOG_HOLES_MAX);
    log_slice_release(&location.slice);
    memory_free(location.holes);

    for (int64_t count = LOG_HOLES_MAX - 2; count < LOG_HOLES_MAX + 3; count++)
        assert_int_equal(last_find(fixture.log, LOG_VIEW_COMMITTED, end, count).offset,
                         end - 4 * count);
    assert_int_equal(last_find(fixture.log, LOG_VIEW_COMMITTED, end, INT64_MAX).count,
                     transactions / 2);
    fixture_done(&fixture);
}

/* ---- compaction ---- */

TEST(the_last_records_are_those_that_compaction_left)
{
    static struct keyed_records written, found;
    struct fixture fixture;
    struct random random;
    int64_t cleaned = -1, count = 0;
    keyed_init(&fixture, &written, &random, 4);
    keyed_fill(fixture.log, &written, &random, 60, KEYS_MAX);
    assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
    keyed_clean_all(fixture.log, &written, &found, 1, &cleaned);
    int64_t end = log_visible_offset(fixture.log);
    for (int64_t offset = end - 1; offset >= 0; offset--) {
        if (found.each[offset].is_there)
            assert_int_equal(last_find(fixture.log, LOG_VIEW_COMMITTED, end, ++count).offset,
                             offset);
    }
    assert_in_range(count, 10, end / 2);
    assert_int_equal(last_find(fixture.log, LOG_VIEW_COMMITTED, end, end).count, count);
    fixture_done(&fixture);
}

/* The text of a slice, of whole batches. */
static int64_t slice_text(const struct log_slice *slice)
{
    int64_t text = 0;
    struct buffer *bytes = buffer_new(slice->size);
    size_t size;
    assert_int_equal(storage_read(slice->file, slice->position, bytes->data, slice->size, &size),
                     ERROR_NONE);
    struct batch_header header;
    for (size_t at = 0; at < size; at += header.size) {
        struct codec_context codecs;
        struct record_walk walk;
        struct record record;
        assert_int_equal(batch_header_read(bytes->data + at, size - at, &header), ERROR_NONE);
        codec_context_init(&codecs);
        assert_int_equal(record_walk_init(&walk, &header, &codecs, 1 << 20), ERROR_NONE);
        while (!batch_is_control(&header) && record_walk_next(&walk, &record))
            text += (int64_t)record.value.size + 1;
        record_walk_done(&walk);
        codec_context_done(&codecs);
    }
    buffer_unref(bytes);
    return text;
}

/* Slice by slice, each beginning where the last one ended. */
static void read_through(struct log *log)
{
    uint64_t position = log_view_start(log, LOG_VIEW_COMMITTED);
    uint64_t end = log_view_end(log, LOG_VIEW_COMMITTED);
    while (position < end) {
        struct log_text_location location;
        assert_int_equal(log_view_locate(log, LOG_VIEW_COMMITTED, position, NULL, &location),
                         ERROR_NONE);
        assert_int_equal(location.text_position, position);
        int64_t text = slice_text(&location.slice);
        assert_true(text > 0);
        position += (uint64_t)text;
        log_slice_release(&location.slice);
    }
    assert_int_equal(position, end);
}

/* Compaction takes aborted records away for good: positions behind them stay all the same. */
TEST(compaction_moves_nothing_behind_it)
{
    static struct keyed_records written;
    struct fixture fixture;
    struct random random;
    int64_t cleaned = -1;
    int32_t sequence = 0;
    uint64_t start = 0;
    keyed_init(&fixture, &written, &random, 12);
    for (int round = 0; round < 5; round++) {
        int64_t settled = 0;
        for (int i = 0; i < 40; i++) {
            struct transaction_marker marker = {7, 0, 1, i % 3 == 0, 1};
            keyed_fill(fixture.log, NULL, &random, 1, 8);
            keyed_append_transactional(fixture.log, 7, sequence++, i % 8);
            keyed_fill(fixture.log, NULL, &random, i % 2, 8);
            keyed_append_transactional(fixture.log, 7, sequence++, i % 5);
            keyed_append_marker(fixture.log, &marker);
            if (i != 30)
                continue;
            assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
            settled = log_end_offset(fixture.log);
        }
        log_visible_advance(fixture.log, log_end_offset(fixture.log));
        read_through(fixture.log);
        uint64_t end = log_view_end(fixture.log, LOG_VIEW_COMMITTED);
        uint64_t behind, after;
        assert_int_equal(
            log_view_of_offset(fixture.log, LOG_VIEW_COMMITTED, settled, NULL, &behind),
            ERROR_NONE);
        assert_int_equal(keyed_clean(fixture.log, 1, KEYED_MAP_BYTES, &cleaned), ERROR_NONE);
        assert_int_equal(log_view_end(fixture.log, LOG_VIEW_COMMITTED), end);
        assert_int_equal(log_view_of_offset(fixture.log, LOG_VIEW_COMMITTED, settled, NULL, &after),
                         ERROR_NONE);
        assert_int_equal(after, behind);
        assert_true(log_view_start(fixture.log, LOG_VIEW_COMMITTED) > start);
        start = log_view_start(fixture.log, LOG_VIEW_COMMITTED);
        read_through(fixture.log);
    }
    fixture_done(&fixture);
}
