/* SPDX-License-Identifier: Apache-2.0 */
/* Producer state across closing, crashing and rolling. */
#include "log/cleaning_fixture.h"
#include "log/file_name.h"

#include "base/memory.h"
#include "tests/test.h"

static void last_sequence_take(void *context, const struct log_producer *producer)
{
    ((int32_t *)context)[producer->producer_id] = producer->last_sequence;
}

static void filled(struct fixture *fixture)
{
    fixture_init(fixture, 101);
    fixture->config.segment_bytes = 1200;
    fixture_open(fixture, false, -1);
    for (int i = 0; i < 60; i++)
        (void)fixture_append_producer(fixture->log, i % 3, 0, i / 3 * 2, 2);
}

static void state_check(struct log *log)
{
    int32_t last[3] = {-1, -1, -1};
    log_producer_each(log, last_sequence_take, last);
    for (int i = 0; i < 3; i++)
        assert_int_equal(last[i], 39);
}

/* A client that was not answered before the stop sends up to five batches again: each is known,
 * with its offset, though a snapshot names the last one alone. */
TEST(unanswered_batches_are_known_after_a_stop)
{
    for (int clean = 0; clean < 2; clean++) {
        struct fixture fixture;
        filled(&fixture);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        fixture_close(&fixture, clean == 1);
        fixture_open(&fixture, clean == 1, 120);
        for (int32_t back = 0; back < 5; back++) {
            struct batch_header header = {.producer_id = 2,
                                          .producer_epoch = 0,
                                          .base_sequence = 38 - 2 * back,
                                          .record_count = 2,
                                          .last_offset_delta = 1};
            struct log_duplicate duplicate;
            enum error error;
            assert_int_equal(log_producer_check(fixture.log, &header, &duplicate, &error),
                             LOG_PRODUCER_DUPLICATE);
            assert_int_equal(duplicate.base_offset, 118 - 6 * back);
        }
        fixture_done(&fixture);
    }
}

/* The state is the same after a clean stop, a kill, and with every snapshot lost. */
TEST(the_state_survives)
{
    for (int how = 0; how < 3; how++) {
        struct fixture fixture;
        filled(&fixture);
        state_check(fixture.log);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        fixture_close(&fixture, how != 1);
        if (how == 2) {
            for (int64_t offset = 0; offset <= 120; offset++) {
                struct file_place place = {fixture.storage, FIXTURE_DIRECTORY, offset};
                assert_int_equal(file_remove(&place, ".snapshot"), ERROR_NONE);
            }
        }
        fixture_open(&fixture, how != 1, 120);
        state_check(fixture.log);
        struct batch_header header = {.producer_id = 1,
                                      .producer_epoch = 0,
                                      .base_sequence = 38,
                                      .record_count = 2,
                                      .last_offset_delta = 1};
        struct log_duplicate duplicate;
        enum error error;
        assert_int_equal(log_producer_check(fixture.log, &header, &duplicate, &error),
                         LOG_PRODUCER_DUPLICATE);
        assert_int_equal(duplicate.base_offset, 116);
        fixture_done(&fixture);
    }
}

/* Snapshots: one a segment and the newest, no more. */
TEST(old_snapshots_go)
{
    struct fixture fixture;
    filled(&fixture);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        int64_t end = log_end_offset(fixture.log);
        fixture_close(&fixture, true);
        fixture_open(&fixture, true, end);
        for (int j = 0; j < 10; j++)
            (void)fixture_append_producer(fixture.log, 50 + i, 0, 2 * j, 2);
    }
    uint32_t snapshots = 0;
    for (int64_t offset = 0; offset <= log_end_offset(fixture.log); offset++) {
        struct file_place place = {fixture.storage, FIXTURE_DIRECTORY, offset};
        char path[FILE_PATH_BYTES];
        file_path(&place, ".snapshot", path);
        uint64_t size;
        snapshots += simulated_storage_contents(fixture.disk, path, &size) != NULL;
    }
    assert_in_range(snapshots, 2, log_segment_count(fixture.log) + 1);
    fixture_done(&fixture);
}

/* Producers not heard of for long are forgotten. */
TEST(silent_producers_are_forgotten)
{
    struct fixture fixture;
    filled(&fixture);
    log_producer_expire(fixture.log, fixture_timestamp(120));
    log_producer_expire(fixture.log, fixture_timestamp(120) + 86400000);
    int32_t last[3] = {-1, -1, -1};
    log_producer_each(fixture.log, last_sequence_take, last);
    assert_int_equal(last[0], -1);
    fixture_done(&fixture);
}

/* A power cut can tear the newer snapshot, and bring back the older one. */
TEST(a_snapshot_from_before_the_first_segment_is_not_used)
{
    struct fixture fixture;
    struct log_producer producer;
    uint32_t deleted;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    keyed_append_transactional(fixture.log, 7, 0, 1);
    assert_int_equal(log_roll(fixture.log), ERROR_NONE);
    keyed_append_marker(fixture.log, &(struct transaction_marker){7, 0, 1, true, 1000});
    assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
    const char *older = FIXTURE_DIRECTORY "/00000000000000000001.snapshot";
    assert_int_equal(storage_rename(fixture.storage, older, "kept"), ERROR_NONE);
    assert_int_equal(log_start_advance(fixture.log, 2), ERROR_NONE);
    assert_int_equal(log_retention(fixture.log, 0, &deleted), ERROR_NONE);
    fixture_close(&fixture, false);
    assert_int_equal(storage_rename(fixture.storage, "kept", older), ERROR_NONE);
    simulated_storage_rot(fixture.disk, FIXTURE_DIRECTORY "/00000000000000000002.snapshot", 9, 1);
    fixture_open(&fixture, false, 2);
    assert_false(log_oldest_transaction(fixture.log, &producer));
    fixture_done(&fixture);
}
