/* SPDX-License-Identifier: Apache-2.0 */
/* A recovery from the resume point reads little, and finds what a scan of the whole log finds. */
#include "log/cleaning_fixture.h"
#include "log/resume_point.h"

#include "base/memory.h"
#include "tests/test.h"

#define POINT FIXTURE_DIRECTORY "/" RESUME_POINT_FILE_NAME
#define SEGMENT FIXTURE_DIRECTORY "/00000000000000000000"

enum { PRODUCERS = 4, STEPS = 400, LARGE_BATCH = 1000 };

static void node_kill(struct fixture *fixture)
{
    log_discard(fixture->log);
    fixture->log = NULL;
    simulated_storage_kill(fixture->disk);
}

/* Opens the log without any checkpoint, and returns the bytes read. */
static uint64_t recover(struct fixture *fixture)
{
    uint64_t before = simulated_storage_counters(fixture->disk).bytes_read;
    fixture_open(fixture, false, -1);
    return simulated_storage_counters(fixture->disk).bytes_read - before;
}

static uint64_t size_of(struct fixture *fixture, const char *path)
{
    uint64_t size;
    return simulated_storage_contents(fixture->disk, path, &size) == NULL ? 0 : size;
}

static bool has_resumed(const struct fixture *fixture)
{
    return !log_active(fixture->log)->is_scanned;
}

static void point_store(struct fixture *fixture)
{
    log_resume_want(fixture->log);
    assert_true(log_needs_sync(fixture->log));
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
    assert_false(log_needs_sync(fixture->log));
}

static void batch_add(struct log *log, struct random *random)
{
    int64_t id = random_between(random, 0, PRODUCERS - 1), kind = random_between(random, 0, 5);
    int32_t sequence = (int32_t)log_end_offset(log);
    if (kind < 2)
        keyed_append_marker(log, &(struct transaction_marker){id, 0, 1, kind == 0, 1001});
    else if (kind < 4)
        keyed_append_transactional(log, id, sequence, 1);
    else
        (void)fixture_append_producer(log, PRODUCERS + id, 0, sequence, 3);
}

/* One segment with transactions, whose point lies 20 batches before its end. */
static void history_write(struct fixture *fixture, uint64_t seed)
{
    struct random random;
    random_seed(&random, seed);
    fixture_init(fixture, seed);
    fixture->config.segment_bytes = 1 << 20;
    fixture->config.segment_ms = -1;
    fixture->config.index_interval_bytes = 200;
    fixture_open(fixture, false, -1);
    for (int i = 0; i < STEPS + 20; i++) {
        if (i == STEPS)
            point_store(fixture);
        batch_add(fixture->log, &random);
    }
}

static uint32_t producer_digest(const struct producer *producer)
{
    uint32_t digest = sum_term(producer->id, producer->epoch, producer->last_timestamp) +
                      sum_term(producer->transaction_start_offset, producer->marker_end,
                               producer->coordinator_epoch) +
                      sum_term(producer->id, producer_last_offset(producer), 0);
    for (uint8_t i = 0; i < producer->batch_count; i++) {
        const struct producer_batch *batch = &producer->batches[i];
        digest += sum_term(sum_term(batch->last_offset, batch->timestamp, producer->id),
                           batch->last_sequence, batch->offset_delta);
    }
    return digest;
}

/* Sums all that the log tells its clients. It makes each offset visible in turn. */
static uint32_t answers_digest(struct log *log)
{
    uint32_t digest = log_active(log)->aborted.sum + log_active(log)->headers.value;
    assert_int_equal(log_damage(log).offset, -1);
    for (int64_t offset = 0; offset <= log_end_offset(log); offset += 7) {
        uint64_t text;
        struct log_found found = {0};
        log_visible_advance(log, offset);
        assert_int_equal(log_text_of_offset(log, offset, NULL, &text), ERROR_NONE);
        enum error error = log_find_timestamp(log, fixture_timestamp(offset / 2), NULL, &found);
        digest = sum_term(digest, text, log_stable_offset(log));
        digest = sum_term(digest, error, found.offset);
        digest = sum_term(digest, log_view_end(log, LOG_VIEW_COMMITTED), log_epoch_at(log, offset));
    }
    for (int64_t id = 0; id < PRODUCERS + PRODUCERS; id++)
        digest += producer_digest(producer_state_find(&log->producers, id));
    return digest;
}

