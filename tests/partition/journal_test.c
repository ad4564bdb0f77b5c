/* SPDX-License-Identifier: Apache-2.0 */
/* Group commit through the journal: one sync for all partitions, and no answer without it. */
#include "base/memory.h"
#include "journal_load.h"
#include "tests/test.h"

#include <string.h>

/* A log's second sync gives it a ticket. */
enum { WARM_ROUNDS = 2, RETRY_MS = 5000 };

static uint64_t all_syncs(const struct partition_fixture *f)
{
    struct simulated_counters counters = simulated_storage_counters(f->disk);
    return counters.syncs + counters.directory_syncs + counters.whole_syncs + counters.write_backs;
}

FIXTURE(load_setup, partition_fixture_teardown);

TEST(a_round_costs_one_sync_however_many_partitions_it_has)
{
    static const int counts[] = {1, 6, 32, LOAD_PARTITIONS_MAX};
    struct partition_fixture *f = *state;
    fixture_close(f, true);
    f->journal_bytes = 4 << 20;
    fixture_open(f);
    load_rounds(f, LOAD_PARTITIONS_MAX, WARM_ROUNDS);
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        uint64_t before = all_syncs(f);
        load_rounds(f, counts[i], 10);
        assert_int_equal(all_syncs(f) - before,
                         10 + (i == 0)); /* The head is synced once a file. */
    }
    load_expect_durable(f, 1, WARM_ROUNDS + 40);
    assert_int_equal(fixture_end(load_partition(f, LOAD_PARTITIONS_MAX - 1)), WARM_ROUNDS + 10);
}

TEST(a_clean_stop_leaves_no_journal)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 3, 6);
    assert_true(load_has_file(f, "topicfs.journal.0"));
    fixture_close(f, true);
    simulated_storage_crash_losing_all(f->disk);
    assert_false(load_has_file(f, "topicfs.journal.0"));
    fixture_open(f);
    assert_true(log_directory_was_clean(f->directory));
    load_expect_durable(f, 3, 6);
}

TEST(a_stop_whose_sync_fails_keeps_the_journal)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 3, 6);
    load_fail(f, SIMULATED_SYNC, ".log");
    fixture_close(f, true);
    simulated_storage_crash_losing_all(f->disk);
    assert_true(load_has_file(f, "topicfs.journal.0"));
    fixture_open(f);
    load_expect_durable(f, 3, 6);
}

TEST(after_a_failed_sync_of_the_journal_partitions_are_synced_in_place)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 3, 4);
    load_rounds(f, 1, 1);
    load_fail(f, SIMULATED_SYNC, "topicfs.journal");
    load_rounds(f, 1, 2);
    assert_true(load_was_reported("event=journal_failed"));
    assert_string_equal(f->reported, "");
    load_expect_durable(f, 1, 7);
    assert_int_equal(fixture_end(load_partition(f, 2)), 4);
}

/* Fails the journal at its record `records`, for two attempts to resume. */
static void fail_and_resume(struct partition_fixture *f, struct simulated_fault fault, int records)
{
    load_rounds(f, 3, WARM_ROUNDS + records);
    simulated_storage_fail(f->disk, &fault);
    for (int i = 0; i < 3; i++) {
        load_rounds(f, 3, 1);
        simulated_executor_run_for(f->events, RETRY_MS);
    }
    assert_true(f->table->journal.has_failed);
    simulated_storage_fail_end(f->disk);
    load_rounds(f, 3, 1);
    uint64_t before = f->table->journal.record.sequence;
    load_rounds(f, 3, 2);
    assert_true(f->table->journal.record.sequence >= before + 2);
    load_expect_durable(f, 3, WARM_ROUNDS + records + 6);
}

/* At every place in the ring. The record that failed may be on the disk, in part or whole. */
TEST(the_journal_resumes_after_a_full_disk_or_a_failed_sync)
{
    static const struct simulated_fault faults[] = {
        {SIMULATED_WRITE, "topicfs.journal", 0, ERROR_DISK_FULL, true},
        {SIMULATED_SYNC, "topicfs.journal", 0, ERROR_STORAGE, true}};
    for (int i = 0; i < 2 * (LOAD_RECORDS_PER_TURN + 4); i++) {
        fail_and_resume(*state, faults[i % 2], 1 + i / 2);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

TEST(a_segment_that_cannot_be_read_is_synced_in_place)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 3, 3);
    load_fail(f, SIMULATED_READ, "orders-1");
    load_rounds(f, 3, 1);
    assert_int_equal(simulated_storage_faults_met(f->disk), 1);
    load_expect_durable(f, 3, 4);
}

/* The later parts of the record move up, and its checksum is still right. */
TEST(a_part_may_lack_an_entry)
{
    struct partition_fixture *f = *state;
    fixture_close(f, true);
    f->journal_bytes = 1 << 20;
    fixture_open(f);
    load_rounds(f, LOAD_PARTITIONS_MAX, WARM_ROUNDS + 1);
    load_fail(f, SIMULATED_READ, "orders-3/");
    load_rounds(f, LOAD_PARTITIONS_MAX, 1);
    assert_int_equal(simulated_storage_faults_met(f->disk), 1);
    assert_true(f->table->journal.record.summed_size > 0);
    load_expect_durable(f, LOAD_PARTITIONS_MAX, WARM_ROUNDS + 2);
}

