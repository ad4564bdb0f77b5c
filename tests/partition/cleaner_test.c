/* SPDX-License-Identifier: Apache-2.0 */
/* Compaction when its time comes: which log, how far, and what happens when it is in the way. */
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <string.h>

enum { BACKOFF_MS = 15000, RECORDS = 60 };

static struct partition *compacted_assign(struct partition_fixture *f, const char *topic,
                                          uint8_t id)
{
    f->config.compacted = true;
    f->config.log.delete_enabled = false;
    f->config.log.compact_enabled = true;
    f->config.log.segment_bytes = 400;
    f->config.log.min_cleanable_ratio = 0.5;
    return fixture_assign(f, topic, id, 0);
}

/* All of one key. */
static void append_many(struct partition_fixture *f, struct partition *partition, int count)
{
    for (int i = 0; i < count; i++)
        (void)fixture_append_one(f, partition);
}

static int64_t size_of(struct partition *partition)
{
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    return log_size_bytes(log);
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(a_dirty_log_is_compacted)
{
    struct partition_fixture *f = *state;
    struct partition *partition = compacted_assign(f, "state", 1);
    append_many(f, partition, RECORDS);
    int64_t size = size_of(partition);
    simulated_executor_run_for(f->events, BACKOFF_MS + 1000);
    assert_true(size_of(partition) < size / 2);
    assert_in_range(log_directory_cleaned_offset(f->directory, "state", 0), RECORDS - 6,
                    RECORDS - 1);
    assert_int_equal(fixture_end(partition), RECORDS);

    /* Below min.cleanable.dirty.ratio nothing is done. */
    int64_t cleaned = log_directory_cleaned_offset(f->directory, "state", 0);
    f->config.log.min_cleanable_ratio = 1;
    partition_table_configure(f->table, "state", &f->config);
    append_many(f, partition, 20);
    simulated_executor_run_for(f->events, 2 * BACKOFF_MS);
    assert_int_equal(log_directory_cleaned_offset(f->directory, "state", 0), cleaned);

    /* After a clean stop the log is still known to be dirty. */
    fixture_close(f, true);
    fixture_open(f);
    partition = compacted_assign(f, "state", 1);
    assert_int_equal(log_directory_cleaned_offset(f->directory, "state", 0), cleaned);
    simulated_executor_run_for(f->events, 2 * BACKOFF_MS);
    assert_true(log_directory_cleaned_offset(f->directory, "state", 0) > cleaned);
    assert_string_equal(f->reported, "");
}

/* The stop comes between any two events of a cleaning: it ends soon and leaves a whole log. */
TEST(a_stop_does_not_wait_for_a_cleaning)
{
    struct partition_fixture *f = *state;
    for (int events = 0; events < 12; events++) {
        struct partition *partition = compacted_assign(f, "state", 1);
        append_many(f, partition, RECORDS);
        int64_t end = fixture_end(partition);
        simulated_executor_run_for(f->events, BACKOFF_MS - 1);
        for (int i = 0; i < events; i++)
            (void)simulated_executor_step(f->events);
        fixture_close(f, true);
        fixture_open(f);
        partition = compacted_assign(f, "state", 1);
        assert_int_equal(fixture_end(partition), end);
    }
    assert_string_equal(f->reported, "");
}

/* So does a deletion, also when a topic of the same name follows at once. */
TEST(a_deleted_log_is_left_alone)
{
    struct partition_fixture *f = *state;
    for (uint8_t events = 0; events < 12; events++) {
        struct partition *partition = compacted_assign(f, "state", (uint8_t)(events + 1));
        append_many(f, partition, RECORDS);
        simulated_executor_run_for(f->events, BACKOFF_MS - 1);
        for (int i = 0; i < events; i++)
            (void)simulated_executor_step(f->events);
        partition_table_remove(f->table, "state", 0);
        partition = compacted_assign(f, "state", (uint8_t)(events + 2));
        assert_int_equal(fixture_append_one(f, partition), 0);
        simulated_executor_run_for(f->events, 2 * BACKOFF_MS);
        assert_int_equal(log_directory_cleaned_offset(f->directory, "state", 0), -1);
        uint64_t size;
        assert_null(
            simulated_storage_contents(f->disk, "state-0/00000000000000000000.log.cleaned", &size));
        partition_table_remove(f->table, "state", 0);
        simulated_executor_run_for(f->events, 1000);
    }
    assert_string_equal(f->reported, "");
}

/* A cleaning that fails is reported, harms nothing, and comes again later. */
TEST(a_failed_cleaning_is_tried_again)
{
    struct partition_fixture *f = *state;
    struct partition *partition = compacted_assign(f, "state", 1);
    append_many(f, partition, RECORDS);
    int64_t size = size_of(partition);
    struct simulated_fault fault = {.operations = SIMULATED_WRITE,
                                    .path_part = ".cleaned",
                                    .error = ERROR_DISK_FULL,
                                    .persistent = true};
    simulated_storage_fail(f->disk, &fault);
    simulated_executor_run_for(f->events, 4 * BACKOFF_MS);
    assert_string_equal(f->reported, "compaction_failed state-0;");
    assert_int_equal(size_of(partition), size);
    simulated_storage_fail_end(f->disk);
    (void)fixture_append_one(f, partition);
    simulated_executor_run_for(f->events, 11 * 60000);
    assert_true(size_of(partition) < size / 2);
}

/* The disk is full for one call, or from that call on until room is made. */
TEST(a_shortage_during_a_cleaning_needs_no_restart)
{
    struct partition_fixture *f = *state;
    struct simulated_fault fault = {.operations = SIMULATED_RENAME | SIMULATED_REMOVE,
                                    .path_part = "state-0/",
                                    .error = ERROR_DISK_FULL};
    f->journal_bytes = 1 << 20;
    for (long round = 0, met = 1; met > 0; round++) {
        fixture_close(f, true);
        simulated_storage_free(f->disk);
        f->disk = simulated_storage_new(1);
        fixture_open(f);
        struct partition *partition = compacted_assign(f, "state", 1);
        append_many(f, partition, 12);
        f->config.log.segment_bytes = 4000; /* The cleaning joins the segments. */
        partition_table_configure(f->table, "state", &f->config);
        fault.countdown = round / 2;
        fault.persistent = round % 2 == 1;
        simulated_storage_fail(f->disk, &fault);
        simulated_executor_run_for(f->events, BACKOFF_MS + 3000);
        met = (long)simulated_storage_faults_met(f->disk);
        simulated_storage_fail_end(f->disk);
        f->reported[0] = '\0';
        simulated_executor_run_for(f->events, 3000);

        assert_int_equal(fixture_high_watermark(partition), 12);
        assert_int_equal(fixture_append_one(f, partition), 12);
        assert_true(met > 0 || round > 10);
    }
}
