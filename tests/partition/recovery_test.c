/* SPDX-License-Identifier: Apache-2.0 */
/* Leftovers of a stop that was not clean. */
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* A deletion whose renamed directory was left behind ends at the next start. */
TEST(an_interrupted_removal_ends)
{
    struct partition_fixture *f = *state;
    (void)fixture_append_one(f, fixture_assign(f, "orders", 1, 0));
    fixture_close(f, false);
    struct storage *storage = simulated_storage_seam(f->disk);
    assert_int_equal(
        OUTSIDE(storage_rename(storage, "orders-0", "orders-0.abcdefghijklmnopqrstuv-delete")),
        ERROR_NONE);
    fixture_open(f);

    settled_recover(f->table);
    fixture_run(f);

    struct storage_file *file;
    assert_int_equal(
        OUTSIDE(storage_open(storage, "orders-0.abcdefghijklmnopqrstuv-delete/partition.metadata",
                             STORAGE_READ, &file)),
        ERROR_NOT_FOUND);
}

/* A directory of no known topic gives its name free and loses nothing. */
TEST(a_directory_of_no_topic_is_set_aside)
{
    struct partition_fixture *f = *state;
    (void)fixture_append_one(f, fixture_assign(f, "orders", 1, 0));
    fixture_close(f, false);
    fixture_open(f);

    settled_recover(f->table);

    assert_string_equal(f->reported, "stray_directory orders-0;");
    assert_int_equal(log_directory_recovery_point(f->directory, "orders", 0), -1);
    struct partition *partition = fixture_assign(f, "orders", 2, 0);
    assert_int_equal(fixture_append_one(f, partition), 0);
}

/* The same after a clean stop, so that topicfs set-aside lists it. */
TEST(a_clean_start_names_strays_and_ends_deletions)
{
    struct partition_fixture *f = *state;
    (void)fixture_append_one(f, fixture_assign(f, "orders", 1, 0));
    (void)fixture_append_one(f, fixture_assign(f, "gone", 2, 0));
    (void)fixture_append_one(f, fixture_assign(f, "kept", 3, 0));
    fixture_close(f, true);
    struct storage *storage = simulated_storage_seam(f->disk);
    assert_int_equal(
        OUTSIDE(storage_rename(storage, "gone-0", "gone-0.abcdefghijklmnopqrstuv-delete")),
        ERROR_NONE);
    fixture_open(f);
    (void)fixture_assign(f, "kept", 3, 0);

    partition_table_sort(f->table);
    fixture_run(f);

    assert_string_equal(f->reported, "stray_directory orders-0;");
    uint64_t size;
    assert_false(log_directory_is_present(f->directory, "orders", 0));
    assert_non_null(simulated_storage_contents(f->disk, "kept-0/00000000000000000000.log", &size));
    assert_int_equal(OUTSIDE(storage_rename(storage, "gone-0.abcdefghijklmnopqrstuv-delete", "x")),
                     ERROR_NOT_FOUND);
}

/* Acknowledged records are there after a power cut, and what was torn is not. */
TEST(a_power_cut_keeps_what_was_acknowledged)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < 3; i++)
        (void)fixture_append_one(f, partition);
    fixture_close(f, false);
    simulated_storage_crash_losing_all(f->disk);
    fixture_open(f);
    partition = fixture_assign(f, "orders", 1, 0);

    settled_recover(f->table);
    fixture_run(f);

    assert_int_equal(fixture_end(partition), 3);
    assert_int_equal(fixture_high_watermark(partition), 3);
    assert_int_equal(fixture_append_one(f, partition), 3);
}

/* The port opens when the recovery ends, so the first reader must find every record. */
TEST(acknowledged_records_are_visible_when_the_recovery_ends)
{
    enum { MANY = 100 };
    struct partition_fixture *f = *state;
    for (int32_t i = 0; i < MANY; i++)
        (void)fixture_append_one(f, fixture_assign(f, "orders", 1, i));
    fixture_close(f, false);
    fixture_open(f);
    struct partition *partitions[MANY];
    for (int32_t i = 0; i < MANY; i++)
        partitions[i] = fixture_assign(f, "orders", 1, i);

    settled_recover(f->table);

    for (int32_t i = 0; i < MANY; i++) {
        struct partition_position position;
        assert_int_equal(partition_position(partitions[i], &position), ERROR_NONE);
        assert_int_equal(position.high_watermark, 1);
    }
    fixture_run(f);
}

