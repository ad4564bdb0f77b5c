/* SPDX-License-Identifier: Apache-2.0 */
/* Damage that looks sound, or like a crash: a changed header of the last batch, for which neither a
 * seal nor a later batch vouches, and the segment of another log. */
#include "log/cleaning_fixture.h"
#include "tests/test.h"

#define FIRST_PATH FIXTURE_DIRECTORY "/00000000000000000000.log"

enum { FIRST_RECORDS = 7, LAST_RECORDS = 2 };

static void expect_damage(bool is_compacted, bool has_own_segment, uint64_t byte, unsigned bit)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture.config.compact_enabled = is_compacted;
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, FIRST_RECORDS, 0);
    const char *path = FIRST_PATH;
    uint64_t position = (uint64_t)log_size_bytes(fixture.log);
    if (has_own_segment) {
        assert_int_equal(log_roll(fixture.log), ERROR_NONE);
        path = FIXTURE_DIRECTORY "/00000000000000000007.log";
        position = 0;
    }
    fixture_append(fixture.log, LAST_RECORDS, 0);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, false);
    simulated_storage_rot(fixture.disk, path, position + byte, bit);

    fixture_open(&fixture, false, 0);

    if (log_damage(fixture.log).offset != FIRST_RECORDS ||
        log_end_offset(fixture.log) < FIRST_RECORDS + LAST_RECORDS)
        fail_msg("compacted %d, own segment %d: bit %u of byte %d", is_compacted, has_own_segment,
                 bit, (int)byte);
    fixture_done(&fixture);
}

TEST(any_changed_bit_of_the_header_is_damage)
{
    for (unsigned shape = 0; shape < 4; shape++) {
        for (unsigned bit = 0; bit < 8 * BATCH_HEADER_BYTES; bit++)
            expect_damage((shape & 1) != 0, (shape & 2) != 0, bit / 8, bit % 8);
    }
}

/* Writes batches like those of the fixture, but with another time. */
static void segment_overwrite(struct fixture *fixture, int batch_count)
{
    struct storage_file *file;
    uint64_t position = 0;
    assert_int_equal(storage_open(fixture->storage, FIRST_PATH, STORAGE_WRITE, &file), ERROR_NONE);
    for (int64_t offset = 0; offset < batch_count; offset++) {
        struct buffer *batch = fixture_batch(offset, 1, CODEC_NONE);
        batch_set_base_offset(batch->data, offset);
        batch_set_leader_epoch(batch->data, 0);
        batch_set_max_timestamp(batch->data, batch->size, TIMESTAMP_APPEND, 1);
        assert_int_equal(storage_write(file, position, batch->data, batch->size), ERROR_NONE);
        position += batch->size;
        buffer_unref(batch);
    }
    assert_int_equal(storage_truncate(file, position), ERROR_NONE);
    storage_close(file);
}

TEST(the_segment_of_another_log_is_damage)
{
    for (int batch_count = 2; batch_count <= 4; batch_count++) {
        struct fixture fixture;
        fixture_init(&fixture, 1);
        fixture_open(&fixture, false, -1);
        for (int i = 0; i < 3; i++)
            fixture_append(fixture.log, 1, 0);
        assert_int_equal(log_roll(fixture.log), ERROR_NONE);
        fixture_append(fixture.log, 1, 0);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        fixture_close(&fixture, true);
        segment_overwrite(&fixture, batch_count);
        for (int opening = 0; opening < 2; opening++) {
            fixture_open(&fixture, true, 4);
            assert_int_equal(log_damage(fixture.log).offset, 0);
            assert_int_equal(log_damage(fixture.log).end_offset, 3);
            fixture_close(&fixture, true);
        }
        fixture_done(&fixture);
    }
}

TEST(a_first_batch_that_its_leader_has_stamped_is_sound)
{
    struct fixture fixture;
    struct codec_context context;
    struct batch_facts facts;
    struct buffer *batch = fixture_batch(0, 1, CODEC_NONE);
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    codec_context_init(&context);
    assert_int_equal(batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX,
                                        &context, &facts),
                     ERROR_NONE);
    batch_set_max_timestamp(batch->data, batch->size, TIMESTAMP_APPEND, facts.header.max_timestamp);
    assert_int_equal(log_append_replica(fixture.log, &facts, 1), ERROR_NONE);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, true);
    fixture_open(&fixture, true, 1);
    assert_int_equal(log_damage(fixture.log).offset, -1);
    codec_context_done(&context);
    buffer_unref(batch);
    fixture_done(&fixture);
}

/* Leaves a dense segment, and one whose only batch lies behind a gap. */
static void compacted_log_make(struct fixture *fixture)
{
    int64_t cleaned = 0;
    fixture_init(fixture, 1);
    fixture->config = keyed_config();
    fixture->config.segment_bytes = 400;
    fixture_open(fixture, false, -1);
    for (int i = 0; i < 6; i++) {
        assert_int_equal(keyed_append(fixture->log, NULL, (int[]){i < 3 ? i : 3}, 1, CODEC_NONE),
                         ERROR_NONE);
        if (i % 3 == 2)
            assert_int_equal(keyed_settle(fixture->log), ERROR_NONE);
    }
    assert_int_equal(keyed_clean(fixture->log, 0, KEYED_MAP_BYTES, &cleaned), ERROR_NONE);
    assert_int_equal(log_segment_count(fixture->log), 3);
}

TEST(an_interrupted_cut_of_a_compacted_log_is_no_damage)
{
    for (int resets = 0; resets < 2; resets++) {
        struct fixture fixture;
        struct simulated_fault fault = {SIMULATED_REMOVE, "03.log", 0, ERROR_STORAGE, true};
        compacted_log_make(&fixture);
        simulated_storage_fail(fixture.disk, &fault);
        assert_int_equal(resets ? log_reset(fixture.log, 0) : log_truncate(fixture.log, 1),
                         ERROR_STORAGE);
        fixture_close(&fixture, false);
        simulated_storage_fail_end(fixture.disk);
        fixture_open(&fixture, false, 0);
        assert_int_equal(log_damage(fixture.log).offset, -1);
        fixture_done(&fixture);
    }
}
