/* SPDX-License-Identifier: Apache-2.0 */
/* The queue before a log: what is checked against it, and what comes between queueing and joining.
 * The first append of each test is being written while the others wait. */
#include "partition_fixture.h"

#include "base/account.h"
#include "partition/replica.h"
#include "tests/test.h"

enum { IN_FLIGHT = 5, RETENTION_MS = 300000 };

static void expect(struct fixture_append *append, enum error error, int64_t base_offset)
{
    assert_int_equal(append->done, 1);
    assert_int_equal(append->append.error, error);
    assert_int_equal(append->append.base_offset, base_offset);
    fixture_append_done(append);
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* A client sends five batches without waiting for an answer: each is checked against those before
 * it, though none is in the log, and those that wait go with one write. */
TEST(five_batches_in_flight_are_in_order)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    uint64_t writes = simulated_storage_counters(f->disk).writes;
    struct fixture_append appends[IN_FLIGHT];
    for (int i = 0; i < IN_FLIGHT; i++)
        fixture_produce_start(partition, &appends[i], 7, 2 * i, 2);
    assert_int_equal(fixture_end(partition), 1);

    fixture_run(f);

    /* The third write notes the segment's first sync in the list of segments. */
    assert_int_equal(simulated_storage_counters(f->disk).writes, writes + 3);
    for (int i = 0; i < IN_FLIGHT; i++)
        expect(&appends[i], ERROR_NONE, 1 + 2 * i);
    assert_int_equal(fixture_end(partition), 1 + 2 * IN_FLIGHT);
}

TEST(batches_that_wait_share_one_sync)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    uint64_t syncs = simulated_storage_counters(f->disk).syncs;
    struct fixture_append appends[IN_FLIGHT];
    for (int i = 0; i < IN_FLIGHT; i++)
        fixture_produce_start(partition, &appends[i], 7, i, 1);

    while (appends[0].done == 0)
        assert_true(simulated_executor_step(f->events));
    fixture_run_tasks(f);

    assert_int_equal(simulated_storage_counters(f->disk).syncs, syncs + 1);
    for (int i = 0; i < IN_FLIGHT; i++)
        expect(&appends[i], ERROR_NONE, 1 + i);
}

TEST(a_queue_that_is_never_empty_is_synced)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    struct fixture_append appends[IN_FLIGHT];
    int count = 0;

    while (!partition->syncing) {
        for (; list_empty(&partition->queue.waiting); count++) {
            assert_true(count < IN_FLIGHT);
            fixture_produce_start(partition, &appends[count], 7, count, 1);
        }
        assert_true(simulated_executor_step(f->events));
    }

    fixture_run(f);
    for (int i = 0; i < count; i++)
        expect(&appends[i], ERROR_NONE, 1 + i);
}

/* A client that lost its connection sends again what is still in the queue. */
TEST(a_repetition_waits_for_the_queued_batch)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    struct fixture_append appends[2 * IN_FLIGHT];
    for (int i = 0; i < 2 * IN_FLIGHT; i++)
        fixture_produce_start(partition, &appends[i], 7, i % IN_FLIGHT, 1);
    struct fixture_append beyond;
    fixture_produce_start(partition, &beyond, 7, IN_FLIGHT + 1, 1);

    fixture_run(f);

    for (int i = 0; i < 2 * IN_FLIGHT; i++)
        expect(&appends[i], ERROR_NONE, i % IN_FLIGHT);
    expect(&beyond, ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, -1);
    assert_int_equal(fixture_end(partition), IN_FLIGHT);
}

/* What waits behind a write that fails would leave a gap: it is refused too, and may come again. */
TEST(a_failed_write_refuses_the_queue)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    for (long failing = 0; failing < 2; failing++) {
        int64_t end = fixture_end(partition);
        struct simulated_fault fault = {.operations = SIMULATED_WRITE,
                                        .path_part = ".log",
                                        .countdown = failing,
                                        .error = ERROR_DISK_FULL};
        simulated_storage_fail(f->disk, &fault);
        struct fixture_append appends[3];
        for (int i = 0; i < 3; i++)
            fixture_produce_start(partition, &appends[i], 7 + failing, i, 1);
        fixture_run(f);
        simulated_storage_fail_end(f->disk);
        for (int i = 0; i < 3; i++) {
            if (i < failing)
                expect(&appends[i], ERROR_NONE, end + i);
            else
                expect(&appends[i], ERROR_DISK_FULL, -1);
        }
        assert_int_equal(fixture_end(partition), end + failing);
        fixture_produce_start(partition, &appends[0], 7 + failing, (int32_t)failing, 1);
        fixture_run(f);
        expect(&appends[0], ERROR_NONE, end + failing);
    }
}

