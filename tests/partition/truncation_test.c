/* SPDX-License-Identifier: Apache-2.0 */
/* Logs that part and are made one again: by epochs alone. */
#include "base/memory.h"
#include "pair_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* A deposed leader's tail, which nobody else has, goes; what it shares with the new leader stays.
 */
TEST(a_deposed_leaders_tail_goes)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 5);
    (void)pair_replicate(f, a, b);
    pair_append(f, a, 3);
    b = pair_lead(f, 'b', 2);
    pair_append(f, b, 4);
    a = pair_follow(f, 'a', 2);

    assert_int_equal(pair_replicate(f, b, a), 1);

    pair_expect_equal(a, b);
    assert_int_equal(fixture_end(a), 9);
}

/* KIP-101, scenario 1: a follower restarts with an old high watermark and must not cut what its
 * leader has; when it is then elected nothing is lost. */
TEST(an_old_high_watermark_cuts_nothing)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 2);
    assert_true(pair_fetch(f, a, b));
    fixture_close(f, false);
    fixture_open(f);
    a = pair_lead(f, 'a', 1);
    b = pair_follow(f, 'b', 1);
    settled_recover(f->table);

    assert_int_equal(pair_replicate(f, a, b), 0);
    b = pair_lead(f, 'b', 2);

    assert_int_equal(fixture_end(b), 2);
}

/* KIP-101, scenario 2: both went down, the one with less comes up first and leads on; the logs hold
 * different records at the same offset, and the epochs tell. */
TEST(different_records_at_one_offset_are_told_by_their_epochs)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 1);
    (void)pair_replicate(f, a, b);
    pair_append(f, a, 1);
    b = pair_lead(f, 'b', 2);
    pair_append(f, b, 1);
    assert_int_equal(fixture_end(a), fixture_end(b));
    a = pair_follow(f, 'a', 2);

    assert_int_equal(pair_replicate(f, b, a), 1);

    pair_expect_equal(a, b);
}

/* KIP-279: two leader changes in a row leave epochs on each side that the other does not know; one
 * answer is not enough. */
TEST(two_fast_leader_changes_take_more_than_one_round)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 3);
    (void)pair_replicate(f, a, b);
    pair_append(f, a, 4); /* a: epoch 1 up to 7. */
    b = pair_lead(f, 'b', 2);
    pair_append(f, b, 2); /* b: epoch 2 from 3 to 5. */
    a = pair_lead(f, 'a', 3);
    pair_append(f, a, 2); /* a: epoch 3 from 7 to 9. */
    b = pair_lead(f, 'b', 4);
    pair_append(f, b, 1); /* b: epoch 4 from 5 to 6. */
    a = pair_follow(f, 'a', 4);

    int truncations = pair_replicate(f, b, a);

    assert_true(truncations >= 2);
    pair_expect_equal(a, b);
    assert_int_equal(fixture_end(a), 6);
}

/* A leader that led an epoch without a record of it leaves no trace in the others' way. */
TEST(an_epoch_without_records_is_no_divergence)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 3);
    (void)pair_replicate(f, a, b);
    b = pair_lead(f, 'b', 2);
    a = pair_lead(f, 'a', 3);
    pair_append(f, a, 1);
    b = pair_follow(f, 'b', 3);

    assert_int_equal(pair_replicate(f, a, b), 0);

    pair_expect_equal(a, b);
}

/* A leader knows its own epoch before the first record of it: its followers' last epoch ends where
 * it began. */
TEST(a_leader_answers_for_its_epoch_before_its_first_record)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    pair_append(f, a, 3);
    a = pair_lead(f, 'a', 5);
    const struct {
        int32_t asked, epoch;
        int64_t end;
    } cases[] = {{0, 0, 0}, {1, 1, 3}, {3, 1, 3}, {5, 5, 3}, {6, -1, -1}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int32_t epoch;
        int64_t end;
        assert_int_equal(partition_epoch_end(a, cases[i].asked, &epoch, &end), ERROR_NONE);
        assert_int_equal(epoch, cases[i].epoch);
        assert_int_equal(end, cases[i].end);
    }
}

