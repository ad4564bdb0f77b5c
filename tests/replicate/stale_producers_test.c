/* SPDX-License-Identifier: Apache-2.0 */
/* A follower keeps no producer state from records that its leader never had, also when the records
 * that would show the divergence are deleted. Nor does it keep a transaction open for good that its
 * leader has never seen. */
#include "partition/mirrored.h"
#include "record/build.h"
#include "replicate/replicas_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

enum { IDEMPOTENT = 7, TRANSACTIONAL = 8 };

static void produced(struct partition_append *append)
{
    container_of(append, struct replicas_append, append)->done++;
}

/* Writes one record to node 0. */
static void produce(struct replicas *c, int64_t producer_id, int32_t sequence)
{
    struct batch_options options = batch_options_default();
    options.producer_id = producer_id;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    options.is_transactional = producer_id == TRANSACTIONAL;
    struct batch_builder builder;
    struct replicas_append append = {0};
    batch_builder_init(&builder, &options);
    assert_int_equal(
        batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, SLICE_NULL, slice_of("v")),
        ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &append.batch), ERROR_NONE);
    batch_builder_done(&builder);
    append.append = (struct partition_append){.buffer = append.batch,
                                              .batch = append.batch->data,
                                              .size = append.batch->size,
                                              .acks = 1,
                                              .timeout_ms = 60000,
                                              .done = produced};
    assert_int_equal(batch_validate_log(append.batch->data, append.batch->size,
                                        CODEC_DECOMPRESSED_BYTES_MAX, NULL, &append.append.facts),
                     ERROR_NONE);
    partition_append(replicas_at(c, 0, 0), &append.append);
    replicas_run_for(c, 500);
    assert_int_equal(append.done, 1);
    assert_int_equal(append.append.error, ERROR_NONE);
    buffer_unref(append.batch);
}

static struct log *log_of(struct replicas *c, int32_t node)
{
    struct log *log;
    assert_int_equal(settled_log(replicas_at(c, node, 0), &log), ERROR_NONE);
    return log;
}

static void delete_below(struct replicas *c, int32_t node, int64_t offset)
{
    int64_t low;
    assert_int_equal(settled_delete_records(replicas_at(c, node, 0), offset, &low), ERROR_NONE);
}

struct history {
    bool is_unclean;
    bool is_emptied; /* Node 0 has deleted all its records. */
    int restarts;    /* The second opening of an emptied log drops its last epoch. */
    int64_t leader_start, leader_end;
};

/* The logs part at offset 1. Node 0 ends at 4 and is cut off, and node 1 leads. */
static void diverge(struct replicas *c, struct history history)
{
    c->config.min_insync_replicas = 1;
    replicas_stop(c, 2, true, false);
    replicas_make(c, 1, 0);
    replicas_elect(c, 0, 0, "01");
    produce(c, IDEMPOTENT, 0);
    c->cut[0][1] = c->cut[1][0] = c->may_not_join[0] = c->may_not_join[1] = true;
    if (history.is_unclean)
        replicas_elect(c, 0, 0, "0");
    produce(c, IDEMPOTENT, 1);
    produce(c, TRANSACTIONAL, 0);
    produce(c, IDEMPOTENT, 2);
    if (history.is_emptied)
        delete_below(c, 0, 4);
    if (history.is_unclean)
        c->agreed[0].doubted_epoch = c->agreed[0].leader_epoch + 1;
    replicas_elect(c, 0, 1, "1");
    while (replicas_end(c, 1, 0) < history.leader_end)
        replicas_append(c, 1, 0, 1, 10, -1, ERROR_NONE);
    delete_below(c, 1, history.leader_start);
    for (int i = 0; i < history.restarts; i++) {
        replicas_stop(c, 0, true, false);
        replicas_start(c, 0);
        assert_int_equal(replicas_end(c, 0, 0), 4);
    }
}

