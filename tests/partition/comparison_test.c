/* SPDX-License-Identifier: Apache-2.0 */
/* A leader from outside the ISR waits for the other replicas, and a follower with a better log
 * claims the leadership or sets its records aside. */
#include "log/set_aside.h"
#include "pair_fixture.h"
#include "partition/repair/condition.h"
#include "partition/step_back.h"
#include "sim/settled.h"
#include "tests/test.h"

/* ---- the leader ---- */

static struct partition *lead_comparing(struct partition_fixture *f)
{
    struct partition_assignment assignment = fixture_assignment(0, 5, 5, "0");
    assignment.comparing = true;
    assignment.doubted_epoch = 5;
    return fixture_take(f, &assignment);
}

static void end_comparison(struct partition_fixture *f, const char *isr)
{
    fixture_expect_isr(f, isr);
    struct partition_assignment assignment = fixture_assignment(0, 5, 6, isr);
    (void)fixture_take(f, &assignment);
    fixture_isr_ended(f, ERROR_NONE);
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(the_leader_serves_once_every_replica_has_compared)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead_comparing(f);
    struct fixture_append append;
    fixture_append_queue(partition, &append, 1, 1, FIXTURE_WAIT_MS);
    fixture_run_tasks(f);
    assert_int_equal(append.append.error, ERROR_NOT_LEADER_OR_FOLLOWER);
    fixture_append_done(&append);
    assert_int_equal(partition_check_leader(partition, -1), ERROR_NOT_LEADER_OR_FOLLOWER);

    fixture_progress(f, partition, 1, 0, 0);
    assert_int_equal(f->quorum.proposals, 0);
    fixture_progress(f, partition, 2, 0, 0);

    end_comparison(f, "012");
    assert_int_equal(partition_check_leader(partition, -1), ERROR_NONE);
}

static bool has_proposed(void *context)
{
    return ((struct partition_fixture *)context)->quorum.proposals > 0;
}

static void expect_wait(struct partition_fixture *f, int64_t least_ms, int64_t most_ms)
{
    struct executor *executor = simulated_executor_seam(f->events);
    int64_t begun_ms = executor_monotonic_ms(executor);
    fixture_progress(f, lead_comparing(f), 1, 0, 0);
    assert_true(simulated_executor_run_until(f->events, has_proposed, f, FIXTURE_WAIT_MS));
    assert_in_range(executor_monotonic_ms(executor) - begun_ms, least_ms, most_ms);
    end_comparison(f, "01");
}

TEST(a_replica_that_is_away_gets_two_seconds)
{
    struct partition_fixture *f = *state;
    f->quorum.may_not_join[2] = true;
    expect_wait(f, 2000, 2200);
}

TEST(a_replica_behind_a_bad_link_gets_two_seconds)
{
    struct partition_fixture *f = *state;
    struct step_back cut = {.nodes = {2}, .node_count = 1, .for_links = 1};
    partition_table_step_back(f->table, &cut);
    expect_wait(f, 2000, 2200);
}

TEST(a_replica_that_is_up_gets_ten_seconds)
{
    struct partition_fixture *f = *state;
    struct step_back slow_disk = {.nodes = {2}, .node_count = 1};
    partition_table_step_back(f->table, &slow_disk);
    expect_wait(f, 10000, 10200);
}

TEST(a_removed_node_is_not_waited_for)
{
    struct partition_fixture *f = *state;
    f->quorum.epochs[2] = -1;
    expect_wait(f, 0, 100);
}

/* ---- the follower ---- */

/* Offsets 0 to 2 are of epoch 1 and committed; 3 to 5 are of epoch 3 and not known to be. */
static struct partition *follower_with_tail(struct partition_fixture *f,
                                            struct partition_assignment assignment)
{
    struct partition_assignment alone = partition_assigned_alone(0, 1);
    pair_append(f, fixture_take(f, &alone), 3);
    struct partition_assignment shared = fixture_assignment(0, 3, 3, "01");
    pair_append(f, fixture_take(f, &shared), 3);
    struct partition *partition = fixture_take(f, &assignment);
    assert_int_equal(fixture_high_watermark(partition), 3);
    return partition;
}

static struct partition_assignment following(bool comparing, int32_t doubted_epoch)
{
    struct partition_assignment assignment = fixture_assignment(1, 5, 5, "1");
    assignment.comparing = comparing;
    assignment.doubted_epoch = doubted_epoch;
    return assignment;
}

