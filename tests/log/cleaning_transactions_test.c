/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a transaction stays as long as a record of it, and delete.retention.ms beyond: no
 * cleaning and no power cut leaves a transaction open or shows what was aborted. */
#include "log/cleaning_fixture.h"

#include "base/arena.h"
#include "log/file_name.h"
#include "tests/test.h"

enum { PRODUCER = 7, TRANSACTIONS = 40, DELETE_RETENTION_MS = 1000, CHANGES_MAX = 4000 };

static struct keyed_records written;
static struct keyed_records found;

static void end_transaction(struct log *log, int16_t epoch, bool commits)
{
    struct transaction_marker marker = {
        .producer_id = PRODUCER, .producer_epoch = epoch, .is_commit = commits, .timestamp = 1};
    keyed_append_marker(log, &marker);
}

/* Data at even offsets, markers at odd ones; every second transaction is aborted. */
static void transactions_append(struct log *log)
{
    for (int i = 0; i < TRANSACTIONS; i++) {
        keyed_append_transactional(log, PRODUCER, i, i % 3);
        end_transaction(log, 0, i % 2 == 0);
    }
}

/* Something to clean, and the cleaning. */
static void clean_at(struct log *log, int64_t now_ms, int64_t *cleaned)
{
    assert_int_equal(keyed_append(log, NULL, (int[]){5}, 1, CODEC_NONE), ERROR_NONE);
    assert_int_equal(keyed_settle(log), ERROR_NONE);
    assert_int_equal(keyed_clean(log, now_ms, KEYED_MAP_BYTES, cleaned), ERROR_NONE);
}

static int markers_count(struct log *log)
{
    int count = 0;
    struct log_slice slice;
    for (int64_t offset = log_start_offset(log);; log_slice_release(&slice)) {
        uint8_t bytes[4000];
        size_t size;
        struct batch_header header;
        assert_int_equal(log_read(log, offset, sizeof bytes, true, LOG_READ_END, NULL, &slice),
                         ERROR_NONE);
        if (slice.size == 0)
            return count;
        assert_int_equal(storage_read(slice.file, slice.position, bytes, slice.size, &size),
                         ERROR_NONE);
        for (size_t at = 0; batch_header_read(bytes + at, size - at, &header) == ERROR_NONE;
             at += header.size) {
            count += batch_is_control(&header);
            offset = batch_last_offset(&header) + 1;
        }
    }
}

static uint32_t aborted_find(struct log *log, struct arena *arena, struct log_aborted **ret_aborted)
{
    uint32_t count;
    assert_int_equal(log_aborted_between(log, 0, log_end_offset(log), arena, ret_aborted, &count),
                     ERROR_NONE);
    return count;
}

static uint32_t aborted_count(struct log *log)
{
    struct arena arena;
    struct log_aborted *aborted;
    arena_init(&arena, 1 << 20);
    uint32_t count = aborted_find(log, &arena, &aborted);
    arena_done(&arena);
    return count;
}

static void reopen_by_scan(struct fixture *fixture)
{
    fixture_close(fixture, false);
    fixture_open(fixture, false, 0);
    log_visible_advance(fixture->log, log_end_offset(fixture->log));
}

/* What stays are the markers of the three newest committed records, and of the producer's last
 * batch, which is aborted and emptied. */
TEST(markers_go_when_their_records_went)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 1);
    int64_t cleaned = -1;
    transactions_append(fixture.log);
    clean_at(fixture.log, 5000, &cleaned);
    assert_int_equal(markers_count(fixture.log), TRANSACTIONS);
    assert_true(aborted_count(fixture.log) < TRANSACTIONS / 4); /* The last batch of each file. */
    clean_at(fixture.log, 5000 + DELETE_RETENTION_MS - 1, &cleaned);
    assert_int_equal(markers_count(fixture.log), TRANSACTIONS);
    clean_at(fixture.log, 5000 + DELETE_RETENTION_MS, &cleaned);
    assert_true(markers_count(fixture.log) < TRANSACTIONS / 4);
    for (int round = 2; round < 5; round++) /* The files are one now: those between go, too. */
        clean_at(fixture.log, 5000 * round, &cleaned);
    assert_int_equal(markers_count(fixture.log), 4);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(aborted_count(fixture.log), 1);
        assert_int_equal(log_stable_offset(fixture.log), log_end_offset(fixture.log));
        reopen_by_scan(&fixture);
    }
    fixture_done(&fixture);
}