/* A round needs several records here, so a draft waits while the ring fills or a record fails. */
TEST(a_draft_that_cannot_be_written_is_synced_in_place)
{
    for (int rounds = 1; rounds < 8; rounds += 3) {
        struct partition_fixture *f = *state;
        load_rounds(f, LOAD_PARTITIONS_MAX, WARM_ROUNDS + rounds);
        load_fail(f, SIMULATED_SYNC, "topicfs.journal");
        load_rounds(f, LOAD_PARTITIONS_MAX, 1);
        load_expect_durable(f, LOAD_PARTITIONS_MAX, WARM_ROUNDS + rounds + 1);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

static void choice_force(struct partition_fixture *f, bool is_in_place)
{
    struct sync_choice *choice = &f->table->journal.choice;
    choice->in_place_bytes = is_in_place;
    choice->window = (struct sync_window){0};
    choice->large_ended_ms = executor_monotonic_ms(f->table->options.executor);
}

TEST(the_first_sync_after_a_pause_uses_the_journal)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 3, WARM_ROUNDS + 1);
    simulated_executor_run_for(f->events, 500); /* The pause ends between two looks. */
    choice_force(f, true);
    uint64_t before = partition_table_sync_figures(f->table).in_place_bytes;
    simulated_executor_run_for(f->events, 1000);
    load_rounds(f, 3, 1);
    assert_int_equal(partition_table_sync_figures(f->table).in_place_bytes, before);
    choice_force(f, true);
    simulated_executor_run_for(f->events, 2000);
    assert_false(partition_table_sync_figures(f->table).saves_bandwidth);
}

TEST(partitions_follow_the_choice_and_lose_nothing)
{
    for (int switches = 1; switches <= 4; switches++) {
        struct partition_fixture *f = *state;
        load_rounds(f, 3, WARM_ROUNDS + 1);
        for (int i = 1; i <= switches; i++) {
            struct sync_figures before = partition_table_sync_figures(f->table);
            choice_force(f, i % 2);
            load_rounds(f, 3, 2);
            struct sync_figures after = partition_table_sync_figures(f->table);
            assert_int_equal(after.in_place_bytes > before.in_place_bytes, i % 2);
            assert_int_equal(after.journaled_bytes == before.journaled_bytes, i % 2);
        }
        load_expect_durable(f, 3, WARM_ROUNDS + 1 + 2 * switches);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

TEST(a_log_without_a_ticket_is_synced_in_place)
{
    struct partition_fixture *f = *state;
    load_fail(f, SIMULATED_SYNC, "topicfs.ticket");
    load_rounds(f, 1, WARM_ROUNDS + 3);
    assert_int_equal(simulated_storage_faults_met(f->disk), 1);
    load_expect_durable(f, 1, WARM_ROUNDS + 3);
}

TEST(no_answer_is_wrong_when_memory_is_short)
{
    bool was_refused = true;
    for (int countdown = 0; was_refused; countdown++) {
        struct partition_fixture *f = *state;
        struct fixture_append append;
        int64_t acknowledged = 1;
        load_rounds(f, 1, 1);
        was_refused = false;
        for (int i = 0; i < WARM_ROUNDS; i++) {
            fixture_append_start(f, load_partition(f, 0), &append, 1, -1, FIXTURE_WAIT_MS);
            memory_fault_arm(countdown);
            fixture_run(f);
            was_refused = was_refused || memory_fault_fired() != 0;
            memory_fault_arm(-1);
            assert_int_equal(append.done, 1);
            acknowledged += append.append.error == ERROR_NONE;
            fixture_append_done(&append);
        }
        load_power_cut(f);
        assert_true(fixture_end(load_partition(f, 0)) >= acknowledged);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

/* ---- a sync in place that is under way ---- */

static bool is_syncing(void *partition)
{
    return ((struct partition *)partition)->syncing;
}

/* The kernel reports lost pages once. The truncation's own sync would succeed. */
TEST(a_truncation_keeps_the_entries_when_a_sync_beside_it_fails)
{
    for (int64_t work_ms = 0; work_ms < 20; work_ms++) {
        struct partition_fixture *f = *state;
        simulated_executor_work_takes(f->events, work_ms);
        struct partition *a = pair_lead(f, 'a', 1);
        for (int i = 0; i < 8; i++)
            pair_append(f, a, 1);
        assert_true(is_pinning(a));
        a = pair_follow(f, 'a', 2);
        load_fail(f, SIMULATED_SYNC, ".log");
        assert_int_equal(partition_sync_in_place(a), ERROR_NONE);
        assert_true(simulated_executor_run_until(f->events, is_syncing, a, FIXTURE_WAIT_MS));
        struct partition_divergence divergence = {.epoch = 1, .end_offset = 7};
        assert_int_equal(pair_truncate(f, a, 2, divergence), ERROR_STORAGE);
        fixture_run(f);
        load_power_cut(f);
        assert_int_equal(fixture_end(pair_lead(f, 'a', 3)), 8);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

/* The ticket is written by name, so it could land in the next topic of that name. */
TEST(a_directory_keeps_its_name_while_its_ticket_is_written)
{
    struct partition_fixture *f = *state;
    struct fixture_append append;
    load_rounds(f, 1, 1);
    struct partition *partition = partition_ref(load_partition(f, 0));
    fixture_append_start(f, partition, &append, 1, -1, FIXTURE_WAIT_MS);
    assert_true(simulated_executor_run_until(f->events, is_syncing, partition, FIXTURE_WAIT_MS));
    partition_table_remove(f->table, "orders", 0);
    assert_true(partition->removal.is_held);
    partition_unref(partition);
    fixture_run(f);
    fixture_append_done(&append);
    assert_false(load_has_file(f, "orders-0/topicfs.ticket"));
}

TEST(a_topic_that_is_made_again_gets_no_old_record)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 2, 8);
    partition_table_remove(f->table, "orders", 0);
    fixture_run(f);
    load_rounds(f, 1, 3);
    load_expect_durable(f, 1, 3);
    assert_int_equal(fixture_end(load_partition(f, 1)), 8);
}