static bool any_set_aside(struct partition_fixture *f)
{
    bool any = false;
    assert_int_equal(OUTSIDE(set_aside_look(simulated_storage_seam(f->disk), &any)), ERROR_NONE);
    return any;
}

enum outcome { CLAIMS, CLAIMS_FROM_UNSOUND, SETS_ASIDE, CUTS };

static void expect_outcome(struct partition_assignment assignment,
                           struct partition_divergence divergence, enum outcome outcome)
{
    void *state = NULL;
    assert_int_equal(partition_fixture_setup(&state), 0);
    struct partition_fixture *f = state;
    struct partition *partition = follower_with_tail(f, assignment);
    bool claims = outcome == CLAIMS || outcome == CLAIMS_FROM_UNSOUND;

    assert_int_equal(pair_truncate(f, partition, 5, divergence),
                     claims ? ERROR_LEADER_NOT_AVAILABLE : ERROR_NONE);

    assert_int_equal(f->quorum.claiming, claims);
    assert_int_equal(fixture_end(partition) == 6, claims);
    assert_int_equal(any_set_aside(f), outcome == SETS_ASIDE);
    assert_string_equal(f->reported, outcome == SETS_ASIDE ? "records_set_aside orders-0;" : "");
    if (claims) {
        assert_int_equal(f->quorum.sound, outcome == CLAIMS);
        partition_claim_ended(partition, ERROR_INELIGIBLE_REPLICA);
        partition_unref(f->quorum.partition);
        f->quorum.partition = NULL;
    }
    assert_int_equal(partition_fixture_teardown(&state), 0);
}

/* Divergences are {epoch, its end, the end of the leader's log}. */
TEST_WITH(a_follower_claims_only_with_a_better_log, NULL, NULL)
{
    struct partition_assignment comparing = following(true, 5);
    /* The leader's log is a prefix of ours. */
    expect_outcome(comparing, (struct partition_divergence){3, 4, 4}, CLAIMS);
    expect_outcome(comparing, (struct partition_divergence){1, 3, 3}, CLAIMS);
    expect_outcome(comparing, (struct partition_divergence){1, 2, 2}, CLAIMS_FROM_UNSOUND);
    /* The leader has records of a later epoch. */
    expect_outcome(comparing, (struct partition_divergence){3, 4, 9}, SETS_ASIDE);
    /* The leader has more of epoch 1, which may be committed although we have epoch 3. */
    struct partition_divergence older = {1, 5, 5};
    expect_outcome(comparing, older, SETS_ASIDE);
    comparing.is_eligible = true;
    expect_outcome(comparing, older, CLAIMS);
    comparing.is_eligible = false;
    comparing.recovering = true;
    expect_outcome(comparing, older, CLAIMS);
}

/* This node gives up epoch 4 for a bad link, and then follows with the tail above. */
static enum error cede_and_compare(struct partition_fixture *f, int32_t epoch,
                                   struct partition_divergence divergence)
{
    struct step_back cut = {
        .nodes = {0}, .node_count = 1, .for_links = 1, .unreached = {1}, .unreached_count = 1};
    struct partition_assignment successor = following(true, epoch);
    successor.leader_epoch = epoch;
    struct partition *partition = follower_with_tail(f, fixture_assignment(0, 4, 4, "01"));
    f->quorum.may_yield = true;
    partition_table_step_back(f->table, &cut);
    simulated_executor_run_for(f->events, 100);
    assert_true(f->quorum.yielding);
    (void)fixture_take(f, &successor);
    fixture_isr_ended(f, ERROR_NONE);

    enum error error = pair_truncate(f, partition, epoch, divergence);
    assert_int_equal(f->quorum.claiming, error != ERROR_NONE);
    assert_int_equal(any_set_aside(f), error == ERROR_NONE);
    if (f->quorum.claiming) {
        partition_claim_ended(partition, ERROR_INELIGIBLE_REPLICA);
        partition_unref(f->quorum.partition);
        f->quorum.partition = NULL;
    }
    return error;
}

TEST(a_leader_that_has_left_for_a_bad_link_claims_no_uncommitted_records)
{
    assert_int_equal(cede_and_compare(*state, 5, (struct partition_divergence){3, 4, 4}),
                     ERROR_NONE);
}

