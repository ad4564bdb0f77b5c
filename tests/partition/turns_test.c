/* SPDX-License-Identifier: Apache-2.0 */
/* The table's periodic work comes to every partition, and to only a few in one event. */
#include "journal_load.h"
#include "partition/cleaner.h"
#include "partition/journal/internal.h"
#include "tests/test.h"

enum { PARTITIONS = 9, TURN = 2, MINUTE_MS = 60000 };

static void turns_shorten(struct partition_fixture *f)
{
    simulated_executor_seam(f->events)->turn_size_max = TURN;
}

static void expect_turns(struct partition_fixture *f,
                         bool (*is_done)(struct partition_fixture *f, int index))
{
    struct executor *executor = simulated_executor_seam(f->events);
    int64_t end_ms = executor_monotonic_ms(executor) + 6 * (int64_t)MINUTE_MS;
    turns_shorten(f);
    for (int before = 0, done; before < PARTITIONS; before = done) {
        assert_true(simulated_executor_step(f->events));
        assert_true(executor_monotonic_ms(executor) < end_ms);
        done = 0;
        for (int i = 0; i < PARTITIONS; i++)
            done += is_done(f, i);
        assert_in_range(done, before, before + TURN);
    }
}

static bool is_noted(struct partition_fixture *f, int index)
{
    return log_directory_high_watermark(f->directory, "orders", index) == 1;
}

FIXTURE(load_setup, partition_fixture_teardown);

TEST(a_checkpoint_takes_turns)
{
    load_rounds(*state, PARTITIONS, 1);
    expect_turns(*state, is_noted);
}

static bool has_begun_sync(struct partition_fixture *f, int index)
{
    return !log_needs_sync(load_partition(f, index)->log);
}

TEST(a_round_of_syncs_is_bounded)
{
    struct partition_fixture *f = *state;
    f->config.durability = PARTITION_REPLICATED;
    load_rounds(f, PARTITIONS, 1);
    for (int i = 0; i < PARTITIONS; i++)
        assert_int_equal(partition_sync_in_place(load_partition(f, i)), ERROR_NONE);
    expect_turns(f, has_begun_sync);
}

/* Leaves the pins in a file that is no longer written, and starts their flush. */
static void flush_prepare(struct partition_fixture *f)
{
    load_rounds(f, PARTITIONS, 4);
    turns_shorten(f);
    (void)ring_room(f->table, f->table->journal.ring.file_bytes,
                    f->table->journal.record.sequence + 1);
    assert_true(partition_walk_is_running(&f->table->flush.walk));
}

static bool is_flushed(struct partition_fixture *f, int index)
{
    return !is_pinning(load_partition(f, index));
}

TEST(a_flush_takes_turns)
{
    flush_prepare(*state);
    expect_turns(*state, is_flushed);
    load_expect_durable(*state, PARTITIONS, 4);
}

TEST(a_stop_may_come_in_any_turn_of_a_flush)
{
    for (int events = 0; events < 20; events++) {
        struct partition_fixture *f = *state;
        flush_prepare(f);
        for (int i = 0; i < events && f->table->flush.under_way; i++)
            (void)simulated_executor_step(f->events);
        partition_table_remove(f->table, "orders", PARTITIONS - 1);
        fixture_close(f, true);
        fixture_open(f);
        assert_true(log_directory_was_clean(f->directory));
        load_expect_durable(f, PARTITIONS - 1, 4);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

static bool is_retained(struct partition_fixture *f, int index)
{
    return load_partition(f, index)->offer_round > 0;
}

TEST(retention_takes_turns)
{
    load_rounds(*state, PARTITIONS, 1);
    expect_turns(*state, is_retained);
}

TEST(a_partition_may_leave_while_it_waits_for_retention)
{
    struct partition_fixture *f = *state;
    load_rounds(f, 2, 1);
    partition_retain_soon(load_partition(f, 0));
    partition_table_remove(f->table, "orders", 0);
    simulated_executor_run_for(f->events, 1000);
    assert_int_equal(f->table->retention.due_count, 0);
    partition_retain_soon(load_partition(f, 1)); /* The stop must release it. */
}

struct counting_gate {
    struct cleaner_gate gate;
    int looks;
};

static int64_t look_count(struct cleaner_gate *gate, struct partition *partition)
{
    (void)partition;
    container_of(gate, struct counting_gate, gate)->looks++;
    return INT64_MAX;
}

static void cleaning_ignore(struct cleaner_gate *gate, struct partition *partition)
{
    (void)gate, (void)partition;
}

TEST(a_cleaning_costs_one_window_of_looks)
{
    struct partition_fixture *f = *state;
    struct counting_gate counter = {.gate = {.limit = look_count, .cleaned = cleaning_ignore}};
    f->config.log.compact_enabled = true;
    f->config.log.segment_bytes = 100;
    load_rounds(f, PARTITIONS, 4);
    turns_shorten(f);
    partition_table_gate_cleaner(f->table, &counter.gate);
    simulated_executor_run_for(f->events, f->table->options.cleaner.backoff_ms + 5000);
    partition_table_gate_cleaner(f->table, NULL);
    for (int i = 0; i < PARTITIONS; i++)
        assert_true(partition_cleaned_offset(load_partition(f, i)) > 0);
    assert_in_range(counter.looks, PARTITIONS, 3 * TURN * PARTITIONS);
}

TEST(the_scrub_passes_closed_logs_in_turns)
{
    struct partition_fixture *f = *state;
    fixture_close(f, true);
    f->scrub_interval_ms = MINUTE_MS;
    fixture_open(f);
    for (int i = 0; i < PARTITIONS; i++)
        (void)load_partition(f, i);
    (void)fixture_append_one(f, load_partition(f, PARTITIONS - 1));
    simulated_storage_rot(f->disk, "orders-8/00000000000000000000.log", 62, 1);
    turns_shorten(f);
    simulated_executor_run_for(f->events, 5000);
    assert_string_equal(f->reported, "log_damaged orders-8;");
}

static bool is_moved(struct partition_fixture *f, int index)
{
    return !log_directory_is_present(f->directory, "orders", index);
}

TEST(directories_are_deleted_in_rounds)
{
    struct partition_fixture *f = *state;
    load_rounds(f, PARTITIONS, 1);
    for (int i = 0; i < PARTITIONS; i++)
        partition_table_remove(f->table, "orders", i);
    expect_turns(f, is_moved);
}
