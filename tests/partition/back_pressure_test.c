/* SPDX-License-Identifier: Apache-2.0 */
/* A client's batches keep their order where those of a mount are refused. */
#include "partition/back_pressure.h"

#include "base/account.h"
#include "partition/replica.h"
#include "partition_fixture.h"
#include "tests/test.h"

enum { MIB = 1 << 20, APPENDS = 12, TIMEOUT_MS = 100, PAUSE_MS = 5000 };

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

static void expect(struct fixture_append *append, enum error error, int64_t base_offset)
{
    assert_int_equal(append->done, 1);
    assert_int_equal(append->append.error, error);
    assert_int_equal(append->append.base_offset, base_offset);
    fixture_append_done(append);
}

/* It has one record, and the next write takes PAUSE_MS. */
static struct partition *paused(struct partition_fixture *f)
{
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    f->table->options.queued_bytes_max = 4 * MIB;
    simulated_executor_work_takes(f->events, PAUSE_MS);
    return partition;
}

/* The sizes alternate, because a small batch finds room where a large one has found none. */
static void flood(struct partition *partition, struct fixture_append *appends)
{
    for (int i = 0; i < APPENDS; i++)
        fixture_append_patient(partition, &appends[i], i % 2 == 0 ? MIB : 10, (int8_t)(i % 3 - 1),
                               TIMEOUT_MS);
}

static void expect_in_order(struct partition_fixture *f, struct partition *partition,
                            struct fixture_append *appends)
{
    simulated_executor_work_takes(f->events, 2);
    simulated_executor_run_for(f->events, 3 * PAUSE_MS);
    for (int i = 0; i < APPENDS; i++)
        expect(&appends[i], ERROR_NONE, 1 + i);
    assert_int_equal(fixture_end(partition), 1 + APPENDS);
    assert_false(partition_is_congested(partition));
    assert_int_equal(f->table->queued_bytes, 0);
}

TEST(a_full_queue_refuses_no_batch_of_a_client)
{
    struct partition_fixture *f = *state;
    struct partition *partition = paused(f);
    struct fixture_append appends[APPENDS], of_mount;
    flood(partition, appends);
    assert_true(partition_is_congested(partition));
    assert_in_range(f->table->queued_bytes, 3 * MIB, 4 * MIB);
    fixture_append_large(partition, &of_mount, MIB);

    expect_in_order(f, partition, appends);
    expect(&of_mount, ERROR_REQUEST_TIMED_OUT, -1);
}

static int64_t nothing_measured(void)
{
    return 0;
}

TEST(neither_does_a_full_account)
{
    struct partition_fixture *f = *state;
    struct partition *partition = paused(f);
    struct fixture_append appends[APPENDS];
    f->table->options.queued_bytes_max = 0;
    account_open(12 * MIB, nothing_measured);
    flood(partition, appends);
    account_open(0, NULL);
    assert_true(partition_is_congested(partition));

    expect_in_order(f, partition, appends);
    assert_int_equal(account_held(ACCOUNT_QUEUES), 0);
}

TEST(the_surplus_takes_no_room_from_other_partitions)
{
    struct partition_fixture *f = *state;
    struct partition *quiet = fixture_assign(f, "others", 2, 0);
    (void)fixture_append_one(f, quiet);
    struct partition *partition = paused(f);
    struct fixture_append appends[APPENDS], small[2];
    f->table->options.queued_bytes_max = MIB;
    flood(partition, appends);
    for (int i = 0; i < 2; i++)
        fixture_append_large(quiet, &small[i], 1000);
    assert_false(partition_is_congested(quiet));

    expect_in_order(f, partition, appends);
    for (int i = 0; i < 2; i++)
        expect(&small[i], ERROR_NONE, 1 + i);
}

TEST(the_timeout_begins_when_the_batch_is_in_the_log)
{
    struct partition_fixture *f = *state;
    struct partition *partition = paused(f);
    struct fixture_append append;
    fixture_append_patient(partition, &append, 10, -1, TIMEOUT_MS);
    while (fixture_end(partition) == 1)
        assert_true(simulated_executor_step(f->events));

    simulated_executor_run_for(f->events, TIMEOUT_MS - 1);
    assert_int_equal(append.done, 0);
    simulated_executor_run_for(f->events, 1);
    expect(&append, ERROR_REQUEST_TIMED_OUT, -1);
    fixture_run(f);
}

static enum error untouched(struct log_loan *loan, struct log *log)
{
    (void)loan, (void)log;
    return ERROR_NONE;
}

static void returned(struct log_loan *loan, struct partition *partition, enum error error)
{
    (void)loan, (void)partition;
    assert_int_equal(error, ERROR_NONE);
}

TEST(held_batches_outlast_their_timeout_and_that_of_a_mount)
{
    static const struct log_loan_kind kind = {.run = untouched, .done = returned};
    struct partition_fixture *f = *state;
    struct partition *partition = paused(f);
    struct fixture_append appends[APPENDS], of_mount;
    struct log_loan loan;
    loan_now(partition, &loan, &kind);
    fixture_append_queue(partition, &of_mount, 1, 1, TIMEOUT_MS);
    flood(partition, appends);

    simulated_executor_run_for(f->events, PAUSE_MS / 2);
    expect(&of_mount, ERROR_REQUEST_TIMED_OUT, -1);
    assert_true(partition_is_congested(partition));
    assert_in_range(f->table->queued_bytes, 3 * MIB, 4 * MIB);
    expect_in_order(f, partition, appends);
}

static void epoch_begin(struct partition_fixture *f, int32_t leader)
{
    struct uuid id = fixture_id(1);
    struct partition_assignment assignment = partition_assigned_alone(leader, 1);
    assert_int_equal(
        partition_table_assign(f->table, "orders", &id, 0, &f->config, &assignment, NULL, NULL),
        ERROR_NONE);
}

TEST(a_leader_that_stays_takes_them_into_its_next_epoch)
{
    struct partition_fixture *f = *state;
    struct partition *partition = paused(f);
    struct fixture_append appends[APPENDS];
    flood(partition, appends);

    epoch_begin(f, 0);

    assert_int_equal(partition_epoch_start(partition), 1);
    expect_in_order(f, partition, appends);
}

TEST(a_leader_that_is_replaced_answers_while_its_disk_hangs)
{
    struct partition_fixture *f = *state;
    struct partition *partition = paused(f);
    struct fixture_append written, waits;
    fixture_append_patient(partition, &written, 10, -1, FIXTURE_WAIT_MS);
    fixture_append_patient(partition, &waits, 10, -1, FIXTURE_WAIT_MS);

    epoch_begin(f, 9);

    simulated_executor_run_for(f->events, PAUSE_MS / 2);
    expect(&written, ERROR_REQUEST_TIMED_OUT, -1);
    expect(&waits, ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    fixture_run(f);
    assert_int_equal(f->table->queued_bytes, 0);
}