TEST(it_claims_committed_records)
{
    assert_int_equal(cede_and_compare(*state, 5, (struct partition_divergence){1, 2, 2}),
                     ERROR_LEADER_NOT_AVAILABLE);
}

TEST(it_claims_records_that_a_leader_in_between_may_have_committed)
{
    assert_int_equal(cede_and_compare(*state, 6, (struct partition_divergence){3, 4, 4}),
                     ERROR_LEADER_NOT_AVAILABLE);
}

TEST(a_better_log_on_a_failing_disk_is_not_cut)
{
    struct partition_fixture *f = *state;
    struct partition *partition = follower_with_tail(f, following(true, 5));
    condition_fail(partition, LOG_REFUSED);
    assert_int_equal(pair_truncate(f, partition, 5, (struct partition_divergence){3, 4, 4}),
                     ERROR_LEADER_NOT_AVAILABLE);
    assert_false(f->quorum.claiming);
    assert_int_equal(fixture_end(partition), 6);
}

TEST_WITH(a_late_follower_keeps_what_may_have_been_acknowledged, NULL, NULL)
{
    struct partition_divergence above = {3, 4, 4};
    struct partition_divergence below = {1, 2, 2};
    expect_outcome(following(false, 0), below, SETS_ASIDE);
    expect_outcome(following(false, 5), above, SETS_ASIDE);
    /* After an ordinary failover the tail was never committed. */
    expect_outcome(following(false, 0), above, CUTS);
    expect_outcome(following(false, 3), above, CUTS);
}

/* The leader has every committed record, but the follower cannot know that. */
static struct partition *cut_sealed_tail(struct partition_fixture *f, bool is_eligible,
                                         enum error error)
{
    struct partition_assignment assignment = following(false, 5);
    assignment.is_eligible = is_eligible;
    f->config.compacted = true;
    f->config.log.segment_bytes = 100;
    struct partition *partition = follower_with_tail(f, assignment);
    assert_int_equal(pair_truncate(f, partition, 5, (struct partition_divergence){1, 3, 3}), error);
    return partition;
}

TEST(a_compacted_log_is_emptied_if_a_doubted_cut_reaches_a_sealed_segment)
{
    assert_int_equal(fixture_end(cut_sealed_tail(*state, false, ERROR_NONE)), 0);
}

static bool yields(void *context)
{
    return ((struct partition_fixture *)context)->quorum.yielding;
}

TEST(an_eligible_replica_gives_up_its_place_before_its_log)
{
    struct partition_fixture *f = *state;
    f->quorum.may_yield = true;
    struct partition *partition = cut_sealed_tail(f, true, ERROR_STORAGE);
    assert_true(simulated_executor_run_until(f->events, yields, f, FIXTURE_WAIT_MS));
    assert_int_equal(fixture_end(partition), 6);
    fixture_isr_ended(f, ERROR_INELIGIBLE_REPLICA);
}

TEST(records_that_cannot_be_copied_are_not_cut)
{
    struct partition_fixture *f = *state;
    struct partition *partition = follower_with_tail(f, following(false, 5));
    struct partition_divergence divergence = {1, 2, 2};
    struct simulated_fault fault = {
        .operations = SIMULATED_WRITE, .path_part = SET_ASIDE_DIRECTORY, .error = ERROR_DISK_FULL};
    simulated_storage_fail(f->disk, &fault);

    assert_int_equal(pair_truncate(f, partition, 5, divergence), ERROR_DISK_FULL);
    assert_int_equal(fixture_end(partition), 6);
    assert_int_equal(pair_truncate(f, partition, 5, divergence), ERROR_NONE);

    assert_int_equal(fixture_end(partition), 2);
    assert_string_equal(f->reported, "set_aside_failed orders-0;records_set_aside orders-0;");
}

TEST(a_replica_that_moves_away_uncompared_is_set_aside)
{
    struct partition_fixture *f = *state;
    partition_retire(follower_with_tail(f, following(false, 5)), 5);
    fixture_run(f);
    assert_true(any_set_aside(f));
    assert_string_equal(f->reported, "records_set_aside orders-0;");
}

TEST(a_replica_that_has_compared_is_deleted)
{
    struct partition_fixture *f = *state;
    struct partition *partition = follower_with_tail(f, following(false, 5));
    assert_int_equal(partition_replica_high_watermark(partition, 5, 6, 0), ERROR_NONE);
    partition_retire(partition, 5);
    fixture_run(f);
    assert_false(any_set_aside(f));
}
