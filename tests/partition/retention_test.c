/* SPDX-License-Identifier: Apache-2.0 */
/* Retention: which partitions are looked at, and how much at a time. */
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <stdio.h>

enum { RETENTION_MS = 300000 };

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

/* Segments beyond retention.bytes go when retention looks, their files after the delay. */
TEST(retention_deletes_when_its_time_comes)
{
    struct partition_fixture *f = *state;
    f->config.log.segment_bytes = 400;
    f->config.log.retention_bytes = 1000;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    append_many(f, partition, 60);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    uint32_t segments = log_segment_count(log);
    assert_true(segments > 5);
    assert_int_equal(log_start_offset(log), 0);
    simulated_executor_run_for(f->events, RETENTION_MS + 1000);
    assert_true(log_segment_count(log) < segments);
    assert_true(log_start_offset(log) > 0);
    assert_int_equal(log_end_offset(log), 60);
    assert_true(log_size_bytes(log) <= 1400);
    simulated_executor_run_for(f->events, RETENTION_MS);
    uint64_t size;
    assert_null(
        simulated_storage_contents(f->disk, "orders-0/00000000000000000000.log.deleted", &size));
    assert_string_equal(f->reported, "");
}

/* A partition nobody uses and that keeps everything is not even opened. */
TEST(retention_leaves_idle_partitions_closed)
{
    struct partition_fixture *f = *state;
    append_many(f, fixture_assign(f, "orders", 1, 0), 3);
    fixture_close(f, true);
    fixture_open(f);
    (void)fixture_assign(f, "orders", 1, 0);
    uint64_t opens = simulated_storage_counters(f->disk).opens;
    simulated_executor_run_for(f->events, RETENTION_MS + 1000);
    assert_int_equal(simulated_storage_counters(f->disk).opens, opens);
    f->config.log.retention_ms = 1000;
    partition_table_configure(f->table, "orders", &f->config);
    simulated_executor_run_for(f->events, RETENTION_MS);
    assert_true(simulated_storage_counters(f->disk).opens > opens);
}

/* A failed deletion is told, costs nothing, and is tried again. */
TEST(a_failed_deletion_is_reported_and_tried_again)
{
    struct partition_fixture *f = *state;
    f->config.log.segment_bytes = 400;
    f->config.log.retention_bytes = 1000;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    append_many(f, partition, 60);
    struct simulated_fault fault = {.operations = SIMULATED_RENAME,
                                    .path_part = ".deleted",
                                    .error = ERROR_STORAGE,
                                    .persistent = true};
    simulated_storage_fail(f->disk, &fault);
    simulated_executor_run_for(f->events, RETENTION_MS + 1000);
    assert_string_equal(f->reported, "retention_failed orders-0;");
    simulated_storage_fail_end(f->disk);
    simulated_executor_run_for(f->events, RETENTION_MS);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    assert_true(log_start_offset(log) > 0);
    assert_int_equal(log_end_offset(log), 60);
}

/* Hundreds of old segments go in turns of a few, so that nobody waits for all of them; their files
 * go on the pool. */
TEST(many_segments_go_a_few_at_a_time)
{
    struct partition_fixture *f = *state;
    f->config.log.segment_bytes = 100;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    append_many(f, partition, 300);
    struct log *log;
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    uint32_t before = log_segment_count(log);
    assert_true(before > 100);
    f->config.log.retention_bytes = 0;
    f->config.log.file_delete_delay_ms = 0;
    partition_table_configure(f->table, "orders", &f->config);
    int64_t end_ms =
        executor_monotonic_ms(simulated_executor_seam(f->events)) + RETENTION_MS + 5000;
    while (executor_monotonic_ms(simulated_executor_seam(f->events)) < end_ms &&
           simulated_executor_step(f->events)) {
        uint32_t now = log_segment_count(log);
        assert_true(before - now <= LOG_DELETED_MAX || now > before);
        before = now;
    }
    assert_int_equal(log_segment_count(log), 1);
    assert_int_equal(log_start_offset(log), 300);
    uint64_t size;
    assert_null(
        simulated_storage_contents(f->disk, "orders-0/00000000000000000000.log.deleted", &size));
}

/* Every one of many partitions has its turn in each round. */
TEST(all_partitions_have_their_turn)
{
    enum { PARTITIONS = 150 };
    struct partition_fixture *f = *state;
    f->config.log.segment_bytes = 100;
    f->config.log.retention_bytes = 0;
    struct partition *partitions[PARTITIONS];
    for (int i = 0; i < PARTITIONS; i++) {
        partitions[i] = fixture_assign(f, "orders", 1, i);
        append_many(f, partitions[i], 3);
    }
    simulated_executor_run_for(f->events, RETENTION_MS + 5000);
    for (int i = 0; i < PARTITIONS; i++) {
        struct log *log;
        assert_int_equal(settled_log(partitions[i], &log), ERROR_NONE);
        assert_int_equal(log_start_offset(log), 3);
    }
}

static int64_t start_after(struct partition_fixture *f, struct partition *partition, int64_t ms)
{
    struct log *log;
    simulated_executor_run_for(f->events, ms);
    assert_int_equal(settled_log(partition, &log), ERROR_NONE);
    return log_start_offset(log);
}

TEST_WITH(a_follower_leaves_the_size_to_its_leader, NULL, NULL)
{
    enum { FULL, NO_LEASE, NO_ANSWER, CAUSES };
    for (int cause = 0; cause < CAUSES; cause++) {
        void *own;
        uint64_t size;
        (void)partition_fixture_setup(&own);
        struct partition_fixture *f = own;
        f->config.log.segment_bytes = 400;
        f->config.log.retention_bytes = 1000;
        append_many(f, fixture_assign(f, "orders", 1, 0), 60);
        struct partition_assignment assignment = fixture_assignment(1, 1, 1, "012");
        struct partition *partition = fixture_take(f, &assignment);
        assert_int_equal(start_after(f, partition, RETENTION_MS + 1000), 0);
        assert_int_equal(partition_replica_high_watermark(partition, 1, 60, 17), ERROR_NONE);
        assert_int_equal(start_after(f, partition, 1000), 17);
        assert_null(
            simulated_storage_contents(f->disk, "orders-0/00000000000000000000.log", &size));
        partition_table_full(f->table, cause == FULL);
        partition_table_lease(f->table, cause != NO_LEASE);
        assignment = fixture_assignment(1, 1, 2, cause == NO_ANSWER ? "12" : "012");
        assert_true(start_after(f, fixture_take(f, &assignment), RETENTION_MS) > 30);
        (void)partition_fixture_teardown(&own);
    }
}

TEST(a_leader_follows_a_start_only_past_expired_records)
{
    struct partition_fixture *f = *state;
    f->config.log.retention_ms = executor_wall_clock_ms(simulated_executor_seam(f->events)) - 1;
    append_many(f, fixture_assign(f, "orders", 1, 0), 10);
    struct partition_assignment assignment = fixture_assignment(0, 1, 1, "012");
    struct partition *partition = fixture_take(f, &assignment);
    partition_replica_progress(partition, 1, f->quorum.epochs[1], 10, 10, 3);
    assert_int_equal(start_after(f, partition, 10), 0);
    f->config.log.retention_ms = 1;
    partition_table_configure(f->table, "orders", &f->config);
    partition_replica_progress(partition, 1, f->quorum.epochs[1], 10, 10, 4);
    assert_int_equal(start_after(f, partition, 10), 4);
}
