/* SPDX-License-Identifier: Apache-2.0 */
/* Checkpoints, when their time comes; files when they are scarce. */
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

enum { CHECKPOINT_MS = 60000, RETENTION_MS = 300000 };

/* Appends `count` records without waiting for a commit. */
static void append_many(struct partition_fixture *f, struct partition *partition, int count)
{
    for (int i = 0; i < count; i++) {
        struct fixture_append append;
        fixture_append_start(f, partition, &append, 1, 1, FIXTURE_WAIT_MS);
        fixture_run_tasks(f);
        fixture_run(f);
        assert_int_equal(append.append.error, ERROR_NONE);
        fixture_append_done(&append);
    }
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* A node that is killed after a checkpoint has its offsets, also where nothing else syncs. */
TEST(a_checkpoint_keeps_offsets)
{
    struct partition_fixture *f = *state;
    f->config.durability = PARTITION_REPLICATED;
    append_many(f, fixture_assign(f, "orders", 1, 0), 3);
    assert_int_equal(log_directory_recovery_point(f->directory, "orders", 0), -1);
    /* The first one begins the sync, the second notes how far it came. */
    simulated_executor_run_for(f->events, 2 * CHECKPOINT_MS + 1000);
    assert_int_equal(log_directory_recovery_point(f->directory, "orders", 0), 3);
    assert_int_equal(log_directory_high_watermark(f->directory, "orders", 0), 3);
    struct log_directory *found;
    assert_int_equal(OUTSIDE(log_directory_open(simulated_storage_seam(f->disk), NULL, NULL,
                                                simulated_executor_seam(f->events), &found, NULL)),
                     ERROR_NONE);
    assert_int_equal(log_directory_recovery_point(found, "orders", 0), 3);
    assert_int_equal(log_directory_high_watermark(found, "orders", 0), 3);
    log_directory_close(found);
}

/* A checkpoint that cannot be written is written the next time. */
TEST(a_failed_checkpoint_is_tried_again)
{
    struct partition_fixture *f = *state;
    append_many(f, fixture_assign(f, "orders", 1, 0), 2);
    struct simulated_fault fault = {.operations = SIMULATED_RENAME,
                                    .path_part = "checkpoint",
                                    .error = ERROR_STORAGE,
                                    .persistent = true};
    simulated_storage_fail(f->disk, &fault);
    simulated_executor_run_for(f->events, CHECKPOINT_MS + 1000);
    uint64_t size;
    assert_null(simulated_storage_contents(f->disk, "recovery-point-offset-checkpoint", &size));
    simulated_storage_fail_end(f->disk);
    simulated_executor_run_for(f->events, CHECKPOINT_MS);
    assert_non_null(simulated_storage_contents(f->disk, "recovery-point-offset-checkpoint", &size));
}

/* After a stop nothing comes any more, however long one waits. */
TEST(upkeep_ends_with_the_table)
{
    struct partition_fixture *f = *state;
    append_many(f, fixture_assign(f, "orders", 1, 0), 2);
    simulated_storage_guard(f->disk, false);
    partition_table_stop(f->table);
    fixture_run(f);
    uint64_t calls = simulated_storage_counters(f->disk).calls;
    simulated_executor_run_for(f->events, 10 * RETENTION_MS);
    assert_int_equal(simulated_storage_counters(f->disk).calls, calls);
}

TEST(scarce_files_are_reported)
{
    struct partition_fixture *f = *state;
    struct storage *storage = simulated_storage_seam(f->disk);
    struct partition *first = fixture_assign(f, "orders", 1, 0);
    struct partition *second = fixture_assign(f, "orders", 1, 1);
    assert_int_equal(fixture_append_one(f, first), 0);
    assert_int_equal(fixture_append_one(f, second), 0);
    simulated_executor_run_for(f->events, 100);
    atomic_store(&storage->files_scarce, true);
    assert_int_equal(fixture_append_one(f, second), 1);
    assert_int_equal(fixture_append_one(f, first), 1);
    assert_string_equal(f->reported, "files_scarce orders-1;");
    simulated_executor_run_for(f->events, 130000);
    assert_non_null(strstr(f->reported, "files_scarce_over"));
}
