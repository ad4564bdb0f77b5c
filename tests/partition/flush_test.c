/* SPDX-License-Identifier: Apache-2.0 */
/* A flush beside producers goes in pieces, and anything may happen between two of them. */
#include "journal_load.h"
#include "tests/test.h"

enum { PARTITIONS = 3, ROUNDS = 4, RECORDS = 1000, END = ROUNDS + RECORDS };

/* Each partition gets several pieces that only the journal has made durable. */
static void flush_prepare(struct partition_fixture *f)
{
    struct fixture_append appends[PARTITIONS];
    fixture_close(f, true);
    f->journal_bytes = 4 * (int64_t)LOAD_JOURNAL_BYTES;
    fixture_open(f);
    load_rounds(f, PARTITIONS, ROUNDS);
    for (int i = 0; i < PARTITIONS; i++)
        fixture_append_queue(load_partition(f, i), &appends[i], RECORDS, -1, FIXTURE_WAIT_MS);
    for (int i = 0; i < PARTITIONS; i++) {
        while (appends[i].done == 0)
            assert_true(simulated_executor_step(f->events));
        assert_int_equal(appends[i].append.error, ERROR_NONE);
        assert_true(is_pinning(load_partition(f, i)));
        fixture_append_done(&appends[i]);
    }
    flush_all(f->table);
}

static void flush_wait(struct partition_fixture *f)
{
    while (f->table->flush.under_way)
        assert_true(simulated_executor_step(f->events));
}

FIXTURE(load_setup, partition_fixture_teardown);

TEST(a_flush_pauses_between_pieces)
{
    struct partition_fixture *f = *state;
    flush_prepare(f);
    uint64_t before = simulated_storage_counters(f->disk).write_backs;
    simulated_executor_run_for(f->events, 20);
    assert_in_range(simulated_storage_counters(f->disk).write_backs - before, 1, 3);
    assert_true(is_pinning(load_partition(f, PARTITIONS - 1)));
    flush_wait(f);
    for (int i = 0; i < PARTITIONS; i++)
        assert_false(is_pinning(load_partition(f, i)));
}

TEST(a_sync_in_place_does_not_wait_for_the_flush)
{
    struct partition_fixture *f = *state;
    flush_prepare(f);
    struct partition *first = load_partition(f, 0);
    while (!first->syncing)
        assert_true(simulated_executor_step(f->events));
    assert_true(first->sync->range_size > 0);
    assert_int_equal(partition_sync_in_place(first), ERROR_NONE);
    fixture_run(f);
    assert_false(is_pinning(first));
    assert_true(f->table->flush.under_way);
}

TEST(the_power_may_go_at_any_event_of_a_flush)
{
    bool has_ended = false;
    for (int events = 0; !has_ended; events++) {
        struct partition_fixture *f = *state;
        flush_prepare(f);
        for (int i = 0; i < events; i++)
            assert_true(simulated_executor_step(f->events));
        has_ended = !f->table->flush.under_way;
        load_expect_durable(f, PARTITIONS, END);
        (void)partition_fixture_teardown(state);
        (void)load_setup(state);
    }
}

/* The kernel would call the next sync a success. */
TEST(a_failed_write_back_fails_the_log_and_keeps_its_pin)
{
    struct partition_fixture *f = *state;
    flush_prepare(f);
    load_fail(f, SIMULATED_SYNC, "orders-1/");
    flush_wait(f);
    assert_true(load_partition(f, 1)->sync->range_size > 0);
    assert_true(pin_is_stuck(load_partition(f, 1)));
    assert_false(is_pinning(load_partition(f, 2)));
    load_expect_durable(f, PARTITIONS, END);
}

/* No time passes, so no pause ever ends. */
TEST(a_flush_hurries_as_the_journal_fills)
{
    struct partition_fixture *f = *state;
    load_rounds(f, PARTITIONS, 2 * LOAD_RECORDS_PER_TURN);
    uint64_t before = partition_table_sync_figures(f->table).in_place_bytes;
    load_rounds(f, PARTITIONS, 4 * LOAD_RECORDS_PER_TURN);
    assert_int_equal(partition_table_sync_figures(f->table).in_place_bytes, before);
}