static uint32_t digest_after_whole_scan(uint64_t seed)
{
    struct fixture fixture;
    history_write(&fixture, seed);
    node_kill(&fixture);
    assert_int_equal(storage_remove(fixture.storage, POINT), ERROR_NONE);
    (void)recover(&fixture);
    assert_false(has_resumed(&fixture));
    uint32_t digest = answers_digest(fixture.log);
    fixture_done(&fixture);
    return digest;
}

TEST(a_resumed_log_answers_as_a_scanned_one)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct fixture fixture;
        history_write(&fixture, seed);
        uint32_t digest = digest_after_whole_scan(seed);
        for (int kills = 0; kills < 2; kills++) {
            node_kill(&fixture);
            (void)recover(&fixture);
            assert_true(has_resumed(&fixture));
            assert_int_equal(answers_digest(fixture.log), digest);
        }
        fixture_done(&fixture);
    }
}

TEST(the_cost_follows_the_tail)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    while (log_size_bytes(fixture.log) < 18 << 20) {
        for (int i = 0; i < 10; i++)
            fixture_append(fixture.log, LARGE_BATCH, 0);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    }
    int64_t end = log_end_offset(fixture.log);
    node_kill(&fixture);
    assert_in_range(recover(&fixture), 1 << 20, 8 << 20);
    point_store(&fixture); /* As the next checkpoint does. */
    fixture_append(fixture.log, 1, 0);
    node_kill(&fixture);
    assert_in_range(recover(&fixture), 1, 100 << 10);
    /* A leader that has crashed often drops its last batches next. */
    uint64_t before = simulated_storage_counters(fixture.disk).bytes_read;
    assert_int_equal(log_truncate(fixture.log, end), ERROR_NONE);
    assert_in_range(simulated_storage_counters(fixture.disk).bytes_read - before, 1, 200 << 10);
    assert_int_equal(log_synced_offset(fixture.log), end);
    fixture_done(&fixture);
}

TEST(a_clean_stop_leaves_a_point)
{
    struct fixture fixture;
    fixture_init(&fixture, 1);
    fixture_open(&fixture, false, -1);
    while (log_size_bytes(fixture.log) < 2 << 20)
        fixture_append(fixture.log, LARGE_BATCH, 0);
    int64_t end = log_end_offset(fixture.log);
    log_finish(fixture.log);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, true);
    fixture_open(&fixture, true, end);
    fixture_append(fixture.log, 1, 0);
    node_kill(&fixture);
    assert_in_range(recover(&fixture), 1, 100 << 10);
    assert_int_equal(fixture_verify(fixture.log, 0), end + 1);
    fixture_done(&fixture);
}

static void file_cut(struct fixture *fixture, const char *path, uint64_t size)
{
    struct storage_file *file;
    assert_int_equal(storage_open(fixture->storage, path, STORAGE_WRITE, &file), ERROR_NONE);
    assert_int_equal(storage_truncate(file, size), ERROR_NONE);
    storage_close(file);
}

TEST(no_fault_beside_the_segment_changes_an_answer)
{
    static const char *const paths[] = {POINT,
                                        SEGMENT ".index",
                                        SEGMENT ".timeindex",
                                        SEGMENT ".lineindex",
                                        SEGMENT ".txnindex",
                                        FIXTURE_DIRECTORY "/" EPOCH_FILE_NAME,
                                        FIXTURE_DIRECTORY "/" SEGMENT_LIST_FILE_NAME};
    struct random random;
    random_seed(&random, 1);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        for (unsigned fault = 0; fault < 12; fault++) {
            struct fixture fixture;
            history_write(&fixture, fault);
            uint32_t digest = digest_after_whole_scan(fault);
            node_kill(&fixture);
            uint64_t at = random_between(&random, 0, (int64_t)size_of(&fixture, paths[i]) - 1);
            if (fault == 0)
                assert_int_equal(storage_remove(fixture.storage, paths[i]), ERROR_NONE);
            else if (fault < 4)
                file_cut(&fixture, paths[i], fault == 1 ? 0 : at);
            else
                simulated_storage_rot(fixture.disk, paths[i], at, fault % 8);
            (void)recover(&fixture);
            assert_int_equal(answers_digest(fixture.log), digest);
            fixture_done(&fixture);
        }
    }
}

/* Plain batches of ten records, with a point at their end. */
static void plain_write(struct fixture *fixture)
{
    fixture_init(fixture, 1);
    fixture->config.segment_bytes = 1 << 20;
    fixture_open(fixture, false, -1);
    for (int i = 0; i < 100; i++)
        fixture_append(fixture->log, 10, 0);
    point_store(fixture);
}

