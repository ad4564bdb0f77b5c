/* SPDX-License-Identifier: Apache-2.0 */
/* A damaged replica gives up its place first and its records then. What comes of it in a cluster is
 * in tests/replicate/renewal_test.c. */
#include "pair_fixture.h"
#include "partition/repair/condition.h"
#include "partition/repair/peer_read.h"
#include "partition/repair/repairing.h"
#include "partition_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <string.h>

#define LOG_PATH "orders-0/00000000000000000000.log"

enum { RECORDS = 10, LAG_MS = 30000 };

static struct peer_read *asked, *asked_for_patch;
static struct executor *executor;

/* The peer answers, and no patch fits. */
static void patch_refuse(struct timer *timer)
{
    (void)timer;
    condition_step(asked_for_patch->partition, ON_MISFIT);
    asked_for_patch->done(asked_for_patch, ERROR_NONE, &(struct peer_answer){.epoch = -1},
                          SLICE_EMPTY);
}

static enum error peer_ask(struct partition_peers *peers, struct peer_read *read)
{
    static struct timer answer = {.fire = patch_refuse};
    (void)peers;
    if (read->question.fills_hole) {
        asked_for_patch = read;
        executor_timer_start(executor, &answer, 0);
        return ERROR_NONE;
    }
    assert_null(asked);
    asked = read;
    return ERROR_NONE;
}

/* The leader ends the check of its log, which ends at `end`. */
static void leader_answers(struct partition_fixture *f, enum error error, int64_t end)
{
    const struct peer_answer answer = {.end_offset = end, .epoch = 5, .epoch_end_offset = end};
    simulated_executor_run_for(f->events, 1000);
    struct peer_read *read = asked;
    assert_non_null(read);
    struct partition *partition = read->partition;
    asked = NULL;
    read->done(read, error, &answer, SLICE_EMPTY);
    simulated_executor_run_for(f->events, 1000);
    if (error != ERROR_NONE)
        return;
    assert_false(partition_is_copied_anew(partition));
    assert_true(f->quorum.yielding && !f->quorum.sound);
    fixture_isr_ended(f, ERROR_NONE);
    simulated_executor_run_for(f->events, 1000);
}

/* This node leads with others in sync; they have all. */
static struct partition *lead(struct partition_fixture *f)
{
    struct partition_assignment assignment = fixture_assignment(0, 5, 10, "012");
    struct partition *partition = fixture_take(f, &assignment);
    static struct partition_peers peers = {peer_ask};
    executor = simulated_executor_seam(f->events);
    partition_table_peers(f->table, &peers);
    for (int i = 0; i < RECORDS; i++) {
        struct fixture_append append;
        fixture_append_start(f, partition, &append, 1, 1, FIXTURE_WAIT_MS);
        fixture_run(f);
        assert_int_equal(append.append.error, ERROR_NONE);
        fixture_append_done(&append);
    }
    fixture_progress(f, partition, 1, RECORDS, RECORDS);
    fixture_progress(f, partition, 2, RECORDS, RECORDS);
    assert_int_equal(fixture_high_watermark(partition), RECORDS);
    return partition;
}

static void rot(struct partition_fixture *f, struct partition *partition)
{
    simulated_storage_rot(f->disk, LOG_PATH, 100, 1);
    partition_suspect(partition, 0, SIZE_MAX);
    fixture_run(f);
    assert_true(partition_damage(partition) >= 0);
}

static void count_aside(void *context, const struct storage_entry *entry)
{
    *(int *)context += strncmp(entry->name, "orders-0.", strlen("orders-0.")) == 0;
}

static int copies_aside(struct partition_fixture *f)
{
    int count = 0;
    assert_int_equal(
        OUTSIDE(storage_list(simulated_storage_seam(f->disk), "", count_aside, &count)),
        ERROR_NONE);
    enum error error =
        OUTSIDE(storage_list(simulated_storage_seam(f->disk), "set-aside", count_aside, &count));
    assert_true(error == ERROR_NONE || error == ERROR_NOT_FOUND);
    return count;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

/* Whoever says so, it is looked at here: nothing is believed, nothing happens. */
TEST(a_sound_log_is_not_suspected_for_long)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    f->quorum.may_yield = true;
    partition_suspect(partition, 0, SIZE_MAX);
    fixture_run(f);
    assert_int_equal(partition_damage(partition), -1);
    fixture_expect_isr(f, NULL);
    assert_string_equal(f->reported, "");
}

/* Not a byte is moved before the quorum has agreed and the leader's log has proved whole. */
TEST(a_damaged_leader_steps_down_and_begins_anew)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    f->quorum.may_yield = true;
    rot(f, partition);
    assert_true(f->quorum.yielding && !f->quorum.sound);
    fixture_run(f);
    assert_int_equal(copies_aside(f), 0);
    assert_int_equal(fixture_end(partition), RECORDS);

    struct partition_position position;
    struct partition_assignment other = fixture_assignment(1, 6, 11, "12");
    (void)fixture_take(f, &other);
    assert_int_equal(settled_position(partition, &position), ERROR_STORAGE); /* No vote. */
    fixture_run(f);
    assert_int_equal(copies_aside(f), 0);
    assert_null(asked);
    fixture_isr_ended(f, ERROR_NONE);
    leader_answers(f, ERROR_CORRUPT_MESSAGE, RECORDS);
    assert_int_equal(fixture_end(partition), RECORDS);
    leader_answers(f, ERROR_NONE, RECORDS);
    assert_int_equal(settled_position(partition, &position), ERROR_NONE);
    assert_int_equal(position.end_offset, 0);
    assert_int_equal(partition_damage(partition), -1);
    fixture_run(f);
    assert_int_equal(copies_aside(f), 0);
    assert_true(partition_is_copied_anew(partition));

    struct partition_assignment joined = fixture_assignment(1, 6, 12, "012");
    (void)fixture_take(f, &joined);
    fixture_run(f);
    assert_false(partition_is_copied_anew(partition));
    assert_string_equal(f->reported, "log_damaged orders-0;");
}

