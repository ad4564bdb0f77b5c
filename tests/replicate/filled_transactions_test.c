/* SPDX-License-Identifier: Apache-2.0 */
/* A patch never turns an aborted record into a committed one. */
#include "base/procedure.h"
#include "filling_fixture.h"
#include "log/log_state.h"
#include "partition/repair/loss.h"
#include "tests/test.h"

#include <string.h>

static void marker_done(struct partition_marker *marker)
{
    assert_int_equal(marker->error, ERROR_NONE);
}

static void transaction_begin(struct replicas *c, int32_t sequence, int64_t offset)
{
    struct batch_options options = batch_options_default();
    options.producer_id = 7;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    options.is_transactional = true;
    put_until(c, offset);
    put_as(c, options, offset, slice_of("v"));
}

static void transaction_end(struct replicas *c, int64_t offset, bool commits)
{
    struct partition_marker marker = {.producer_id = 7, .commits = commits, .done = marker_done};
    put_until(c, offset);
    partition_marker_write(replicas_at(c, 0, 0), &marker);
    replicas_run_for(c, 1000);
}

/* A transaction with one record at `offset`, and its marker in a later segment. */
static void transact(struct replicas *c, int32_t sequence, int64_t offset, bool commits)
{
    transaction_begin(c, sequence, offset);
    transaction_end(c, offset + 20, commits);
}

static uint32_t aborts_at(struct replicas *c, int32_t node)
{
    struct log *log;
    uint32_t count = 0;
    assert_int_equal(settled_log(replicas_at(c, node, 0), &log), ERROR_NONE);
    for (uint32_t i = 0; i < log->segment_count; i++)
        count += log->segments[i]->aborted.count;
    return count;
}

FIXTURE(replicas_setup, replicas_teardown);

TEST(an_aborted_record_that_a_patch_brings_back_stays_aborted)
{
    struct replicas *c = *state;
    begin(c, true, DAY_MS);
    transact(c, 0, 5, false);
    transact(c, 1, 30, true);
    put_until(c, 70);
    cleaner_run(c, 1);
    assert_int_equal(aborts_at(c, 1), 0);
    replicas_stop(c, 1, true, false);
    c->records_bytes = 0;
    start_without(c, 1, "orders-0/00000000000000000000.log");
    replicas_run_for(c, REPAIR_MS);
    assert_in_range(c->records_bytes, 1, 2 * SEGMENT_BYTES);
    assert_true(has_record(c, 1, 5));
    assert_int_equal(aborts_at(c, 1), 1);
}

TEST(a_transaction_that_is_aborted_behind_its_hole_is_aborted_after_the_patch)
{
    struct replicas *c = *state;
    struct log *log;
    begin(c, false, 0);
    transaction_begin(c, 0, 5);
    put_until(c, 8);
    followers_stop(c);
    replicas_stop(c, 0, false, false);
    simulated_storage_rot(c->nodes[0].disk, "orders-0/00000000000000000000.log", 5500, 1);
    replicas_start(c, 0);
    transaction_end(c, 25, false);
    put_until(c, 70);
    assert_int_equal(aborts_at(c, 0), 0);
    c->may_not_join[1] = true;
    replicas_start(c, 1);
    replicas_run_for(c, REPAIR_MS);
    assert_true(has_record(c, 0, 5));
    assert_int_equal(aborts_at(c, 0), 1);

    /* Snapshots from before a hole are right, so the rest of the log is not read again. */
    replicas_stop(c, 1, true, false);
    start_without(c, 1, "orders-0/00000000000000000000.log");
    replicas_run_for(c, REPAIR_MS);
    assert_true(has_record(c, 1, 5));
    assert_int_equal(aborts_at(c, 1), 1);
    assert_int_equal(settled_log(replicas_at(c, 1, 0), &log), ERROR_NONE);
    assert_true(log->snapshot_count >= 4);
}

static struct partition *accepting;

static void accept_run(struct procedure *self)
{
    struct text why = {0};
    assert_int_equal(loss_accept_await(self, accepting, loss_extent_of(accepting), &why),
                     ERROR_NONE);
}

TEST(the_next_leader_keeps_no_record_whose_abort_was_given_up)
{
    struct replicas *c = *state;
    struct procedure procedure = {0};
    begin(c, false, 0);
    transact(c, 0, 5, false);
    put_until(c, 50);
    followers_stop(c);
    replicas_stop(c, 0, true, false);
    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        start_without(c, node, "orders-0/00000000000000000020.log");
    replicas_run_for(c, REPAIR_MS);
    memset(c->cut, true, sizeof c->cut);
    accepting = replicas_at(c, 0, 0);
    procedure_start(&procedure, c->nodes[0].broker.executor, accept_run, NULL);
    replicas_run_for(c, 1000);
    replicas_elect(c, 0, 1, "012");
    memset(c->cut, false, sizeof c->cut);
    replicas_run_for(c, 4 * REPAIR_MS);
    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        assert_true(has_record(c, node, 4) && !has_record(c, node, 5));
}