/* After an unclean election committed records go, and the operator is told. */
TEST(what_an_unclean_election_gave_up_is_set_aside)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 3);
    (void)pair_replicate(f, a, b);
    pair_append(f, a, 3);
    assert_int_equal(fixture_high_watermark(a), 6);
    b = pair_lead(f, 'b', 2);
    pair_append(f, b, 1);
    a = pair_follow(f, 'a', 2);

    (void)pair_replicate(f, b, a);

    pair_expect_equal(a, b);
    assert_int_equal(fixture_high_watermark(a), 4);
    assert_string_equal(f->reported, "records_set_aside a-0;");
}

/* The next open believes the recovery point: it must not lie above what was cut. */
TEST(a_recovery_point_above_the_cut_is_checkpointed_away)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 3);
    (void)pair_replicate(f, a, b);
    pair_append(f, a, 10);
    simulated_executor_run_for(f->events, 61000);
    assert_int_equal(log_directory_recovery_point(f->directory, "a", 0), 13);
    b = pair_lead(f, 'b', 2);
    a = pair_follow(f, 'a', 2);
    (void)pair_replicate(f, b, a);
    assert_int_equal(fixture_end(a), 3);
    simulated_storage_power_off(f->disk);
    fixture_close(f, false);
    simulated_storage_crash_losing_all(f->disk);

    fixture_open(f);
    assert_true(log_directory_recovery_point(f->directory, "a", 0) <= 3);
    a = pair_follow(f, 'a', 2);
    settled_recover(f->table);

    assert_int_equal(fixture_end(a), 3);
    assert_int_equal(partition_role(a), PARTITION_FOLLOWER);
}

/* A leader whose log begins above our end leaves us nothing to keep. */
TEST(a_follower_below_the_leaders_start_begins_anew)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 3);
    (void)pair_replicate(f, a, b);
    pair_append(f, a, 7);
    int64_t low;
    assert_int_equal(settled_delete_records(a, 8, &low), ERROR_NONE);

    (void)pair_replicate(f, a, b);

    struct partition_position position;
    assert_int_equal(settled_position(b, &position), ERROR_NONE);
    assert_int_equal(position.log_start_offset, 8);
    pair_expect_equal(a, b);
}

TEST(a_cut_below_the_log_start_lowers_it_also_across_a_crash)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    struct partition *b = pair_follow(f, 'b', 1);
    pair_append(f, a, 3);
    (void)pair_replicate(f, a, b);
    pair_append(f, a, 7);
    int64_t low;
    assert_int_equal(settled_delete_records(a, 8, &low), ERROR_NONE);
    b = pair_lead(f, 'b', 2);
    pair_append(f, b, 6);
    a = pair_follow(f, 'a', 2);

    (void)pair_replicate(f, b, a);

    struct partition_position position;
    assert_int_equal(settled_position(a, &position), ERROR_NONE);
    assert_int_equal(position.log_start_offset, 3);
    assert_int_equal(fixture_end(a), 9);
    simulated_storage_power_off(f->disk);
    fixture_close(f, false);
    simulated_storage_crash_losing_all(f->disk);
    fixture_open(f);
    a = pair_follow(f, 'a', 2);
    settled_recover(f->table);
    assert_int_equal(settled_position(a, &position), ERROR_NONE);
    assert_int_equal(position.log_start_offset, 3);
}

/* An answer that would change nothing is refused instead of asked for again and again. */
TEST(an_answer_without_sense_is_refused)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    pair_append(f, a, 3);
    a = pair_follow(f, 'a', 2);
    struct partition_divergence same = {.epoch = 1, .end_offset = 3};
    struct partition_divergence none = {.epoch = -1, .end_offset = 0};

    assert_int_equal(pair_truncate(f, a, 2, same), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(pair_truncate(f, a, 2, none), ERROR_CORRUPT_MESSAGE);

    assert_int_equal(fixture_end(a), 3);
}

