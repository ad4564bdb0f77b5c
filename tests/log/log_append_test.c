/* SPDX-License-Identifier: Apache-2.0 */
/* Appending: what a follower may bring, what is written, what a write leaves. */
#include "log/fixture.h"
#include "tests/test.h"

static struct batch_facts facts_at(struct buffer *batch)
{
    struct codec_context context;
    codec_context_init(&context);
    struct batch_facts facts;
    assert_int_equal(batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX,
                                        &context, &facts),
                     ERROR_NONE);
    codec_context_done(&context);
    return facts;
}

static enum error replica_append(struct log *log, int64_t offset, int count, int32_t epoch)
{
    struct buffer *batch = fixture_batch(offset, count, CODEC_NONE);
    batch_set_base_offset(batch->data, offset);
    batch_set_leader_epoch(batch->data, epoch);
    struct batch_facts facts = facts_at(batch);
    enum error error = log_append_replica(log, &facts, 1);
    buffer_unref(batch);
    return error;
}

/* A follower keeps offsets and epochs, gaps too, and refuses what lies below its end. */
TEST(a_replica_keeps_its_leaders_offsets)
{
    struct fixture fixture;
    fixture_init(&fixture, 84);
    fixture.config.segment_bytes = 2000;
    fixture_open(&fixture, false, -1);
    int64_t end = 0;
    for (int i = 0; i < 60; i++) {
        int64_t offset = end + (i % 4 == 3 ? 5 : 0);
        assert_int_equal(replica_append(fixture.log, offset, 2, i / 20), ERROR_NONE);
        end = offset + 2;
    }
    assert_int_equal(replica_append(fixture.log, end - 1, 2, 2), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(replica_append(fixture.log, end, 2, 1), ERROR_FENCED_LEADER_EPOCH);
    /* Farther than a relative offset reaches: a new segment begins there. */
    assert_int_equal(replica_append(fixture.log, INT64_C(5000000000), 2, 2), ERROR_NONE);
    assert_int_equal(log_end_offset(fixture.log), INT64_C(5000000002));
    fixture_verify_with_gaps(fixture.log, 0);
    fixture_verify_with_gaps(fixture.log, 8); /* In a gap: the next batch. */
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, true);
    fixture_open(&fixture, true, INT64_C(5000000002));
    fixture_verify_with_gaps(fixture.log, 0);
    fixture_done(&fixture);
}

/* A batch costs one write, but where an index is flushed or a segment made. */
TEST(a_batch_is_one_write)
{
    struct fixture fixture;
    fixture_init(&fixture, 85);
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, 1, 0);
    struct simulated_counters before = simulated_storage_counters(fixture.disk);
    for (int i = 0; i < 100; i++)
        fixture_append(fixture.log, 1, 0);
    struct simulated_counters after = simulated_storage_counters(fixture.disk);
    assert_int_equal(after.calls - before.calls, 100);
    fixture_done(&fixture);
}

/* What came first in an epoch may have been compacted away at the leader: here the epoch begins
 * where the one before ended, so that another replica's records between the two are known to be
 * foreign. So it is when the epochs are found in the batches again. */
TEST(an_epoch_begins_where_the_last_batch_ended)
{
    struct fixture fixture;
    fixture_init(&fixture, 9);
    fixture.config.compact_enabled = true;
    fixture_open(&fixture, false, -1);
    assert_int_equal(replica_append(fixture.log, 0, 5, 1), ERROR_NONE);
    assert_int_equal(replica_append(fixture.log, 20, 5, 2), ERROR_NONE);
    for (int i = 0; i < 2; i++) {
        int32_t epoch;
        int64_t end_offset;
        log_epoch_end(fixture.log, 1, &epoch, &end_offset);
        assert_int_equal(epoch, 1);
        assert_int_equal(end_offset, 5);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        fixture_close(&fixture, true);
        assert_int_equal(
            storage_remove(fixture.storage, FIXTURE_DIRECTORY "/leader-epoch-checkpoint"),
            ERROR_NONE);
        fixture_open(&fixture, true, -1);
    }
    fixture_done(&fixture);
}

/* A write that stops half-way is cut off, at once or before the next one. */
TEST(a_half_written_batch_is_cut_off)
{
    for (int also_truncate = 0; also_truncate < 2; also_truncate++) {
        struct fixture fixture;
        fixture_init(&fixture, 85);
        fixture_open(&fixture, false, -1);
        fixture_append(fixture.log, 3, 0);
        struct simulated_fault fault = {.operations = SIMULATED_WRITE |
                                                      (also_truncate ? SIMULATED_TRUNCATE : 0),
                                        .error = ERROR_STORAGE,
                                        .persistent = true};
        simulated_storage_fail(fixture.disk, &fault);
        assert_int_equal(replica_append(fixture.log, 3, 20, 0), ERROR_STORAGE);
        simulated_storage_fail_end(fixture.disk);
        assert_int_equal(log_end_offset(fixture.log), 3);
        fixture_append(fixture.log, 3, 0);
        uint64_t on_disk;
        assert_non_null(simulated_storage_contents(
            fixture.disk, FIXTURE_DIRECTORY "/00000000000000000000.log", &on_disk));
        assert_int_equal(on_disk, log_size_bytes(fixture.log));
        fixture_verify(fixture.log, 0);
        fixture_done(&fixture);
    }
}