TEST(committed_records_that_the_leader_lacks_are_set_aside)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    f->quorum.may_yield = true;
    rot(f, partition);
    struct partition_assignment other = fixture_assignment(1, 6, 11, "12");
    (void)fixture_take(f, &other);
    fixture_isr_ended(f, ERROR_NONE);
    leader_answers(f, ERROR_NONE, RECORDS - 1);
    assert_int_equal(fixture_end(partition), 0);
    assert_int_equal(copies_aside(f), 1);
    assert_string_equal(f->reported, "log_damaged orders-0;records_set_aside orders-0;");
}

/* Nobody else has the records: it leads on, takes more, and asks again now and then. */
TEST(the_last_copy_stays)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    rot(f, partition);
    fixture_expect_isr(f, NULL);
    struct fixture_append append;
    fixture_append_start(f, partition, &append, 1, 1, FIXTURE_WAIT_MS);
    fixture_run(f);
    assert_int_equal(append.append.error, ERROR_NONE);
    fixture_append_done(&append);

    f->quorum.may_yield = true;
    fixture_progress(f, partition, 1, RECORDS + 1, RECORDS + 1);
    fixture_progress(f, partition, 2, RECORDS + 1, RECORDS + 1);
    simulated_executor_run_for(f->events, LAG_MS);
    assert_true(f->quorum.yielding);
    fixture_isr_ended(f, ERROR_INELIGIBLE_REPLICA); /* They went meanwhile. */
    assert_int_equal(fixture_end(partition), RECORDS + 1);
    fixture_run(f);
    assert_int_equal(copies_aside(f), 0);
    simulated_executor_run_for(f->events, 1000);
    assert_true(f->quorum.yielding);
}

/* An unclean election after the quorum agreed: what this node has is all there is. */
TEST(who_is_elected_after_all_keeps_its_records)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    f->quorum.may_yield = true;
    rot(f, partition);
    struct partition_assignment again = fixture_assignment(0, 7, 12, "0");
    (void)fixture_take(f, &again);
    f->quorum.may_yield = false;
    fixture_isr_ended(f, ERROR_NONE);
    assert_int_equal(fixture_end(partition), RECORDS);
    fixture_run(f);
    assert_int_equal(copies_aside(f), 0);
}

/* A sync fails: whoever can is to lead, with records of which none is missing. */
static void fail_disk(struct partition_fixture *f, struct partition *partition)
{
    const struct simulated_fault fault = {.operations = SIMULATED_SYNC, .error = ERROR_STORAGE};
    struct fixture_append refused;
    f->quorum.may_yield = true;
    fixture_append_start(f, partition, &refused, 1, -1, FIXTURE_WAIT_MS);
    simulated_storage_fail(f->disk, &fault);
    fixture_run(f);
    simulated_storage_fail_end(f->disk);
    assert_int_equal(refused.append.error, ERROR_STORAGE);
    fixture_append_done(&refused);
    simulated_executor_run_for(f->events, LAG_MS);
    assert_true(f->quorum.yielding && f->quorum.sound);
}

/* The quorum was told of a sound copy and still counts upon it: first it is told better. */
TEST(what_is_found_damaged_while_it_yields_is_told_before_it_goes)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    fail_disk(f, partition);
    rot(f, partition);

    struct partition_assignment other = fixture_assignment(1, 6, 11, "12");
    other.is_eligible = true;
    (void)fixture_take(f, &other);
    fixture_isr_ended(f, ERROR_NONE);

    fixture_run(f);
    assert_int_equal(copies_aside(f), 0);
    assert_true(f->quorum.yielding && !f->quorum.sound);
    fixture_isr_ended(f, ERROR_INELIGIBLE_REPLICA);
}

/* Two whose disks failed would hand the partition to each other as fast as the quorum goes. */
TEST(a_lead_that_comes_back_is_not_handed_on_at_once)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    fail_disk(f, partition);
    struct partition_assignment other = fixture_assignment(1, 6, 11, "12");
    (void)fixture_take(f, &other);
    fixture_isr_ended(f, ERROR_NONE);

    struct partition_assignment back = fixture_assignment(0, 7, 12, "0");
    (void)fixture_take(f, &back);
    simulated_executor_run_for(f->events, 1000);
    assert_false(f->quorum.yielding);

    simulated_executor_run_for(f->events, LAG_MS);
    assert_true(f->quorum.yielding && f->quorum.sound);
    fixture_isr_ended(f, ERROR_INELIGIBLE_REPLICA);
}

/* Damage that stops a truncation half way is no failed disk: no restart is needed. */
TEST(a_truncation_that_meets_damage_begins_anew)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead(f);
    struct partition_position position;
    struct partition_assignment other = fixture_assignment(1, 6, 11, "12");
    (void)fixture_take(f, &other);
    f->quorum.may_yield = true;
    simulated_storage_rot(f->disk, LOG_PATH, 16, 1); /* The first batch's magic. */
    struct partition_divergence divergence = {.epoch = 5, .end_offset = RECORDS / 2};
    assert_int_equal(pair_truncate(f, partition, 6, divergence), ERROR_CORRUPT_MESSAGE);
    fixture_run(f);
    leader_answers(f, ERROR_NONE, RECORDS);
    assert_int_equal(settled_position(partition, &position), ERROR_NONE);
    assert_int_equal(position.end_offset, 0);
}