static void reconnect(struct replicas *c)
{
    c->cut[0][1] = c->cut[1][0] = c->may_not_join[0] = false;
    replicas_run_for(c, 8000);
}

static void expect_no_stale_producer(struct replicas *c, struct history history)
{
    struct log_producer producer;
    diverge(c, history);
    reconnect(c);
    assert_int_equal(c->agreed[0].isr_count, 2);
    replicas_stop(c, 0, false, true);
    replicas_elect(c, 0, 0, "0");
    replicas_start(c, 0);
    assert_int_equal(replicas_end(c, 0, 0), history.leader_end);

    produce(c, IDEMPOTENT, 1);

    assert_int_equal(replicas_end(c, 0, 0), history.leader_end + 1);
    assert_false(log_oldest_transaction(log_of(c, 0), &producer));
}

FIXTURE(replicas_setup, replicas_teardown);

TEST(both_logs_are_empty)
{
    struct history history = {
        .is_unclean = true, .is_emptied = true, .leader_start = 4, .leader_end = 4};
    expect_no_stale_producer(*state, history);
}

TEST(a_restart_has_taken_the_epoch_of_an_empty_log)
{
    struct history history = {
        .is_unclean = true, .is_emptied = true, .restarts = 2, .leader_end = 6};
    expect_no_stale_producer(*state, history);
}

TEST(the_leader_starts_at_the_end_of_an_uncommitted_tail)
{
    expect_no_stale_producer(*state, (struct history){.leader_start = 4, .leader_end = 6});
}

TEST(the_leader_starts_inside_an_uncommitted_tail)
{
    expect_no_stale_producer(*state, (struct history){.leader_start = 3, .leader_end = 6});
}

TEST(an_empty_log_keeps_its_producers_over_a_clean_election)
{
    struct replicas *c = *state;
    struct log_producer producer;
    replicas_make(c, 1, 0);
    produce(c, IDEMPOTENT, 0);
    delete_below(c, 0, 1);
    replicas_stop(c, 0, true, false);
    replicas_elect(c, 0, 1, "12");
    replicas_start(c, 0);
    replicas_append(c, 1, 0, 1, 10, -1, ERROR_NONE);
    assert_true(replicas_settle(c, 0, 5000));

    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        assert_true(log_producer_find(log_of(c, node), IDEMPOTENT, &producer));
}

/* The leader has counted the follower's end before the follower empties its log. */
TEST(a_crash_at_any_step_keeps_the_end)
{
    bool has_failed = true;
    for (long countdown = 0; has_failed; countdown++) {
        (void)replicas_teardown(state);
        (void)replicas_setup(state);
        struct replicas *c = *state;
        diverge(c, (struct history){.leader_start = 4, .leader_end = 4});
        struct simulated_fault fault = {.operations = SIMULATED_ANY,
                                        .error = ERROR_STORAGE,
                                        .countdown = countdown,
                                        .persistent = true};
        simulated_storage_fail(c->nodes[0].disk, &fault);
        reconnect(c);
        has_failed = simulated_storage_faults_met(c->nodes[0].disk) > 0;
        replicas_stop(c, 0, false, false);
        replicas_stop(c, 1, true, false);
        replicas_start(c, 0);

        assert_int_equal(replicas_end(c, 0, 0), 4);
    }
}

/* ---- a transaction that the leader has never seen ---- */

enum { SEALED_OFFSET = 4 };

/* Offsets 1 and 2 are an open transaction. Node 1 was down, and begins its log at `start`. */
static void begin_behind(struct replicas *c, int64_t start)
{
    c->config.min_insync_replicas = 1;
    replicas_make(c, 1, 0);
    replicas_stop(c, 1, true, false);
    replicas_elect(c, 0, 0, "02");
    produce(c, IDEMPOTENT, 0);
    produce(c, TRANSACTIONAL, 0);
    produce(c, TRANSACTIONAL, 1);
    produce(c, IDEMPOTENT, 1);
    replicas_stop(c, 2, true, false); /* Its log start stays 0. */
    replicas_elect(c, 0, 0, "0");
    delete_below(c, 0, start);
    replicas_start(c, 1);
    replicas_run_for(c, 8000);
    replicas_elect(c, 0, 1, "01");
    replicas_run_for(c, 500);
    assert_int_equal(replicas_high_watermark(c, 0, 0), SEALED_OFFSET);
}

