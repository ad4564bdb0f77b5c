/* SPDX-License-Identifier: Apache-2.0 */
/* Batches behind a gap at a leader that has just taken over. Refusals by the same node are in
 * handle/produce_checks_test.c. */
#include "partition_fixture.h"

#include "partition/refusals.h"
#include "tests/test.h"

static struct partition *take_over(struct partition_fixture *f)
{
    struct partition_assignment before = fixture_assignment(1, 0, 0, "01");
    struct partition_assignment after = fixture_assignment(0, 1, 1, "0");
    (void)fixture_take(f, &before);
    return fixture_take(f, &after);
}

static enum error produce(struct partition_fixture *f, struct partition *partition,
                          int32_t sequence)
{
    struct fixture_append append;
    fixture_produce_start(partition, &append, 7, sequence, 1);
    simulated_executor_run_for(f->events, 1000);
    assert_int_equal(append.done, 1);
    fixture_append_done(&append);
    return append.append.error;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(a_batch_that_comes_early_is_stored_in_its_turn)
{
    struct partition_fixture *f = *state;
    struct partition *partition = take_over(f);
    for (int32_t first = 0; first <= 2; first += 2) { /* As a new producer, and as a known one. */
        assert_int_equal(produce(f, partition, first + 1), ERROR_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(produce(f, partition, first), ERROR_NONE);
        assert_int_equal(produce(f, partition, first + 1), ERROR_NONE);
    }
    assert_int_equal(fixture_end(partition), 4);
}

TEST(a_lasting_gap_gets_kafkas_answer)
{
    struct partition_fixture *f = *state;
    struct partition *partition = take_over(f);
    for (int i = 0; i < 2; i++)
        assert_int_equal(produce(f, partition, 40), ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(produce(f, partition, 40), ERROR_NONE);
    for (int i = 0; i < 5; i++)
        assert_int_equal(produce(f, partition, 50), ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(produce(f, partition, 50), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

TEST(a_settled_leader_defers_nothing)
{
    struct partition_fixture *f = *state;
    struct partition *partition = take_over(f);
    simulated_executor_run_for(f->events, 90000);
    assert_int_equal(produce(f, partition, 40), ERROR_NONE);
    assert_int_equal(produce(f, partition, 50), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

TEST(a_late_retry_of_the_last_leaders_batch_is_a_duplicate)
{
    struct partition_fixture *f = *state;
    struct partition_assignment first = fixture_assignment(0, 0, 0, "0");
    struct partition_assignment away = fixture_assignment(1, 1, 1, "01");
    struct partition_assignment back = fixture_assignment(0, 2, 2, "0");
    struct partition *partition = fixture_take(f, &first);
    for (int32_t sequence = 0; sequence < 6; sequence++)
        assert_int_equal(produce(f, partition, sequence), ERROR_NONE);
    (void)fixture_take(f, &away);
    partition = fixture_take(f, &back);
    for (int32_t sequence = 6; sequence < 20; sequence++)
        assert_int_equal(produce(f, partition, sequence), ERROR_NONE);
    for (int32_t sequence = 1; sequence < 6; sequence++)
        assert_int_equal(produce(f, partition, sequence), ERROR_NONE);
    assert_int_equal(fixture_end(partition), 20);
    assert_int_equal(produce(f, partition, 0), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_not_equal(produce(f, partition, 6), ERROR_NONE);
}

TEST_WITH(the_oldest_refusal_is_forgotten, NULL, NULL)
{
    static struct refusals refusals;
    for (int64_t id = 0; id <= REFUSALS_MAX; id++)
        refusals_note(&refusals, 0, &(struct batch_header){.producer_id = id}, ERROR_DISK_FULL);
    struct batch_header next = {.base_sequence = 1};
    assert_false(refusals_take(&refusals, 0, &next));
    next.producer_id = 1;
    assert_false(refusals_take(&refusals, 1, &next));
    assert_true(refusals_take(&refusals, 0, &next));
    next.producer_id = REFUSALS_MAX;
    assert_true(refusals_take(&refusals, 0, &next));
}