/* Old segments go in between: what was refused is no repetition then, either. */
TEST(a_refused_batch_comes_again_while_old_segments_go)
{
    struct partition_fixture *f = *state;
    f->config.log.segment_bytes = 400;
    f->config.log.retention_bytes = 1000;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < 60; i++)
        (void)fixture_append_one(f, partition);
    int64_t end = fixture_end(partition);
    struct simulated_fault fault = {
        .operations = SIMULATED_WRITE, .path_part = ".log", .error = ERROR_DISK_FULL};
    struct fixture_append refused, again;
    simulated_executor_run_for(f->events, RETENTION_MS - 4000);
    simulated_executor_work_takes(f->events, 5000);
    simulated_storage_fail(f->disk, &fault);
    fixture_produce_start(partition, &refused, 7, 0, 1);
    while (refused.done == 0)
        assert_true(simulated_executor_step(f->events));
    simulated_storage_fail_end(f->disk);
    assert_true(queue_is_busy(partition));
    fixture_produce_start(partition, &again, 7, 0, 1);
    fixture_run(f);
    expect(&refused, ERROR_DISK_FULL, -1);
    expect(&again, ERROR_NONE, end);
}

/* Another batch is being written and one waits when a sync fails: both are refused, and a client
 * that sends the second again at once hears the same. */
TEST(a_failed_sync_refuses_the_queue)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    struct simulated_fault fault = {.operations = SIMULATED_SYNC, .error = ERROR_STORAGE};
    simulated_storage_fail(f->disk, &fault);
    struct fixture_append synced, written, waits, again;
    fixture_produce_start(partition, &synced, 7, 0, 1);
    while (!partition->syncing)
        assert_true(simulated_executor_step(f->events));
    simulated_executor_work_takes(f->events, 5000); /* From now on: the sync is faster. */
    fixture_produce_start(partition, &written, 7, 1, 1);
    fixture_produce_start(partition, &waits, 7, 2, 1);
    while (waits.done == 0)
        assert_true(simulated_executor_step(f->events));
    assert_int_equal(written.done, 0); /* The write is under way still. */
    fixture_produce_start(partition, &again, 7, 2, 1);

    fixture_run(f);

    expect(&synced, ERROR_STORAGE, -1);
    expect(&written, ERROR_STORAGE, -1);
    expect(&waits, ERROR_STORAGE, -1);
    assert_int_equal(again.append.error, ERROR_STORAGE);
    fixture_append_done(&again);
}

/* Who is interrupted, or out of time, is let go at once. The queue holds the bytes. */
TEST(bytes_outlive_the_append_that_gives_up)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    simulated_executor_work_takes(f->events, 5000);
    struct fixture_append cancelled, late;
    fixture_append_queue(partition, &cancelled, 1, 1, FIXTURE_WAIT_MS);
    fixture_append_queue(partition, &late, 1, 1, 1);

    partition_append_cancel(&cancelled.append);
    simulated_executor_run_for(f->events, 2);
    expect(&cancelled, ERROR_INTERRUPTED, -1);
    expect(&late, ERROR_REQUEST_TIMED_OUT, -1);

    fixture_run(f);
    assert_int_equal(fixture_end(partition), 3);
    assert_int_equal(fixture_high_watermark(partition), 3);
}

static void change_role(struct partition_fixture *f, int32_t leader, int32_t leader_epoch)
{
    struct uuid id = fixture_id(1);
    struct partition_assignment assignment = partition_assigned_alone(leader, leader_epoch);
    assert_int_equal(
        partition_table_assign(f->table, "orders", &id, 0, &f->config, &assignment, NULL, NULL),
        ERROR_NONE);
}

/* A new epoch begins at the end of the log: nothing of an older one comes behind it. */
TEST(a_write_of_an_older_epoch_does_not_count)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    for (int32_t epoch = 1; epoch < 6; epoch += 2) {
        int64_t end = fixture_end(partition);
        struct fixture_append written, waits, later;
        fixture_append_queue(partition, &written, 3, -1, FIXTURE_WAIT_MS);
        fixture_append_queue(partition, &waits, 3, -1, FIXTURE_WAIT_MS);
        if (epoch == 3) /* Between the write and its end. */
            (void)simulated_executor_step(f->events);
        if (epoch > 1)
            change_role(f, 9, epoch);
        change_role(f, 0, epoch + 1);
        assert_int_equal(partition_epoch_start(partition), end);
        fixture_append_queue(partition, &later, 1, -1, FIXTURE_WAIT_MS);

        fixture_run(f);

        expect(&written, ERROR_NOT_LEADER_OR_FOLLOWER, -1);
        expect(&waits, ERROR_NOT_LEADER_OR_FOLLOWER, -1);
        expect(&later, ERROR_NONE, end);
        assert_int_equal(fixture_end(partition), end + 1);
    }
    fixture_close(f, false);
    fixture_open(f);
    partition = fixture_assign(f, "orders", 1, 0);
    assert_int_equal(fixture_end(partition), 4);
}

