/* SPDX-License-Identifier: Apache-2.0 */
/* Node 2 copies one partition, while it is in sync for another that a producer writes to. The
 * simulator has no gate, so the budget stays at its smallest. */
#include "partition/replica.h"
#include "replicate/replicas_fixture.h"
#include "tests/test.h"

enum { LIVE, COPIED };
enum { RECORD_BYTES = 64 << 10, RECORDS = 200, ANSWER_BYTES = 512 << 10, ROUNDS_MAX = 1000 };

static struct partition *copy_of(struct replicas *c)
{
    return replicas_at(c, 2, COPIED);
}

static void produce(struct replicas *c)
{
    replicas_append(c, 0, LIVE, 1, 10, -1, ERROR_NONE);
}

static bool has_joined(const struct replicas *c)
{
    return followers_hold(c->agreed[COPIED].isr, c->agreed[COPIED].isr_count, 2);
}

/* Node 2 has not heard of the last epoch, so it fetches nothing yet. */
static int setup(void **state)
{
    int status = replicas_setup(state);
    struct replicas *c = *state;
    c->config.log.segment_bytes = 64 << 20;
    c->fetching.fetch_max_bytes = c->fetching.response_max_bytes = ANSWER_BYTES;
    fetchers_configure(c->nodes[2].fetchers, &c->fetching);
    replicas_make(c, 2, 0);
    c->nodes[2].up = false;
    replicas_elect(c, COPIED, 0, "01");
    c->nodes[2].up = true;
    for (int i = 0; i < RECORDS; i++)
        replicas_append(c, 0, COPIED, 1, RECORD_BYTES, -1, ERROR_NONE);
    simulated_executor_work_takes(c->nodes[2].events, 5);
    return status;
}

FIXTURE(setup, replicas_teardown);

static void copy_until_held(struct replicas *c)
{
    for (int i = 0; i < 20; i++)
        produce(c);
    replicas_tell(c, 2, COPIED);
    for (int round = 0; !partition_copy_waits(copy_of(c)); round++) {
        assert_true(round < ROUNDS_MAX);
        produce(c);
    }
}

TEST(a_copy_keeps_apart_and_waits_for_its_write_backs)
{
    struct replicas *c = *state;
    copy_until_held(c);
    assert_false(partition_follower_is_urgent(replicas_at(c, 0, COPIED), 2));
    assert_true(partition_follower_is_urgent(replicas_at(c, 0, LIVE), 2));
    for (int round = 0; !has_joined(c); round++) {
        assert_true(round < ROUNDS_MAX);
        assert_in_range(log_unwritten_bytes(copy_of(c)->log), 0, 5 * ANSWER_BYTES);
        if (replicas_end(c, 2, COPIED) < RECORDS)
            assert_int_equal(log_synced_offset(copy_of(c)->log), 0);
        produce(c);
    }
    assert_true(c->nodes[2].lane_bytes[1] > 3 * c->nodes[2].lane_bytes[0]);
    replicas_expect_equal(c, COPIED);
}

TEST(the_syncs_of_a_copy_limit_nothing)
{
    struct replicas *c = *state;
    replicas_tell(c, 2, COPIED);
    for (int round = 0; !has_joined(c); round++) {
        assert_true(round < ROUNDS_MAX);
        replicas_run_for(c, 5);
        assert_true(pacer_is_quiet(&copy_of(c)->table->pacer));
    }
    assert_int_equal(c->nodes[2].lane_bytes[1], 0);
}

/* The producer is faster than the write-backs of the smallest budget. */
TEST(a_copy_gains_on_a_fast_producer)
{
    struct replicas *c = *state;
    bool was_urgent = false;
    c->fetching.fetch_max_bytes = c->fetching.response_max_bytes = 4 * ANSWER_BYTES;
    fetchers_configure(c->nodes[2].fetchers, &c->fetching);
    copy_until_held(c);
    while (!has_joined(c)) {
        assert_in_range(replicas_end(c, 0, COPIED), RECORDS, 4 * RECORDS);
        for (int i = 0; i < 4; i++)
            replicas_append(c, 0, COPIED, 8, RECORD_BYTES, -1, ERROR_NONE);
        produce(c);
        was_urgent |= copy_of(c)->copy_pace.gain.state == GAIN_TOO_LITTLE &&
                      partition_follower_is_urgent(replicas_at(c, 0, COPIED), 2);
    }
    assert_true(was_urgent);
}

TEST(a_copy_that_the_isr_needs_never_waits)
{
    struct replicas *c = *state;
    copy_until_held(c);
    c->may_not_join[1] = true;
    replicas_elect(c, COPIED, 0, "0");
    for (int round = 0; !has_joined(c); round++) {
        assert_true(round < ROUNDS_MAX);
        assert_false(partition_copy_waits(copy_of(c)));
        assert_true(partition_follower_is_urgent(replicas_at(c, 0, COPIED), 2));
        produce(c);
    }
}

TEST(a_held_copy_that_becomes_the_leader_syncs_its_log)
{
    struct replicas *c = *state;
    copy_until_held(c);
    replicas_elect(c, COPIED, 2, "2");
    replicas_run_for(c, 100);
    assert_int_equal(log_synced_offset(copy_of(c)->log), replicas_end(c, 2, COPIED));
}

TEST(a_held_copy_survives_a_stop)
{
    struct replicas *c = *state;
    copy_until_held(c);
    struct partition_table *table = copy_of(c)->table;
    table->pacer.budget.pause_us = 8000;
    for (int round = 0; !timer_running(&table->copy_writer.pause); round++) {
        assert_true(round < ROUNDS_MAX);
        replicas_run_for(c, 1);
    }
    assert_int_equal(partition_copy_fetch_bytes(copy_of(c), ANSWER_BYTES), DISK_BUDGET_BYTES_MIN);
    replicas_stop(c, 2, true, false);
    replicas_start(c, 2);
    assert_true(replicas_settle(c, COPIED, 10000));
    replicas_expect_equal(c, COPIED);
}

TEST(a_held_copy_can_be_deleted)
{
    struct replicas *c = *state;
    copy_until_held(c);
    replicas_remake(c, 0);
    replicas_append(c, 0, COPIED, 1, 10, -1, ERROR_NONE);
    assert_int_equal(replicas_end(c, 2, COPIED), 1);
}
