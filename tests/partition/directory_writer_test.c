/* SPDX-License-Identifier: Apache-2.0 */
/* Checkpoints and the directories of deleted partitions, in their order. */
#include "partition_fixture.h"

#include "partition/replica.h"
#include "tests/test.h"

static bool is_there(struct partition_fixture *f)
{
    uint64_t size;
    return simulated_storage_contents(f->disk, "orders-0/partition.metadata", &size) != NULL;
}

/* As a start would find it. */
static int64_t stored_point(struct partition_fixture *f)
{
    struct log_directory *found;
    assert_int_equal(OUTSIDE(log_directory_open(simulated_storage_seam(f->disk), NULL, NULL,
                                                simulated_executor_seam(f->events), &found, NULL)),
                     ERROR_NONE);
    int64_t point = log_directory_recovery_point(found, "orders", 0);
    log_directory_close(found);
    return point;
}

static struct partition *checkpointed(struct partition_fixture *f)
{
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    (void)fixture_append_one(f, partition);
    simulated_executor_run_for(f->events, 61000);
    assert_int_equal(stored_point(f), 1);
    return partition;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(offsets_never_outlive_their_directory)
{
    struct partition_fixture *f = *state;
    partition_remove(checkpointed(f));
    while (!partition_table_idle(f->table)) {
        assert_true(simulated_executor_step(f->events));
        assert_true(is_there(f) || stored_point(f) == -1);
    }
    assert_false(is_there(f));
}

TEST(a_deletion_goes_on_when_its_checkpoint_fails)
{
    struct partition_fixture *f = *state;
    struct partition *partition = checkpointed(f);
    simulated_storage_fail(f->disk, &(struct simulated_fault){.operations = SIMULATED_WRITE,
                                                              .error = ERROR_DISK_FULL});
    partition_remove(partition);
    fixture_run(f);
    assert_int_equal(simulated_storage_faults_met(f->disk), 1);
    assert_false(is_there(f));
    assert_int_equal(stored_point(f), -1);
}

static void stored(struct checkpoint_wait *wait, enum error error)
{
    assert_int_equal(error, ERROR_NONE);
    wait->done = NULL;
}

TEST(a_round_under_way_does_not_count_for_a_later_note)
{
    struct partition_fixture *f = *state;
    struct checkpoint_wait wait;
    assert_int_equal(log_directory_set(f->directory, "orders", 0, 9, -1, -1), ERROR_NONE);
    checkpoint_ask(f->table);
    fixture_run_tasks(f);
    assert_int_equal(log_directory_set(f->directory, "orders", 0, 7, -1, -1), ERROR_NONE);
    checkpoint_await(f->table, &wait, stored);
    while (wait.done != NULL)
        assert_true(simulated_executor_step(f->events));
    assert_int_equal(stored_point(f), 7);
}