/* Zeros would pass for a torn write, if the point did not prove that they were synced. */
TEST(skipped_damage_is_neither_served_nor_cut)
{
    static const uint8_t zeros[SIMULATED_SECTOR_BYTES];
    struct fixture fixture;
    struct storage_file *file;
    struct log_damage damage;
    enum error error;
    plain_write(&fixture);
    node_kill(&fixture);
    assert_int_equal(storage_open(fixture.storage, SEGMENT ".log", STORAGE_WRITE, &file),
                     ERROR_NONE);
    assert_int_equal(storage_write(file, 20 * sizeof zeros, zeros, sizeof zeros), ERROR_NONE);
    storage_close(file);
    (void)recover(&fixture);
    assert_true(has_resumed(&fixture));
    (void)fixture_read_from(fixture.log, 0, LOG_READ_END, &error);
    assert_int_equal(error, ERROR_CORRUPT_MESSAGE);
    assert_int_equal(log_verify(fixture.log, 0, 1 << 20, &damage), ERROR_NONE);
    assert_in_range(damage.offset, 10, 900);
    assert_int_equal(log_damage_remember(fixture.log, &damage), ERROR_NONE);
    node_kill(&fixture);
    (void)recover(&fixture);
    assert_int_equal(log_damage(fixture.log).offset, damage.offset);
    assert_int_equal(log_end_offset(fixture.log), 1000);
    fixture_done(&fixture);
}

TEST(a_point_of_other_records_is_not_believed)
{
    struct fixture fixture;
    char *old;
    size_t size;
    plain_write(&fixture);
    assert_int_equal(storage_read_whole(fixture.storage, POINT, 1 << 20, &old, &size), ERROR_NONE);
    assert_int_equal(log_truncate(fixture.log, 990), ERROR_NONE);
    assert_int_equal(size_of(&fixture, POINT), 0);
    for (int i = 0; i < 9; i++)
        fixture_append(fixture.log, 1, 0);
    node_kill(&fixture);
    assert_int_equal(storage_write_whole(fixture.storage, POINT, old, size), ERROR_NONE);
    memory_free(old);
    (void)recover(&fixture);
    assert_int_equal(size_of(&fixture, POINT), 0);
    assert_int_equal(log_damage(fixture.log).offset, -1);
    assert_int_equal(fixture_verify(fixture.log, 0), 999);
    fixture_done(&fixture);
}

TEST(the_point_outlives_deleted_records)
{
    struct fixture fixture;
    plain_write(&fixture);
    log_visible_advance(fixture.log, 1000);
    assert_int_equal(log_start_advance(fixture.log, 500), ERROR_NONE);
    fixture.leader_epoch = 1;
    fixture_append(fixture.log, 1, 1); /* The file of the epochs now begins at 500. */
    node_kill(&fixture);
    (void)recover(&fixture);
    assert_true(has_resumed(&fixture));
    assert_int_equal(fixture_verify(fixture.log, 500), 1001);
    fixture_done(&fixture);
}

TEST(only_a_successful_sync_writes_a_point)
{
    static const struct simulated_fault faults[] = {
        {SIMULATED_SYNC, ".log", 0, ERROR_STORAGE, true},
        {SIMULATED_SYNC, ".lineindex", 0, ERROR_STORAGE, true},
        {SIMULATED_OPEN, RESUME_POINT_FILE_NAME, 0, ERROR_DISK_FULL, true}};
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        struct fixture fixture;
        fixture_init(&fixture, 1);
        fixture.config.segment_bytes = 100 << 10;
        fixture.config.index_interval_bytes = 1;
        fixture_open(&fixture, false, -1);
        for (int j = 0; j < 100; j++)
            fixture_append(fixture.log, 10, 0);
        simulated_storage_fail(fixture.disk, &faults[i]);
        assert_int_equal(fixture_sync(fixture.log), i == 0 ? ERROR_STORAGE : ERROR_NONE);
        assert_true(simulated_storage_faults_met(fixture.disk) > 0);
        assert_int_equal(size_of(&fixture, POINT), 0);
        simulated_storage_fail_end(fixture.disk);
        assert_false(log_needs_sync(fixture.log));
        if (i > 0) /* The next checkpoint tries again. */
            point_store(&fixture);
        assert_int_equal(size_of(&fixture, POINT) > 0, i > 0);
        fixture_done(&fixture);
    }
}