/* A clean stop keeps what was being written, and refuses what waited. */
TEST(a_stop_ends_the_write_under_way)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    struct fixture_append written, waits;
    fixture_append_queue(partition, &written, 1, 0, FIXTURE_WAIT_MS);
    fixture_append_queue(partition, &waits, 1, 0, FIXTURE_WAIT_MS);

    fixture_close(f, true);

    expect(&written, ERROR_NONE, 1);
    expect(&waits, ERROR_CLOSING, -1);
    fixture_open(f);
    assert_true(log_directory_was_clean(f->directory));
    assert_int_equal(fixture_end(fixture_assign(f, "orders", 1, 0)), 2);
}

/* The files of a deleted partition are still written by name: one of the same name waits. */
TEST(a_deleted_partition_ends_before_its_successor_begins)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    struct fixture_append written, early;
    fixture_append_queue(partition, &written, 1, 1, FIXTURE_WAIT_MS);
    partition_table_remove(f->table, "orders", 0);
    partition = fixture_assign(f, "orders", 2, 0);
    fixture_append_queue(partition, &early, 1, 1, FIXTURE_WAIT_MS);

    fixture_run(f);

    expect(&written, ERROR_UNKNOWN_TOPIC_OR_PARTITION, -1);
    expect(&early, ERROR_NONE, 0);
    assert_int_equal(fixture_append_one(f, partition), 1);
}

/* A disk that does not keep up fills no memory: who comes then is told to come again. */
TEST(the_queue_is_bounded)
{
    enum { BATCH_BYTES = 1 << 20, APPENDS = 70 };
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    static struct fixture_append appends[APPENDS];
    int refused = 0;
    for (int i = 0; i < APPENDS; i++)
        fixture_append_large(partition, &appends[i], BATCH_BYTES);

    fixture_run(f);

    for (int i = 0; i < APPENDS; i++) {
        assert_int_equal(appends[i].done, 1);
        refused += appends[i].append.error == ERROR_REQUEST_TIMED_OUT;
        fixture_append_done(&appends[i]);
    }
    assert_in_range(refused, 6, 7);
    (void)fixture_append_one(f, partition);
}

static int64_t nothing_measured(void)
{
    return 0;
}

TEST(a_flooded_queue_follows_the_account_and_lets_small_writes_of_others_pass)
{
    enum { BATCH_BYTES = 1 << 20, APPENDS = 20 };
    struct partition_fixture *f = *state;
    struct partition *flooded = fixture_assign(f, "orders", 1, 0);
    struct partition *quiet = fixture_assign(f, "others", 2, 0);
    static struct fixture_append large[APPENDS], small[IN_FLIGHT];
    (void)fixture_append_one(f, flooded);
    (void)fixture_append_one(f, quiet);
    account_open(32 << 20, nothing_measured);
    for (int i = 0; i < APPENDS; i++)
        fixture_append_large(flooded, &large[i], BATCH_BYTES);
    assert_in_range(account_held(ACCOUNT_QUEUES), 4 << 20, 12 << 20);
    f->table->options.queued_bytes_max = f->table->queued_bytes;
    for (int i = 0; i < IN_FLIGHT; i++)
        fixture_produce_start(quiet, &small[i], 7, i, 1);
    account_open(0, NULL);

    fixture_run(f);

    for (int i = 0; i < IN_FLIGHT; i++)
        expect(&small[i], ERROR_NONE, 1 + i);
    assert_int_equal(large[0].append.error, ERROR_NONE);
    assert_int_equal(large[APPENDS - 1].append.error, ERROR_REQUEST_TIMED_OUT);
    for (int i = 0; i < APPENDS; i++)
        fixture_append_done(&large[i]);
    assert_int_equal(account_held(ACCOUNT_QUEUES), 0);
}

/* A disk that hangs gives no error: after replica.lag.time.max.ms another replica is to lead, and
 * when it answers again this one may. */
TEST(a_disk_that_hangs_costs_the_lead)
{
    struct partition_fixture *f = *state;
    struct partition_assignment assignment = fixture_assignment(0, 5, 10, "012");
    struct partition *partition = fixture_take(f, &assignment);
    f->quorum.may_yield = true;
    simulated_executor_work_takes(f->events, 1000000);
    struct fixture_append append;
    fixture_append_queue(partition, &append, 1, -1, 1000);
    simulated_executor_run_for(f->events, 29000);
    assert_false(f->quorum.yielding);

    simulated_executor_run_for(f->events, 20000);

    assert_true(f->quorum.yielding);
    assert_true(f->quorum.sound);
    expect(&append, ERROR_REQUEST_TIMED_OUT, -1);
    fixture_isr_ended(f, ERROR_NOT_LEADER_OR_FOLLOWER);
    f->quorum.may_yield = false;
    simulated_executor_work_takes(f->events, 2);
    fixture_run(f);
}