/* Who follows another epoch by now, or leads, keeps its log as it is. */
TEST(a_truncation_for_another_epoch_is_fenced)
{
    struct partition_fixture *f = *state;
    struct partition *a = pair_lead(f, 'a', 1);
    pair_append(f, a, 3);
    struct partition_divergence divergence = {.epoch = 0, .end_offset = 0};
    assert_int_equal(pair_truncate(f, a, 1, divergence), ERROR_FENCED_LEADER_EPOCH);
    a = pair_follow(f, 'a', 3);

    assert_int_equal(pair_truncate(f, a, 2, divergence), ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(pair_reset(f, a, 2, 7), ERROR_FENCED_LEADER_EPOCH);

    assert_int_equal(fixture_end(a), 3);
}

/* A disk that refuses any one step of a truncation leaves a log that is right or refuses, and one
 * that is right once it was opened again. */
static void truncate_with_each_fault(struct partition_fixture *f, struct simulated_fault fault,
                                     bool resets)
{
    bool failed = true;
    for (long countdown = 0; failed; countdown++) {
        assert_true(countdown < 200);
        fixture_close(f, true);
        simulated_storage_free(f->disk);
        f->disk = simulated_storage_new(1);
        fixture_open(f);
        struct partition *a = pair_lead(f, 'a', 1);
        struct partition *b = pair_follow(f, 'b', 1);
        pair_append(f, a, 3);
        (void)pair_replicate(f, a, b);
        pair_append(f, a, 3);
        b = pair_lead(f, 'b', 2);
        pair_append(f, b, 2);
        a = pair_follow(f, 'a', 2);
        fault.countdown = countdown;
        simulated_storage_fail(f->disk, &fault);
        struct partition_divergence divergence = {.epoch = 1, .end_offset = resets ? 0 : 3};

        (void)pair_truncate(f, a, 2, divergence);

        failed = simulated_storage_faults_met(f->disk) > 0;
        simulated_storage_fail_end(f->disk);
        if (error_is_shortage(fault.error)) {
            simulated_executor_run_for(f->events, 5000);
        } else {
            fixture_close(f, false);
            fixture_open(f);
            a = pair_follow(f, 'a', 2);
            b = pair_lead(f, 'b', 2);
            settled_recover(f->table);
        }
        (void)pair_replicate(f, b, a);
        pair_expect_equal(a, b);
    }
}

TEST(a_truncation_survives_any_failing_call)
{
    struct simulated_fault fault = {.operations = SIMULATED_ANY, .error = ERROR_STORAGE};
    truncate_with_each_fault(*state, fault, false);
}

TEST(a_shortage_during_a_truncation_needs_no_restart)
{
    struct simulated_fault fault = {.operations = SIMULATED_OPEN | SIMULATED_WRITE |
                                                  SIMULATED_TRUNCATE | SIMULATED_RENAME,
                                    .error = ERROR_DISK_FULL};
    truncate_with_each_fault(*state, fault, false);
    truncate_with_each_fault(*state, fault, true);
}

/* It is made leader all the same, and a client sends again what was cut: that is no repetition. */
TEST(after_a_failed_truncation_nothing_is_taken)
{
    struct partition_fixture *f = *state;
    bool failed = true;
    for (long countdown = 0; failed; countdown++) {
        assert_true(countdown < 200);
        fixture_close(f, true);
        simulated_storage_free(f->disk);
        f->disk = simulated_storage_new(1);
        fixture_open(f);
        struct partition *a = pair_lead(f, 'a', 1);
        struct fixture_append append;
        for (int i = 0; i < 4; i++) {
            fixture_produce_start(a, &append, 7, i, 1);
            fixture_run(f);
            fixture_append_done(&append);
        }
        a = pair_follow(f, 'a', 2);
        struct simulated_fault fault = {
            .operations = SIMULATED_ANY, .error = ERROR_STORAGE, .countdown = countdown};
        simulated_storage_fail(f->disk, &fault);
        struct partition_divergence divergence = {.epoch = 1, .end_offset = 2};

        enum error error = pair_truncate(f, a, 2, divergence);

        failed = simulated_storage_faults_met(f->disk) > 0;
        simulated_storage_fail_end(f->disk);
        int64_t end = fixture_end(a);
        a = pair_lead(f, 'a', 3);
        fixture_produce_start(a, &append, 7, 3, 1);
        fixture_run(f);
        if (append.append.error == ERROR_NONE) /* It was not cut. */
            assert_true(error != ERROR_NONE && end == 4);
        fixture_append_done(&append);
    }
}

/* A follower on a new disk, with the batches 0-2, 3-5, 10-12 and 20-22 below its recovery point. */
static struct partition *follower_with_gaps(struct partition_fixture *f)
{
    static const int64_t bases[] = {0, 3, 10, 20};
    fixture_close(f, true);
    simulated_storage_free(f->disk);
    f->disk = simulated_storage_new(1);
    fixture_open(f);
    struct partition *a = pair_follow(f, 'a', 2);
    struct partition *b = pair_lead(f, 'b', 1);
    struct fixture_append append;
    fixture_append_start(f, b, &append, 3, 1, FIXTURE_WAIT_MS);
    fixture_run(f);
    fixture_append_done(&append);
    size_t size;
    uint8_t *bytes = pair_read(b, 0, &size);
    for (size_t i = 0; i < sizeof bases / sizeof bases[0]; i++) {
        struct partition_batches batches;
        batch_set_base_offset(bytes, bases[i]);
        assert_int_equal(partition_batches_check(bytes, size, NULL, &batches), ERROR_NONE);
        assert_int_equal(pair_append_replica(f, a, 2, &batches), ERROR_NONE);
        partition_batches_done(&batches);
    }
    memory_free(bytes);
    simulated_executor_run_for(f->events, 61000);
    assert_int_equal(log_directory_recovery_point(f->directory, "a", 0), 23);
    return a;
}

/* Kills the node at each step of the cut, and last after the next checkpoint. */
static void cut_with_each_kill(struct partition_fixture *f, int64_t start, int64_t offset,
                               int64_t end)
{
    bool failed = true;
    for (long countdown = 0; failed; countdown++) {
        struct partition *a = follower_with_gaps(f);
        assert_int_equal(partition_replica_high_watermark(a, 2, start, start), ERROR_NONE);
        fixture_run(f);
        struct simulated_fault fault = {.operations = SIMULATED_ANY,
                                        .error = ERROR_STORAGE,
                                        .countdown = countdown,
                                        .persistent = true};
        /* A failed write tears the list of segments, which a kill does not. */
        fault.operations &= ~(unsigned)SIMULATED_WRITE;
        simulated_storage_fail(f->disk, &fault);

        (void)pair_truncate(f, a, 2,
                            (struct partition_divergence){.epoch = 1, .end_offset = offset});

        failed = simulated_storage_faults_met(f->disk) > 0;
        simulated_storage_fail_end(f->disk);
        if (!failed)
            simulated_executor_run_for(f->events, 61000);
        simulated_storage_power_off(f->disk);
        fixture_close(f, false);
        simulated_storage_kill(f->disk);
        f->reported[0] = '\0';
        fixture_open(f);
        a = pair_follow(f, 'a', 2);
        (void)pair_lead(f, 'b', 1);
        settled_recover(f->table);
        assert_string_equal(f->reported, "");
        if (!failed)
            assert_int_equal(fixture_end(a), end);
    }
}

TEST(a_cut_at_a_gap_leaves_no_damage)
{
    cut_with_each_kill(*state, 0, 8, 6);
    cut_with_each_kill(*state, 0, 10, 6);
    cut_with_each_kill(*state, 0, 21, 13);
    cut_with_each_kill(*state, 7, 9, 7);
}

TEST(a_cut_below_the_log_start_leaves_no_damage)
{
    cut_with_each_kill(*state, 6, 3, 3);
}

TEST(a_cut_of_the_batch_that_holds_the_log_start_ends_at_the_start)
{
    cut_with_each_kill(*state, 4, 5, 4);
    cut_with_each_kill(*state, 4, 4, 4);
}