/* One partition that cannot be opened does not stop the others. */
TEST(one_bad_partition_does_not_stop_the_rest)
{
    struct partition_fixture *f = *state;
    (void)fixture_append_one(f, fixture_assign(f, "bad", 1, 0));
    (void)fixture_append_one(f, fixture_assign(f, "good", 2, 0));
    fixture_close(f, false);
    fixture_open(f);
    struct partition *bad = fixture_assign(f, "bad", 1, 0);
    struct partition *good = fixture_assign(f, "good", 2, 0);
    struct simulated_fault fault = {.operations = SIMULATED_READ,
                                    .path_part = "bad-0/",
                                    .error = ERROR_STORAGE,
                                    .persistent = true};
    simulated_storage_fail(f->disk, &fault);

    settled_recover(f->table);
    simulated_storage_fail_end(f->disk);
    fixture_run(f);

    assert_int_equal(partition_role(bad), PARTITION_OFFLINE);
    assert_int_equal(partition_check_leader(bad, -1), ERROR_STORAGE);
    assert_int_equal(fixture_append_one(f, good), 1);
}

/* Thousands of logs are not opened in one go; what holds nothing gets no log by it. */
TEST(many_logs_are_opened_in_turns)
{
    enum { MANY = 100 };
    struct partition_fixture *f = *state;
    for (int32_t i = 0; i < MANY; i++)
        (void)fixture_append_one(f, fixture_assign(f, "orders", 1, i));
    fixture_close(f, false);
    fixture_open(f);
    struct partition *partitions[MANY];
    for (int32_t i = 0; i < MANY; i++)
        partitions[i] = fixture_assign(f, "orders", 1, i);
    struct partition *empty = fixture_assign(f, "empty", 2, 0);

    assert_false(partition_table_recover(f->table));
    assert_false(partition_was_opened(partitions[MANY - 1]));
    assert_false(partition_table_recover_on(f->table));
    fixture_run(f);
    assert_true(partition_table_recover_on(f->table));
    for (int32_t i = 0; i < MANY; i++)
        assert_true(partition_was_opened(partitions[i]));
    assert_false(partition_has_log(empty));
    fixture_run(f);
}

static struct {
    struct partition_fixture *fixture;
    const struct storage_ops *ops;
    int listings;
} slow;

/* Opening a log lists its directory once. */
static enum error list_slowly(struct storage *storage, const char *path,
                              void (*each)(void *context, const struct storage_entry *entry),
                              void *context)
{
    slow.listings++;
    simulated_executor_clock(slow.fixture->events)->now_ns += 50000000; /* 50 ms. */
    return slow.ops->list(storage, path, each, context);
}

/* One work does not scan several large logs in a row. Those it hands back are opened, once. */
TEST(slow_logs_are_opened_by_a_work_each)
{
    enum { MANY = 100 };
    struct partition_fixture *f = *state;
    for (int32_t i = 0; i < MANY; i++)
        (void)fixture_append_one(f, fixture_assign(f, "orders", 1, i));
    fixture_close(f, false);
    fixture_open(f);
    struct partition *partitions[MANY];
    for (int32_t i = 0; i < MANY; i++)
        partitions[i] = fixture_assign(f, "orders", 1, i);
    struct storage *storage = simulated_storage_seam(f->disk);
    slow.fixture = f;
    slow.ops = storage->ops;
    struct storage_ops ops = *storage->ops;
    ops.list = list_slowly;
    storage->ops = &ops;

    int most = 0;
    for (bool done = partition_table_recover(f->table); !done;) {
        int before = slow.listings;
        (void)simulated_executor_step(f->events);
        most = slow.listings - before > most ? slow.listings - before : most;
        done = partition_table_recover_on(f->table);
    }
    storage->ops = slow.ops;

    assert_int_equal(most, 1);
    assert_int_equal(slow.listings, MANY);
    fixture_run(f);
    for (int32_t i = 0; i < MANY; i++)
        assert_int_equal(fixture_high_watermark(partitions[i]), 1);
}