static void seal(struct replicas *c, int32_t node)
{
    struct partition_mirroring sealed = {.sealed_epoch = c->agreed[0].leader_epoch,
                                         .sealed_offset = SEALED_OFFSET};
    partition_set_mirroring(replicas_at(c, node, 0), sealed);
}

static bool is_open(struct replicas *c, int32_t node)
{
    struct log_producer producer;
    return log_oldest_transaction(log_of(c, node), &producer);
}

static void expect_all_stable(struct replicas *c, int32_t node)
{
    struct log *log = log_of(c, node);
    assert_false(is_open(c, node));
    assert_int_equal(log_stable_offset(log), log_end_offset(log));
    assert_int_equal(log_view_end(log, LOG_VIEW_COMMITTED) -
                         log_view_start(log, LOG_VIEW_COMMITTED),
                     log_view_end(log, LOG_VIEW_ALL) - log_view_start(log, LOG_VIEW_ALL));
}

TEST(a_seal_ends_a_transaction_without_records)
{
    struct replicas *c = *state;
    struct log_producer producer;
    begin_behind(c, 3);
    assert_true(is_open(c, 0) && !is_open(c, 1));

    seal(c, 0);

    expect_all_stable(c, 0);
    assert_false(log_producer_find(log_of(c, 0), TRANSACTIONAL, &producer));
    replicas_stop(c, 0, false, true); /* The opening finds the transaction again. */
    replicas_start(c, 0);
    seal(c, 0);
    replicas_run_for(c, 2000);
    expect_all_stable(c, 0);
}

TEST(a_replica_that_missed_the_seal_ends_it_when_its_start_moves)
{
    struct replicas *c = *state;
    begin_behind(c, 3);
    c->cut[2][1] = true;
    replicas_start(c, 2);
    seal(c, 2);
    assert_true(is_open(c, 2));

    c->cut[2][1] = false;
    replicas_run_for(c, 60000);

    expect_all_stable(c, 2);
}

/* As after an adoption, whose source never had the transaction. */
TEST(a_closed_copy_ends_a_transaction_with_its_last_record)
{
    struct replicas *c = *state;
    begin_behind(c, 2);
    partition_set_mirroring(replicas_at(c, 0, 0), (struct partition_mirroring){.is_closed = true});
    assert_true(is_open(c, 0));

    delete_below(c, 1, 3);
    replicas_run_for(c, 2000);

    expect_all_stable(c, 0);
}

/* The leader knows it too, and its marker must hide the record that is left. */
TEST(a_seal_keeps_a_transaction_with_a_record)
{
    struct replicas *c = *state;
    begin_behind(c, 2);

    seal(c, 0);

    assert_true(is_open(c, 0) && is_open(c, 1));
    assert_int_equal(log_stable_offset(log_of(c, 0)), 2);
}

static void marked(struct partition_marker *marker)
{
    assert_int_equal(marker->error, ERROR_NONE);
}

/* An ordinary partition needs no such rule: a leader also writes a marker that ends nothing. */
TEST(a_coordinator_ends_a_transaction_that_the_leader_never_saw)
{
    struct replicas *c = *state;
    struct partition_marker marker = {.producer_id = TRANSACTIONAL, .done = marked};
    begin_behind(c, 3);
    assert_true(is_open(c, 0) && !is_open(c, 1));

    partition_marker_write(replicas_at(c, 1, 0), &marker);
    replicas_run_for(c, 2000);

    assert_false(is_open(c, 0));
    assert_int_equal(log_stable_offset(log_of(c, 0)), SEALED_OFFSET + 1);
}
