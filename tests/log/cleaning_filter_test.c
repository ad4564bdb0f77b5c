/* SPDX-License-Identifier: Apache-2.0 */
/* What stays though a newer record is there, and for how long. */
#include "log/cleaning_fixture.h"
#include "log/file_name.h"
#include "tests/test.h"

static struct keyed_records written;
static struct keyed_records found;

enum { DELETE_RETENTION_MS = 1000 };

/* KIP-534: its batch is told when it may go the first time it is all that is left of its key. */
TEST(tombstones_stay_for_delete_retention_ms)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 2);
    int64_t cleaned = -1;
    const int keys[] = {1, -2, 2}; /* Key 1 is written and deleted. */
    for (int round = 0; round < 4; round++) {
        static const int64_t times_ms[] = {5000, 5000 + DELETE_RETENTION_MS - 1,
                                           5000 + DELETE_RETENTION_MS, 99999};
        assert_int_equal(keyed_append(fixture.log, round == 0 ? &written : NULL,
                                      keys + (round > 0) * 2, round == 0 ? 3 : 1, CODEC_LZ4),
                         ERROR_NONE);
        assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
        assert_int_equal(keyed_clean(fixture.log, times_ms[round], KEYED_MAP_BYTES, &cleaned),
                         ERROR_NONE);
        keyed_read(fixture.log, &found);
        assert_false(found.each[0].is_there);
        assert_int_equal(found.each[1].is_there, round < 2);
    }
    fixture_done(&fixture);
}

/* The last batch of a producer that is still known tells its sequence, emptied or not. */
TEST(producers_go_on_after_their_records_went)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 5);
    for (int i = 0; i < 10; i++) /* Keys k0 to k4, every time. */
        (void)fixture_append_producer(fixture.log, 77, 3, i * 5, 5);
    (void)fixture_append_producer(fixture.log, PRODUCER_ID_NONE, -1, -1, 5);
    assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
    int64_t cleaned = -1;
    int64_t before = log_size_bytes(fixture.log);
    assert_int_equal(keyed_clean(fixture.log, 1, KEYED_MAP_BYTES, &cleaned), ERROR_NONE);
    assert_true(log_size_bytes(fixture.log) < before / 4);
    fixture_close(&fixture, false);
    struct file_place snapshot = {fixture.storage, FIXTURE_DIRECTORY, cleaned};
    assert_int_equal(file_remove(&snapshot, ".snapshot"), ERROR_NONE);
    fixture_open(&fixture, false, 0);
    struct batch_header next = {.producer_id = 77,
                                .producer_epoch = 3,
                                .base_sequence = 50,
                                .last_offset_delta = 4,
                                .record_count = 5};
    struct log_duplicate duplicate;
    enum error error;
    assert_int_equal(log_producer_check(fixture.log, &next, &duplicate, &error),
                     LOG_PRODUCER_APPEND);
    next.base_sequence = 45;
    assert_int_equal(log_producer_check(fixture.log, &next, &duplicate, &error),
                     LOG_PRODUCER_DUPLICATE);
    next.base_sequence = 55;
    assert_int_equal(log_producer_check(fixture.log, &next, &duplicate, &error),
                     LOG_PRODUCER_REFUSE);
    fixture_done(&fixture);
}
