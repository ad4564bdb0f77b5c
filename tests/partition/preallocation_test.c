/* SPDX-License-Identifier: Apache-2.0 */
/* Which logs get blocks ahead, and when they give them back. */
#include "journal_load.h"
#include "tests/test.h"

enum { MIB = 1 << 20, GRANTS = 16, LOOK_MS = 5000, SYNCS = 10 };

static struct noted {
    struct storage_ops ops;
    int steps, returns;
    uint64_t bytes; /* The last step. */
    enum error error;
} noted;

static enum error preallocate_noting(struct storage_file *file, uint64_t bytes)
{
    (void)file;
    noted.returns += bytes == 0;
    if (bytes == 0)
        return ERROR_NONE;
    noted.steps++;
    noted.bytes = bytes;
    return noted.error;
}

static void append_mib(struct partition_fixture *f, int index)
{
    for (int i = 0; i < 2; i++) {
        struct fixture_append append;
        fixture_append_large(load_partition(f, index), &append, MIB / 2);
        simulated_executor_run_for(f->events, 30);
        assert_int_equal(append.append.error, ERROR_NONE);
        fixture_append_done(&append);
    }
}

static int noting_setup(void **state)
{
    (void)load_setup(state);
    struct partition_fixture *f = *state;
    struct storage *storage = simulated_storage_seam(f->disk);
    noted = (struct noted){.ops = *storage->ops};
    noted.ops.preallocate = preallocate_noting;
    storage->ops = &noted.ops;
    f->config.log.segment_bytes = 3 * (int64_t)MIB;
    simulated_storage_limit(f->disk, 1 << 30);
    return 0;
}

FIXTURE(noting_setup, partition_fixture_teardown);

static void sync_in_place(struct partition_fixture *f, int partitions)
{
    fixture_close(f, true);
    f->journal_bytes = 0;
    fixture_open(f);
    for (int i = 0; i < partitions; i++)
        append_mib(f, i);
    load_rounds(f, partitions, SYNCS);
}

TEST(a_journaled_log_gets_none)
{
    append_mib(*state, 0);
    load_rounds(*state, 1, 2 * SYNCS);
    assert_int_equal(noted.steps, 0);
}

TEST(grants_are_few_and_end_when_idle_or_deleted)
{
    struct partition_fixture *f = *state;
    sync_in_place(f, GRANTS + 2);
    assert_int_equal(noted.steps, GRANTS);
    assert_in_range(noted.bytes, MIB, 2 * MIB);
    for (int i = 0; i < 3; i++)
        partition_table_remove(f->table, "orders", i);
    simulated_executor_run_for(f->events, 2 * LOOK_MS + 100);
    assert_in_range(noted.returns, GRANTS - 3, GRANTS - 1);
    assert_int_equal(f->table->preallocation.count, 0);
}

TEST(a_roll_gives_them_back)
{
    struct partition_fixture *f = *state;
    sync_in_place(f, 1);
    append_mib(f, 0);
    append_mib(f, 0);
    assert_int_equal(log_segment_count(load_partition(f, 0)->log), 2);
    assert_int_equal(noted.returns, 1);
}

TEST(the_close_and_the_opening_give_them_back)
{
    sync_in_place(*state, 1);
    load_expect_durable(*state, 1, 2 + SYNCS);
    assert_int_equal(noted.returns, 2);
}

TEST(a_filling_disk_gets_them_back)
{
    struct partition_fixture *f = *state;
    sync_in_place(f, 1);
    simulated_storage_limit(f->disk, 50 << 20);
    simulated_executor_run_for(f->events, LOOK_MS + 100);
    assert_int_equal(noted.returns, 1);
    load_rounds(f, 1, 2 * SYNCS);
    assert_int_equal(noted.steps, 1);
}

TEST(a_refusal_costs_no_append)
{
    struct partition_fixture *f = *state;
    noted.error = ERROR_DISK_FULL;
    sync_in_place(f, 1);
    assert_int_equal(noted.steps, 1);
    noted.error = ERROR_NOT_PERMITTED;
    for (int i = 0; i < 3; i++) {
        simulated_executor_run_for(f->events, LOOK_MS);
        load_rounds(f, 1, SYNCS);
    }
    assert_int_equal(noted.steps, 2);
    assert_int_equal(storage_full_count(simulated_storage_seam(f->disk)), 0);
    assert_string_equal(f->reported, "");
}
