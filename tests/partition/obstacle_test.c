/* SPDX-License-Identifier: Apache-2.0 */
/* What keeps a leader from acknowledging writes is found, and is gone when writes go on. */
#include "partition/obstacle.h"

#include "partition_fixture.h"
#include "tests/test.h"

enum { PATIENCE_MS = 400 };

static enum write_obstacle obstacle(const struct partition_fixture *f)
{
    return partition_table_obstacle(f->table, PATIENCE_MS, false);
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(only_a_leader_has_an_obstacle)
{
    struct partition_fixture *f = *state;
    struct partition_assignment follows = fixture_assignment(1, 0, 0, "012");
    struct partition_assignment leads = fixture_assignment(0, 1, 1, "012");
    (void)fixture_take(f, &follows);
    partition_table_full(f->table, true);
    assert_int_equal(partition_table_obstacle(f->table, PATIENCE_MS, true), OBSTACLE_NONE);
    (void)fixture_take(f, &leads);
    assert_int_equal(obstacle(f), OBSTACLE_DISK_FULL);
    partition_table_full(f->table, false);
    assert_int_equal(partition_table_obstacle(f->table, PATIENCE_MS, true), OBSTACLE_NO_LEASE);
    assert_int_equal(obstacle(f), OBSTACLE_NONE);
}

TEST(records_that_wait_count_until_one_is_committed)
{
    struct partition_fixture *f = *state;
    struct partition_assignment leads = fixture_assignment(0, 0, 0, "01");
    struct partition *partition = fixture_take(f, &leads);
    struct fixture_append append;
    fixture_append_start(f, partition, &append, 2, -1, FIXTURE_WAIT_MS);
    assert_int_equal(obstacle(f), OBSTACLE_NONE);
    simulated_executor_run_for(f->events, PATIENCE_MS);
    assert_int_equal(obstacle(f), OBSTACLE_NOT_COMMITTED);
    fixture_progress(f, partition, 1, 2, 2);
    fixture_run_tasks(f);
    assert_int_equal(obstacle(f), OBSTACLE_NONE);
    fixture_append_done(&append);
}

static void append_while_the_disk_fails(struct partition_fixture *f, struct partition *partition,
                                        const struct simulated_fault *fault)
{
    struct fixture_append append;
    simulated_storage_fail(f->disk, fault);
    fixture_append_queue(partition, &append, 1, -1, FIXTURE_WAIT_MS);
    simulated_executor_run_for(f->events, 100);
    assert_int_equal(append.append.error, fault->error);
    fixture_append_done(&append);
    simulated_storage_fail_end(f->disk);
}

TEST(a_failed_write_counts_until_one_succeeds)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    struct simulated_fault fault = {.operations = SIMULATED_WRITE, .error = ERROR_STORAGE};
    append_while_the_disk_fails(f, partition, &fault);
    simulated_executor_run_for(f->events, 60000);
    assert_int_equal(obstacle(f), OBSTACLE_STORAGE);
    (void)fixture_append_one(f, partition);
    assert_int_equal(obstacle(f), OBSTACLE_NONE);

    fault.error = ERROR_DISK_FULL; /* Space may come back without a write. */
    append_while_the_disk_fails(f, partition, &fault);
    assert_int_equal(obstacle(f), OBSTACLE_DISK_FULL);
    simulated_executor_run_for(f->events, 60000);
    assert_int_equal(obstacle(f), OBSTACLE_NONE);

    fault = (struct simulated_fault){.operations = SIMULATED_SYNC, .error = ERROR_STORAGE};
    append_while_the_disk_fails(f, partition, &fault);
    assert_int_equal(obstacle(f), OBSTACLE_STORAGE);
}