static void files_fail(struct partition_fixture *f, const char *path_part)
{
    struct simulated_fault fault = {.operations = SIMULATED_CHANGE,
                                    .path_part = path_part,
                                    .error = ERROR_STORAGE,
                                    .persistent = true};
    simulated_storage_fail(f->disk, &fault);
}

/* Offsets of a deleted topic that could not be taken out of the checkpoint are not those of the
 * next topic of its name: no log of that name begins before they are gone. */
TEST(a_new_log_does_not_begin_below_its_predecessors_offsets)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < 3; i++)
        (void)fixture_append_one(f, partition);
    fixture_close(f, true);
    fixture_open(f);
    files_fail(f, "checkpoint");
    (void)fixture_assign(f, "orders", 1, 0);
    partition_table_remove(f->table, "orders", 0);
    partition = fixture_assign(f, "orders", 2, 0);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_STORAGE);
    assert_int_not_equal(partition_role(partition), PARTITION_OFFLINE);
    simulated_storage_fail_end(f->disk);
    assert_int_equal(fixture_append_one(f, partition), 0);
    files_fail(f, "checkpoint"); /* Nor does it get any of its own. */
    fixture_close(f, false);
    simulated_storage_kill(f->disk);
    fixture_open(f);
    partition = fixture_assign(f, "orders", 2, 0);

    settled_recover(f->table);
    fixture_run(f);

    assert_int_equal(log_directory_recovery_point(f->directory, "orders", 0), -1);
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    assert_int_equal(log_damage(log).offset, -1);
    assert_int_equal(fixture_append_one(f, partition), 1);
}

/* Nor are they those of a topic that holds nothing when the node goes down again: it has no log,
 * and with offsets that would be a loss. */
TEST(an_empty_topic_does_not_get_its_predecessors_offsets)
{
    struct partition_fixture *f = *state;
    (void)fixture_append_one(f, fixture_assign(f, "orders", 1, 0));
    fixture_close(f, true);
    fixture_open(f);
    settled_recover(f->table); /* Its topic was deleted meanwhile. */
    (void)fixture_assign(f, "orders", 2, 0);
    fixture_close(f, false);
    simulated_storage_kill(f->disk);
    fixture_open(f);
    struct partition *partition = fixture_assign(f, "orders", 2, 0);

    settled_recover(f->table);

    assert_int_not_equal(partition_role(partition), PARTITION_OFFLINE);
    assert_int_equal(fixture_append_one(f, partition), 0);
}

/* The deletion has reached only the first of the checkpoint files. */
TEST(a_new_topic_does_not_get_its_predecessors_log_start)
{
    struct partition_fixture *f = *state;
    assert_int_equal(log_directory_set(f->directory, "orders", 0, -1, 110, 120), ERROR_NONE);
    assert_int_equal(OUTSIDE(log_directory_checkpoint(f->directory)), ERROR_NONE);
    fixture_close(f, false);
    fixture_open(f);
    struct partition *partition = fixture_assign(f, "orders", 2, 0);

    settled_recover(f->table);

    assert_int_equal(fixture_append_one(f, partition), 0);
}

/* The same when the old directory is still there under the name. */
TEST(a_foreign_directory_is_set_aside_with_its_offsets)
{
    struct partition_fixture *f = *state;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < 3; i++)
        (void)fixture_append_one(f, partition);
    fixture_close(f, true);
    fixture_open(f);
    assert_int_equal(log_directory_recovery_point(f->directory, "orders", 0), 3);
    files_fail(f, "checkpoint");
    partition = fixture_assign(f, "orders", 2, 0);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_STORAGE);
    fixture_close(f, false);
    simulated_storage_kill(f->disk);
    fixture_open(f);
    partition = fixture_assign(f, "orders", 2, 0);
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    assert_int_equal(log_end_offset(log), 0);
    assert_int_equal(log_damage(log).offset, -1);
    assert_int_equal(fixture_append_one(f, partition), 0);
}
