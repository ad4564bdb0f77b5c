/* SPDX-License-Identifier: Apache-2.0 */
/* When a node writes resume points, and what has to wait for that. */
#include "journal_load.h"
#include "tests/test.h"

#include <stdio.h>

/* With the fixture's segments of 1 MiB, a checkpoint writes a point after the small record. Any
 * sync in place writes one after the large record. */
enum { SMALL_BYTES = 20 << 10, LARGE_BYTES = 300 << 10, CHECKPOINT_MS = 60000 };

static bool writes_point(void *context)
{
    const struct partition *partition = context;
    return partition->syncing && partition->sync->resume != NULL;
}

static bool has_point(struct partition_fixture *f, int index)
{
    char path[64];
    (void)snprintf(path, sizeof path, "orders-%d/topicfs.resume", index);
    return load_has_file(f, path);
}

static bool never(void *context)
{
    (void)context;
    return false;
}

FIXTURE(load_setup, partition_fixture_teardown);

TEST(a_checkpoint_gives_idle_logs_their_points)
{
    struct partition_fixture *f = *state;
    simulated_storage_syncs_all(f->disk, true);
    for (int i = 0; i < LOAD_PARTITIONS_MAX; i++) {
        struct fixture_append append;
        fixture_append_large(load_partition(f, i), &append, i == 0 ? 100 : SMALL_BYTES);
        fixture_run(f);
        fixture_append_done(&append);
        assert_false(has_point(f, i));
    }
    uint64_t whole_syncs = simulated_storage_counters(f->disk).whole_syncs;
    assert_false(simulated_executor_run_until(f->events, never, NULL, 2 * (int64_t)CHECKPOINT_MS));
    assert_true(simulated_storage_counters(f->disk).whole_syncs > whole_syncs);
    for (int i = 0; i < LOAD_PARTITIONS_MAX; i++)
        assert_int_equal(has_point(f, i), i > 0);
}

TEST(a_directory_keeps_its_name_while_its_point_is_written)
{
    struct partition_fixture *f = *state;
    struct fixture_append append;
    struct partition *partition = partition_ref(load_partition(f, 0));
    fixture_append_large(partition, &append, LARGE_BYTES);
    assert_true(simulated_executor_run_until(f->events, writes_point, partition, FIXTURE_WAIT_MS));
    assert_false(partition->journal.writes_ticket);
    partition_table_remove(f->table, "orders", 0);
    assert_true(partition->removal.is_held);
    partition_unref(partition);
    fixture_run(f);
    fixture_append_done(&append);
    assert_false(has_point(f, 0));
}

static enum error cut_run(struct log_loan *loan, struct log *log)
{
    (void)loan;
    return log_truncate(log, 0);
}

static void cut_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    (void)loan;
    (void)partition;
    assert_int_equal(error, ERROR_NONE);
}

TEST(a_cut_waits_for_the_point_and_removes_it)
{
    static const struct log_loan_kind cut = {.run = cut_run, .done = cut_done, .cuts = true};
    struct partition_fixture *f = *state;
    struct fixture_append append;
    struct log_loan loan;
    struct partition *partition = load_partition(f, 0);
    fixture_append_large(partition, &append, LARGE_BYTES);
    assert_true(simulated_executor_run_until(f->events, writes_point, partition, FIXTURE_WAIT_MS));
    loan_now(partition, &loan, &cut);
    assert_true(partition->lent.awaits_sync);
    fixture_run(f);
    fixture_append_done(&append);
    assert_int_equal(fixture_end(partition), 0);
    assert_false(has_point(f, 0));
}
