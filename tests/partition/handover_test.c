/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a planned leader move, at the leader and at its successor. */
#include "partition/handover.h"
#include "partition/step_back.h"
#include "partition_fixture.h"
#include "tests/test.h"

enum { EPOCH = 5, RECORDS = 3, MOMENT_MS = 100 };

static struct partition *assign(struct partition_fixture *f, int32_t leader, int32_t epoch)
{
    struct partition_assignment assignment = fixture_assignment(leader, epoch, epoch, "012");
    return fixture_take(f, &assignment);
}

static void expect_answer(struct partition_fixture *f, struct fixture_append *append,
                          enum error error, int64_t offset)
{
    simulated_executor_run_for(f->events, MOMENT_MS);
    assert_int_equal(append->done, 1);
    assert_int_equal(append->append.error, error);
    assert_int_equal(append->append.base_offset, offset);
    fixture_append_done(append);
}

static void append_held(struct partition_fixture *f, struct partition *partition,
                        struct fixture_append *append)
{
    fixture_append_queue(partition, append, 1, 1, FIXTURE_WAIT_MS);
    simulated_executor_run_for(f->events, MOMENT_MS);
    assert_int_equal(append->done, 0);
}

/* They are acknowledged, and no follower has them. */
static struct partition *lead_with_records(struct partition_fixture *f)
{
    struct partition *partition = assign(f, 0, EPOCH);
    struct fixture_append append;
    fixture_append_queue(partition, &append, RECORDS, 1, FIXTURE_WAIT_MS);
    expect_answer(f, &append, ERROR_NONE, 0);
    return partition;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(the_leader_is_ready_when_its_successor_has_every_record)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead_with_records(f);
    struct fixture_append late;
    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    append_held(f, partition, &late);
    fixture_progress(f, partition, 2, RECORDS, RECORDS);
    fixture_progress(f, partition, 1, RECORDS - 1, 0);
    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    fixture_progress(f, partition, 1, RECORDS, 0);
    assert_true(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));

    assert_true(partition_hand_over(partition, HANDOVER_SWITCH, EPOCH, 1));
    expect_answer(f, &late, ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    fixture_append_queue(partition, &late, 1, 1, FIXTURE_WAIT_MS);
    expect_answer(f, &late, ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    assert_int_equal(fixture_end(partition), RECORDS);
}

TEST(the_leader_first_answers_the_appends_that_it_took)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead_with_records(f);
    struct fixture_append taken;
    fixture_progress(f, partition, 1, RECORDS, RECORDS);
    fixture_append_queue(partition, &taken, 1, -1, FIXTURE_WAIT_MS);
    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    simulated_executor_run_for(f->events, MOMENT_MS);
    fixture_progress(f, partition, 1, RECORDS + 1, RECORDS + 1);
    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    fixture_progress(f, partition, 2, RECORDS + 1, RECORDS + 1);
    assert_true(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    expect_answer(f, &taken, ERROR_NONE, RECORDS);
}

TEST(the_successor_takes_early_appends_in_their_order)
{
    struct partition_fixture *f = *state;
    struct partition *partition = assign(f, 1, EPOCH);
    /* The second time this node leads already, and only the epoch changes. */
    for (int32_t i = 0; i < 2; i++) {
        struct fixture_append first, second;
        assert_true(partition_hand_over(partition, HANDOVER_SWITCH, EPOCH + i, 0));
        append_held(f, partition, &first);
        (void)assign(f, 0, EPOCH + i + 1);
        assert_true(partition_hand_over(partition, HANDOVER_SWITCH, EPOCH + i, 0)); /* Late. */
        fixture_append_queue(partition, &second, 1, 1, FIXTURE_WAIT_MS);
        expect_answer(f, &first, ERROR_NONE, 2 * (int64_t)i);
        expect_answer(f, &second, ERROR_NONE, 2 * (int64_t)i + 1);
    }
}

TEST(appends_go_on_when_the_move_is_called_off_or_expires)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead_with_records(f);
    struct fixture_append held;
    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    append_held(f, partition, &held);
    assert_true(partition_hand_over(partition, HANDOVER_NONE, EPOCH, 1));
    expect_answer(f, &held, ERROR_NONE, RECORDS);

    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    append_held(f, partition, &held);
    simulated_executor_run_for(f->events, HANDOVER_EXPIRY_MS);
    expect_answer(f, &held, ERROR_NONE, RECORDS + 1);
}

TEST(a_successor_that_stops_copying_leaves_the_isr)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead_with_records(f);
    for (int64_t end = 0; end < 2; end++) {
        fixture_progress(f, partition, 1, end, end);
        assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
        fixture_expect_isr(f, NULL);
        simulated_executor_run_for(f->events, HANDOVER_STALL_MS);
    }
    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
    fixture_expect_isr(f, "02");
    fixture_isr_ended(f, ERROR_INVALID_UPDATE_VERSION);
}

TEST(a_blamed_leader_does_not_wait_for_its_last_follower)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead_with_records(f);
    struct partition_assignment pair = fixture_assignment(0, EPOCH, 99, "01");
    struct step_back cut = {.nodes = {0}, .node_count = 1, .unreached = {1}, .unreached_count = 1};
    partition_table_step_back(f->table, &cut);
    assert_false(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));

    (void)fixture_take(f, &pair);

    assert_true(partition_hand_over(partition, HANDOVER_CATCH_UP, EPOCH, 1));
}

/* Node 1 has missed one record while it was fenced, so it seems about to join. */
TEST(commits_do_not_wait_for_an_unreached_replica_outside_the_isr)
{
    struct partition_fixture *f = *state;
    const struct partition_assignment without = fixture_assignment(0, EPOCH, EPOCH + 1, "02");
    struct step_back cut = {.nodes = {0}, .node_count = 1, .unreached = {1}, .unreached_count = 1};
    struct fixture_append append;
    struct partition *partition = lead_with_records(f);
    fixture_progress(f, partition, 1, RECORDS, RECORDS);
    f->quorum.may_not_join[1] = true;
    (void)fixture_take(f, &without);
    for (int64_t end = RECORDS + 1; end <= RECORDS + 2; end++) {
        fixture_append_queue(partition, &append, 1, 1, FIXTURE_WAIT_MS);
        expect_answer(f, &append, ERROR_NONE, end - 1);
        fixture_progress(f, partition, 2, end, end);
        simulated_executor_run_for(f->events, MOMENT_MS);
        assert_int_equal(fixture_high_watermark(partition), RECORDS + 1);
        f->quorum.may_not_join[1] = false;
    }

    partition_table_step_back(f->table, &cut);
    simulated_executor_run_for(f->events, MOMENT_MS);

    assert_int_equal(fixture_high_watermark(partition), RECORDS + 2);
}
