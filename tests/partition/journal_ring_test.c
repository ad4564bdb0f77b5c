/* SPDX-License-Identifier: Apache-2.0 */
/* The ring turns, grows and fills up, and no acknowledged record is overwritten. */
#include "journal_load.h"
#include "tests/test.h"

#include <string.h>

enum {
    TURNS_ROUNDS = 3 * LOAD_RECORDS_PER_TURN,
    GROW_RETRY_MS = 10000,
    REWRITE_RETRY_MAX_MS = 320000
};

static uint64_t records_written(const struct partition_fixture *f)
{
    return f->table->journal.record.sequence;
}

static uint32_t file_count(const struct partition_fixture *f)
{
    return f->table->journal.ring.mark.file_count;
}

static void expect_turning(struct partition_fixture *f, int partitions)
{
    uint64_t before = records_written(f);
    load_rounds(f, partitions, TURNS_ROUNDS);
    assert_true(records_written(f) - before > 2 * (uint64_t)LOAD_RECORDS_PER_TURN);
}

FIXTURE(load_setup, partition_fixture_teardown);

TEST(a_power_cut_after_any_round_loses_nothing)
{
    for (int rounds = 3; rounds < TURNS_ROUNDS; rounds++) {
        struct partition_fixture *f = *state;
        load_rounds(f, 3, 3);
        load_rounds(f, 2, rounds - 3); /* The third is idle, with an entry in the first file. */
        load_expect_durable(f, 2, rounds);
        assert_int_equal(fixture_end(load_partition(f, 2)), 3);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

TEST(the_ring_grows_to_its_limit_and_turns)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 2, 1);
    assert_int_equal(file_count(f), 0);
    expect_turning(f, 2);
    assert_int_equal(file_count(f), 4);
}

TEST(idle_and_deleted_partitions_do_not_hold_the_ring)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 3, 4);
    partition_table_remove(f->table, "orders", 2);
    expect_turning(f, 1);
    assert_false(is_pinning(load_partition(f, 1)));
}

/* The journal has the only copy then: the ring fills up, and the others are synced in place. */
static void fill_ring_behind_failing_segment(struct partition_fixture *f)
{
    struct simulated_fault fault = {SIMULATED_SYNC, "orders-1/", 0, ERROR_STORAGE, true};
    load_rounds(f, 2, 5);
    simulated_storage_fail(f->disk, &fault);
    load_rounds(f, 1, TURNS_ROUNDS);
    assert_string_equal(f->reported, "sync_failed orders-1;");
    assert_true(f->table->journal.ring.is_full_told);
    assert_true(records_written(f) <= LOAD_RECORDS_PER_TURN);
}

TEST(a_segment_whose_syncs_fail_keeps_its_entries_in_a_full_ring)
{
    struct partition_fixture *f = *state;
    fill_ring_behind_failing_segment(f);
    assert_int_equal(load_try_round(f, 2), 1);
    load_expect_durable(f, 1, 5 + TURNS_ROUNDS + 1);
    assert_int_equal(fixture_end(load_partition(f, 1)), 5);
}

/* The failed sync has dropped pages, and a second one alone would succeed without them. */
TEST(one_failed_flush_does_not_hold_the_ring)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 2, 8);
    load_fail(f, SIMULATED_SYNC, "orders-1/");
    expect_turning(f, 1);
    assert_string_equal(f->reported, "sync_failed orders-1;");
    assert_int_equal(load_try_round(f, 2), 1);
    load_expect_durable(f, 1, 8 + TURNS_ROUNDS + 1);
    assert_int_equal(fixture_end(load_partition(f, 1)), 8);
}

TEST(a_full_ring_turns_again_when_the_segment_can_be_synced)
{
    struct partition_fixture *f = *state;
    fill_ring_behind_failing_segment(f);
    simulated_storage_fail_end(f->disk);
    simulated_executor_run_for(f->events, REWRITE_RETRY_MAX_MS);
    expect_turning(f, 1);
    load_expect_durable(f, 1, 5 + 2 * TURNS_ROUNDS);
    assert_int_equal(fixture_end(load_partition(f, 1)), 5);
}

TEST(any_call_of_a_rewrite_may_fail)
{
    for (long countdown = 0; countdown < 40; countdown++) {
        struct partition_fixture *f = *state;
        struct simulated_fault fault = {SIMULATED_ANY, "orders-1", countdown, ERROR_STORAGE, false};
        fill_ring_behind_failing_segment(f);
        simulated_storage_fail_end(f->disk);
        simulated_executor_run_for(f->events, REWRITE_RETRY_MAX_MS);
        simulated_storage_fail(f->disk, &fault);
        load_rounds(f, 1, TURNS_ROUNDS);
        bool was_met = simulated_storage_faults_met(f->disk) > 0;
        assert_int_equal(is_pinning(load_partition(f, 1)), was_met);
        load_power_cut(f);
        assert_int_equal(fixture_end(load_partition(f, 1)), 5);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
        if (!was_met)
            return;
    }
    fail();
}

TEST(a_rotten_entry_keeps_the_pin)
{
    struct partition_fixture *f = *state;
    fill_ring_behind_failing_segment(f);
    simulated_storage_fail_end(f->disk);
    simulated_storage_rot(f->disk, "topicfs.journal.0", 2 * JOURNAL_BLOCK_BYTES + 50, 0);
    simulated_executor_run_for(f->events, REWRITE_RETRY_MAX_MS);
    load_rounds(f, 1, 3);
    assert_true(is_pinning(load_partition(f, 1)));
}

TEST(a_disk_with_little_room_gets_no_journal)
{
    struct partition_fixture *f = *state;
    simulated_storage_limit(f->disk, 2 * (uint64_t)LOAD_JOURNAL_BYTES);
    load_rounds(f, 2, 5);
    assert_false(load_has_file(f, "topicfs.journal.0"));
    load_expect_durable(f, 2, 5);
}

TEST(a_journal_that_met_a_full_disk_grows_later)
{
    static const char *const paths[] = {"topicfs.journal.0", "topicfs.journal.1", "meta.prop"};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct partition_fixture *f = *state;
        struct simulated_fault fault = {SIMULATED_WRITE, paths[i], 0, ERROR_DISK_FULL, true};
        simulated_storage_fail(f->disk, &fault);
        load_rounds(f, 2, LOAD_RECORDS_PER_TURN);
        assert_true(file_count(f) < 2);
        assert_true(i > 0 || load_was_reported("event=journal_not_grown")); /* Once a second. */
        simulated_storage_fail_end(f->disk);
        simulated_executor_run_for(f->events, GROW_RETRY_MS);
        expect_turning(f, 2);
        load_expect_durable(f, 2, LOAD_RECORDS_PER_TURN + TURNS_ROUNDS);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

/* Through the making of the journal, its growth, flushes and more than one turn. */
TEST(any_call_may_fail_once)
{
    bool was_met = true;
    for (long countdown = 0; was_met; countdown++) {
        struct partition_fixture *f = *state;
        struct simulated_fault fault = {SIMULATED_CHANGE, NULL, countdown, ERROR_STORAGE, false};
        int64_t acknowledged = 1;
        load_rounds(f, 1, 1);
        simulated_storage_fail(f->disk, &fault);
        for (int i = 0; i < LOAD_RECORDS_PER_TURN + 10; i++)
            acknowledged += load_try_round(f, 1);
        was_met = simulated_storage_faults_met(f->disk) > 0;
        load_power_cut(f);
        assert_true(fixture_end(load_partition(f, 0)) >= acknowledged);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}