TEST(a_marker_stays_with_the_last_record)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 2);
    int64_t cleaned = -1;
    keyed_append_transactional(fixture.log, PRODUCER, 0, 1);
    keyed_append_transactional(fixture.log, PRODUCER, 1, 2);
    end_transaction(fixture.log, 0, true);
    keyed_append_transactional(fixture.log, PRODUCER, 2, 1);
    end_transaction(fixture.log, 0, true);
    for (int round = 0; round < 3; round++)
        clean_at(fixture.log, 5000 * (round + 1), &cleaned);
    keyed_read(fixture.log, &found);
    assert_false(found.each[0].is_there);
    assert_true(found.each[1].is_there);
    assert_int_equal(markers_count(fixture.log), 2);
    keyed_append_transactional(fixture.log, PRODUCER, 3, 2);
    end_transaction(fixture.log, 0, true);
    for (int round = 3; round < 6; round++)
        clean_at(fixture.log, 5000 * (round + 1), &cleaned);
    keyed_read(fixture.log, &found);
    assert_false(found.each[1].is_there);
    assert_int_equal(markers_count(fixture.log), 2);
    fixture_done(&fixture);
}

/* A coordinator that raises the epoch with the marker fences whoever had the old one. */
TEST(the_marker_that_began_an_epoch_stays)
{
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 3);
    int64_t cleaned = -1;
    keyed_append_transactional(fixture.log, PRODUCER, 0, 1);
    end_transaction(fixture.log, 1, false);
    for (int round = 0; round < 3; round++)
        clean_at(fixture.log, 5000 * (round + 1), &cleaned);
    assert_int_equal(markers_count(fixture.log), 1);
    fixture_close(&fixture, false);
    struct file_place snapshot = {fixture.storage, FIXTURE_DIRECTORY, cleaned};
    assert_int_equal(file_remove(&snapshot, ".snapshot"), ERROR_NONE);
    fixture_open(&fixture, false, 0);
    struct batch_header late = {
        .producer_id = PRODUCER, .base_sequence = 1, .record_count = 1, .attributes = 1 << 4};
    struct log_duplicate duplicate;
    enum error error;
    assert_int_equal(log_producer_check(fixture.log, &late, &duplicate, &error),
                     LOG_PRODUCER_REFUSE);
    assert_int_equal(error, ERROR_INVALID_PRODUCER_EPOCH);
    fixture_done(&fixture);
}

/* Every record of an aborted transaction is known as one, and no other is. */
static void check_after_cut(struct log *log)
{
    struct arena arena;
    struct log_aborted *aborted;
    arena_init(&arena, 1 << 20);
    uint32_t count = aborted_find(log, &arena, &aborted);
    keyed_read(log, &found);
    for (int64_t offset = 0; offset < 2 * TRANSACTIONS; offset += 2) {
        bool is_listed = false;
        for (uint32_t i = 0; i < count; i++)
            is_listed =
                is_listed || (aborted[i].first_offset <= offset && offset < aborted[i].last_offset);
        if (found.each[offset].is_there)
            assert_int_equal(is_listed, offset / 2 % 2 == 1);
    }
    for (int64_t offset = 2 * TRANSACTIONS - 4; offset > 2 * TRANSACTIONS - 16; offset -= 4)
        assert_true(found.each[offset].is_there);
    assert_int_equal(log_stable_offset(log), log_end_offset(log));
    arena_done(&arena);
}

/* The disk stops after each change that the cleanings make, one after the other. */
TEST(a_power_cut_leaves_no_transaction_open)
{
    bool is_through = false;
    for (long changes = 0; !is_through; changes++) {
        assert_true(changes < CHANGES_MAX);
        struct fixture fixture;
        struct random random;
        keyed_init(&fixture, &written, &random, (uint64_t)changes);
        transactions_append(fixture.log);
        assert_int_equal(keyed_append(fixture.log, NULL, (int[]){5}, 1, CODEC_NONE), ERROR_NONE);
        assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
        int64_t recovery_point = log_recovery_point(fixture.log);
        struct simulated_fault fault = {.operations = SIMULATED_CHANGE,
                                        .countdown = changes,
                                        .error = ERROR_STORAGE,
                                        .persistent = true};
        simulated_storage_fail(fixture.disk, &fault);
        is_through = true;
        for (int round = 0; round < 3 && is_through; round++) {
            int64_t cleaned = -1; /* Everything again, as after a lost checkpoint. */
            is_through = keyed_clean(fixture.log, 5000 * (round + 1), KEYED_MAP_BYTES, &cleaned) ==
                         ERROR_NONE;
        }
        simulated_storage_power_off(fixture.disk);
        log_discard(fixture.log);
        simulated_storage_crash(fixture.disk, &random);
        fixture_open(&fixture, false, changes % 2 == 0 ? 0 : recovery_point);
        log_visible_advance(fixture.log, log_end_offset(fixture.log));
        check_after_cut(fixture.log);
        fixture_done(&fixture);
    }
}