/* Until a write has ended the log is as it was, for readers and for retention; one that does not
 * count leaves nothing, though it began a segment and an epoch. */
TEST(a_write_joins_at_its_end)
{
    for (int counts = 0; counts < 2; counts++) {
        struct fixture fixture;
        fixture_init(&fixture, 86);
        fixture.config.segment_bytes = 200;
        fixture_open(&fixture, false, -1);
        for (int i = 0; i < 3; i++)
            fixture_append(fixture.log, 1, 0);
        int64_t end = log_end_offset(fixture.log);
        uint32_t segments = log_segment_count(fixture.log);
        struct buffer *batch = fixture_batch(end, 30, CODEC_NONE);
        struct batch_facts facts = facts_at(batch);
        assert_int_equal(log_batch_number(batch->data, batch->size, end, 4, &facts), ERROR_NONE);
        const struct batch_facts *one = &facts;
        struct log_write *write;
        uint32_t taken;
        assert_int_equal(log_write_begin(fixture.log, &one, 1, &write, &taken), ERROR_NONE);
        log_write_run(write);
        log_visible_advance(fixture.log, end);
        uint32_t deleted;
        assert_int_equal(log_retention(fixture.log, INT64_MAX, &deleted), ERROR_NONE);
        assert_int_equal(fixture_verify(fixture.log, log_start_offset(fixture.log)), end);
        assert_int_equal(log_epoch_latest(fixture.log), 0);

        assert_int_equal(log_write_end(fixture.log, write, counts == 1), ERROR_NONE);
        buffer_unref(batch);

        assert_int_equal(log_segment_count(fixture.log), segments - deleted + 1);
        assert_int_equal(log_end_offset(fixture.log), counts == 1 ? end + 30 : end);
        fixture_append(fixture.log, 1, 4);
        end = log_end_offset(fixture.log);
        fixture_close(&fixture, false);
        fixture_open(&fixture, false, 0);
        assert_int_equal(fixture_verify(fixture.log, log_start_offset(fixture.log)), end);
        fixture_done(&fixture);
    }
}

/* One that does not count is gone from the file before another segment begins: the next start would
 * find its records below those of that segment. */
TEST(a_write_that_does_not_count_is_not_sealed)
{
    for (int survives = 0; survives < 2; survives++) {
        struct fixture fixture;
        fixture_init(&fixture, 87);
        fixture_open(&fixture, false, -1);
        fixture_append(fixture.log, 3, 0);
        struct buffer *batch = fixture_batch(3, 2, CODEC_NONE);
        struct batch_facts facts = facts_at(batch);
        assert_int_equal(log_batch_number(batch->data, batch->size, 3, 0, &facts), ERROR_NONE);
        const struct batch_facts *one = &facts;
        struct log_write *write;
        uint32_t taken;
        assert_int_equal(log_write_begin(fixture.log, &one, 1, &write, &taken), ERROR_NONE);
        log_write_run(write);
        assert_int_equal(log_write_end(fixture.log, write, false), ERROR_NONE);
        uint64_t sealed = (uint64_t)log_size_bytes(fixture.log);
        assert_int_equal(log_roll(fixture.log), ERROR_NONE);
        fixture_append(fixture.log, 4, 1);
        const char *path = FIXTURE_DIRECTORY "/00000000000000000000.log";
        uint64_t size;
        assert_non_null(simulated_storage_contents(fixture.disk, path, &size));
        assert_int_equal(size, sealed);
        fixture_close(&fixture, false);
        if (survives == 1) { /* As a program that did not cut it left it. */
            struct storage_file *file;
            assert_int_equal(
                storage_open(simulated_storage_seam(fixture.disk), path, STORAGE_WRITE, &file),
                ERROR_NONE);
            assert_int_equal(storage_write(file, sealed, batch->data, batch->size), ERROR_NONE);
            storage_close(file);
        }
        buffer_unref(batch);
        fixture_open(&fixture, false, 0);
        assert_int_equal(log_damage(fixture.log).offset, -1);
        assert_int_equal(fixture_verify(fixture.log, 0), 7);
        assert_non_null(simulated_storage_contents(fixture.disk, path, &size));
        assert_int_equal(size, sealed);
        fixture_done(&fixture);
    }
}
