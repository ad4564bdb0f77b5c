/* SPDX-License-Identifier: Apache-2.0 */
/* The last replica in sync is damaged, and the others are behind it or compacted differently. */
#include "log/log_state.h"
#include "partition/mirrored.h"
#include "partition/repair/loss.h"
#include "partition/repair/peer_read.h"
#include "partition/repair/repairing.h"
#include "record/build.h"
#include "replicas_fixture.h"
#include "sim/settled.h"

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

/* A segment holds ten records. */
enum { KEY_BYTES = 900, SEGMENT_BYTES = 10000, DAY_MS = 86400000, REPAIR_MS = 20000 };

static void begin(struct replicas *c, bool is_compacted, int64_t delete_retention_ms)
{
    c->config.min_insync_replicas = 1;
    c->config.log.segment_bytes = SEGMENT_BYTES;
    c->config.log.compact_enabled = is_compacted;
    c->config.log.max_compaction_lag_ms = INT64_MAX;
    c->config.log.delete_retention_ms = delete_retention_ms;
    replicas_make(c, 1, 0);
}

static void put_done(struct partition_append *append)
{
    container_of(append, struct replicas_append, append)->done++;
}

static void put_as(struct replicas *c, struct batch_options options, int64_t key,
                   struct slice value)
{
    const uint8_t bytes[KEY_BYTES] = {(uint8_t)key};
    struct batch_builder builder;
    struct replicas_append one = {0};
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS,
                                               slice_from(bytes, sizeof bytes), value),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &one.batch), ERROR_NONE);
    batch_builder_done(&builder);
    one.append = (struct partition_append){.buffer = one.batch,
                                           .batch = one.batch->data,
                                           .size = one.batch->size,
                                           .acks = -1,
                                           .timeout_ms = 60000,
                                           .done = put_done};
    assert_int_equal(batch_validate_log(one.batch->data, one.batch->size,
                                        CODEC_DECOMPRESSED_BYTES_MAX, NULL, &one.append.facts),
                     ERROR_NONE);
    partition_append(replicas_at(c, 0, 0), &one.append);
    while (one.done == 0)
        replicas_run_for(c, 1);
    assert_int_equal(one.append.error, ERROR_NONE);
    buffer_unref(one.batch);
}

static void put(struct replicas *c, int64_t key, struct slice value)
{
    put_as(c, batch_options_default(), key, value);
}

/* The key of each record is its offset. */
static void put_until(struct replicas *c, int64_t end)
{
    for (int64_t offset = replicas_end(c, 0, 0); offset < end; offset++)
        put(c, offset, slice_of("v"));
    assert_true(replicas_settle(c, 0, 5000));
}

static bool has_record(struct replicas *c, int32_t node, int64_t offset)
{
    struct log *log;
    struct log_slice slice;
    struct batch_header header;
    uint8_t bytes[BATCH_HEADER_BYTES];
    size_t size;
    assert_int_equal(settled_log(replicas_at(c, node, 0), &log), ERROR_NONE);
    assert_int_equal(log_read(log, offset, 1, true, LOG_READ_END, NULL, &slice), ERROR_NONE);
    assert_int_equal(storage_read(slice.file, slice.position, bytes, sizeof bytes, &size),
                     ERROR_NONE);
    log_slice_release(&slice);
    assert_int_equal(batch_header_peek(bytes, size, &header), ERROR_NONE);
    return header.base_offset == offset && header.record_count == 1;
}

/* Until the node's next start. */
static void cleaner_run(struct replicas *c, int32_t node)
{
    const struct partition_cleaner_options options = {
        .enabled = true, .map_bytes = 1 << 16, .buffer_bytes = 1 << 16};
    partition_table_configure_cleaner(c->nodes[node].broker.partitions, &options);
    replicas_run_for(c, 2000);
}

static void followers_stop(struct replicas *c)
{
    replicas_stop(c, 1, true, false);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "0");
}

static void start_without(struct replicas *c, int32_t node, const char *path)
{
    assert_int_equal(storage_remove(simulated_storage_seam(c->nodes[node].disk), path), ERROR_NONE);
    replicas_start(c, node);
    (void)partition_need_log(replicas_at(c, node, 0), NULL);
}

/* The followers return after that. */
static void leader_loses(struct replicas *c, int segment)
{
    char path[64];
    (void)snprintf(path, sizeof path, "orders-0/%020d.log", segment);
    replicas_stop(c, 0, true, false);
    start_without(c, 0, path);
    replicas_run_for(c, 100);
    assert_int_equal(partition_damage(replicas_at(c, 0, 0)), segment);
    replicas_start(c, 1);
    replicas_start(c, 2);
    replicas_run_for(c, REPAIR_MS);
}

static void leader_crashes(struct replicas *c)
{
    replicas_stop(c, 0, false, true);
    replicas_start(c, 0);
    replicas_run_for(c, REPAIR_MS);
}

/* The tombstone at 25 deletes the value at 5. The nodes from `first` to `last` compact twice. */
static void key_delete(struct replicas *c, int32_t first, int32_t last)
{
    put_until(c, 25);
    put(c, 5, SLICE_NULL);
    for (int end = 35; end <= 45; end += 10) {
        put_until(c, end);
        for (int32_t node = first; node <= last; node++)
            cleaner_run(c, node);
    }
    assert_false(has_record(c, first, 5));
}

static void a_value_that_a_patch_brings_back_is_deleted_again(void **state)
{
    struct replicas *c = *state;
    begin(c, true, DAY_MS);
    key_delete(c, 0, 0);
    followers_stop(c);
    leader_loses(c, 0);
    assert_true(has_record(c, 0, 5));
    leader_crashes(c);
    cleaner_run(c, 0);
    assert_false(has_record(c, 0, 5));
}

static void expect_refused(struct replicas *c, int32_t first, int32_t last, int segment)
{
    begin(c, true, 0);
    key_delete(c, first, last);
    for (int32_t node = first; node <= last; node++) {
        assert_false(has_record(c, node, 25));
        partition_table_configure_cleaner(c->nodes[node].broker.partitions,
                                          &(struct partition_cleaner_options){0});
        assert_int_equal(log_directory_note_cleaned(c->nodes[node].directory, "orders", 0, 0),
                         ERROR_NONE);
    }
    followers_stop(c);
    c->may_not_join[1] = c->may_not_join[2] = true;
    leader_loses(c, segment);
    assert_int_equal(partition_damage(replicas_at(c, 0, 0)), segment);
    assert_true(repair_is_exhausted(replicas_at(c, 0, 0)));

    /* A whole replica takes over as soon as it is in sync, and is then copied. */
    c->may_not_join[1] = false;
    replicas_run_for(c, REPAIR_MS);
    assert_int_equal(partition_damage(replicas_at(c, 0, 0)), -1);
    assert_int_equal(has_record(c, 0, 5), has_record(c, 0, 25));
}

static void a_leader_that_forgot_its_compaction_takes_no_deleted_value(void **state)
{
    expect_refused(*state, 0, 0, 0);
}

static void a_peer_that_forgot_its_compaction_replaces_no_tombstone(void **state)
{
    expect_refused(*state, 1, 2, 20);
}

static void logs_that_are_compacted_alike_fill_each_other(void **state)
{
    struct replicas *c = *state;
    begin(c, true, 0);
    key_delete(c, 0, 2);
    followers_stop(c);
    leader_loses(c, 20);
    assert_true(has_record(c, 0, 29));
}

static void old_logs_without_a_missing_record_fill_each_other(void **state)
{
    struct replicas *c = *state;
    begin(c, true, 0);
    put_until(c, 35);
    followers_stop(c);
    leader_loses(c, 10);
    assert_true(has_record(c, 0, 19));

    /* Also where the open log finds the damage, and in a header. */
    followers_stop(c);
    c->may_not_join[1] = true;
    simulated_storage_rot(c->nodes[0].disk, "orders-0/00000000000000000020.log", 6, 1);
    partition_suspect(replicas_at(c, 0, 0), 0, SIZE_MAX);
    replicas_run_for(c, 1000);
    assert_int_equal(partition_damage(replicas_at(c, 0, 0)), 20);
    replicas_start(c, 1);
    replicas_run_for(c, REPAIR_MS);
    assert_true(has_record(c, 0, 20));
}

static void expect_prefix(struct replicas *c, int64_t end)
{
    begin(c, false, 0);
    put_until(c, 17);
    followers_stop(c);
    put_until(c, end);
    leader_loses(c, 10);
    for (int round = 0; round < 2; round++) {
        struct loss_extent loss = loss_extent_of(replicas_at(c, 0, 0));
        assert_int_equal(loss.offset, 17);
        assert_int_equal(loss.end_offset, end < 20 ? end : 20);
        assert_true(repair_is_exhausted(replicas_at(c, 0, 0)));
        for (int64_t offset = 0; offset < 17; offset++)
            assert_true(has_record(c, 0, offset));
        leader_crashes(c);
    }
}

static void followers_that_are_behind_fill_the_beginning_of_a_hole(void **state)
{
    expect_prefix(*state, 35);
}

static void followers_that_are_behind_fill_the_beginning_of_the_last_segment(void **state)
{
    expect_prefix(*state, 18);
}

static void expect_lost(struct replicas *c, int64_t offset, int64_t end, int64_t count)
{
    for (int round = 0; round < 2; round++) {
        struct loss_extent loss = loss_extent_of(replicas_at(c, 0, 0));
        assert_int_equal(loss.offset, offset);
        assert_int_equal(loss.end_offset, end);
        assert_int_equal(loss.lost_offsets, count);
        assert_true(repair_is_exhausted(replicas_at(c, c->agreed[0].leader, 0)));
        leader_crashes(c);
    }
}

static void followers_fill_a_hole_around_the_batches_that_they_lack(void **state)
{
    struct replicas *c = *state;
    const char *path = "orders-0/00000000000000000010.log";
    begin(c, false, 0);
    put_until(c, 35);
    followers_stop(c);
    /* Both lack the records 10 and 14, and each lacks one more. */
    for (int32_t node = 1; node <= 2; node++) {
        simulated_storage_rot(c->nodes[node].disk, path, 500, 1);
        simulated_storage_rot(c->nodes[node].disk, path, 4500, 1);
        simulated_storage_rot(c->nodes[node].disk, path, node == 1 ? 1500 : 5500, 1);
    }
    leader_loses(c, 10);
    expect_lost(c, 10, 15, 2);
    for (int64_t offset = 11; offset < 35; offset++)
        assert_true(offset == 14 || has_record(c, 0, offset));
}

static void a_lost_directory_is_filled_behind_a_segment_that_all_lack(void **state)
{
    struct replicas *c = *state;
    begin(c, false, 0);
    put_until(c, 35);
    followers_stop(c);
    replicas_stop(c, 0, true, false);
    start_without(c, 0, "orders-0");
    start_without(c, 1, "orders-0/00000000000000000000.log");
    start_without(c, 2, "orders-0/00000000000000000000.log");
    replicas_run_for(c, REPAIR_MS);
    expect_lost(c, 0, 10, 10);
    assert_true(has_record(c, 0, 10) && has_record(c, 0, 34));
}

static void a_lost_directory_takes_no_record_that_was_never_committed(void **state)
{
    struct replicas *c = *state;
    begin(c, false, 0);
    replicas_elect(c, 0, 1, "012");
    replicas_append(c, 1, 0, 1, 500, -1, ERROR_NONE);
    assert_true(replicas_settle(c, 0, 5000));
    replicas_stop(c, 0, true, false);
    replicas_stop(c, 2, true, false);
    replicas_append(c, 1, 0, 1, 500, 1, ERROR_NONE); /* Only node 1 has this record at offset 1. */
    replicas_stop(c, 1, true, false);
    replicas_start(c, 0);
    replicas_elect(c, 0, 0, "0");
    put_until(c, 5);
    replicas_stop(c, 0, true, false);
    start_without(c, 0, "orders-0");
    replicas_start(c, 1);
    replicas_start(c, 2);
    replicas_run_for(c, REPAIR_MS);
    expect_lost(c, 1, 5, 4);
    assert_true(has_record(c, 0, 0));
}

static void directory_lose_in_crash(struct replicas *c)
{
    begin(c, false, 0);
    put_until(c, 15);
    followers_stop(c);
    replicas_stop(c, 0, true, false);
    replicas_start(c, 0);
    put_until(c, 16);
    replicas_stop(c, 0, false, false);
    start_without(c, 0, "orders-0");
    replicas_run_for(c, REPAIR_MS);
    assert_true(partition_leads_offline(replicas_at(c, 0, 0)));
    assert_false(repair_is_exhausted(replicas_at(c, 0, 0)));
}

static void a_leader_without_a_known_end_asks_for_an_election(void **state)
{
    struct replicas *c = *state;
    directory_lose_in_crash(c);
    start_without(c, 1, "orders-0");
    replicas_start(c, 2);
    replicas_run_for(c, REPAIR_MS);
    assert_true(repair_needs_election(replicas_at(c, 0, 0)));
    assert_false(repair_is_exhausted(replicas_at(c, 0, 0)));
    replicas_stop(c, 0, true, false);
    replicas_elect(c, 0, 2, "2");
    replicas_start(c, 0);
    replicas_run_for(c, REPAIR_MS);
    assert_int_equal(c->agreed[0].isr_count, REPLICAS_NODES);
    assert_true(has_record(c, 0, 14));
}

static void the_loss_of_all_directories_can_be_accepted(void **state)
{
    struct replicas *c = *state;
    directory_lose_in_crash(c);
    start_without(c, 1, "orders-0");
    start_without(c, 2, "orders-0");
    replicas_run_for(c, REPAIR_MS);
    assert_true(repair_is_exhausted(replicas_at(c, 0, 0)));
}

enum { CHECKED_LOGS = 16 };

struct slow_peers {
    struct partition_peers peers;
    struct peer_read *reads[CHECKED_LOGS + 1];
    int count;
};

static enum error read_hold(struct partition_peers *peers, struct peer_read *read)
{
    struct slow_peers *slow = container_of(peers, struct slow_peers, peers);
    slow->reads[slow->count++] = read;
    return ERROR_NONE;
}

static void a_leader_does_not_wait_for_the_repairs_of_followers(void **state)
{
    struct replicas *c = *state;
    struct slow_peers slow = {.peers.read = read_hold};
    replicas_make(c, CHECKED_LOGS + 1, 0);
    partition_table_peers(c->nodes[0].broker.partitions, &slow.peers);
    for (uint32_t i = 0; i <= CHECKED_LOGS; i++) {
        char path[64];
        replicas_append(c, 0, i, 1, 500, -1, ERROR_NONE);
        if (i == CHECKED_LOGS) {
            c->may_not_join[1] = c->may_not_join[2] = true;
            replicas_elect(c, i, 0, "0");
        }
        (void)snprintf(path, sizeof path, "orders-%u/%020d.log", i, 0);
        simulated_storage_rot(c->nodes[0].disk, path, 200, 3);
        partition_suspect(replicas_at(c, 0, i), 0, SIZE_MAX);
        replicas_run_for(c, 2000);
    }
    bool fills = false;
    partition_table_peers(c->nodes[0].broker.partitions, NULL);
    for (int i = 0; i < slow.count; i++) {
        fills |= partition_index(slow.reads[i]->partition) == CHECKED_LOGS;
        slow.reads[i]->done(slow.reads[i], ERROR_CLOSING, NULL, SLICE_EMPTY);
    }
    assert_true(fills && slow.count > 1);
}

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

static void an_aborted_record_that_a_patch_brings_back_stays_aborted(void **state)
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

/* The log starts inside its first batch. The power fails at each moment of the repair. */
static void a_lost_directory_comes_back_in_segments_of_the_usual_size(void **state)
{
    struct replicas *c = *state;
    struct log *log;
    begin(c, false, 0);
    replicas_append(c, 0, 0, 4, 100, -1, ERROR_NONE);
    put_until(c, 25);
    replicas_elect(c, 0, 0, "012");
    put_until(c, 45);
    c->may_not_join[1] = c->may_not_join[2] = true;
    replicas_elect(c, 0, 0, "0");
    for (int ms = 0; ms < 40; ms++) {
        assert_int_equal(settled_log(replicas_at(c, 0, 0), &log), ERROR_NONE);
        assert_int_equal(OUTSIDE(log_start_advance(log, 2)), ERROR_NONE);
        replicas_stop(c, 0, true, false);
        start_without(c, 0, "orders-0");
        while (partition_damage(replicas_at(c, 0, 0)) < 0 ||
               partition_leads_offline(replicas_at(c, 0, 0)))
            replicas_run_exactly(c, 1);
        replicas_run_exactly(c, ms);
        leader_crashes(c);
        assert_int_equal(partition_damage(replicas_at(c, 0, 0)), -1);
        assert_int_equal(settled_log(replicas_at(c, 0, 0), &log), ERROR_NONE);
        assert_int_equal(log->segment_count, 5);
        assert_int_equal(log_start_offset(log), 2);
        for (int64_t offset = 4; offset < 45; offset++)
            assert_true(has_record(c, 0, offset));
    }
}

static void a_transaction_that_is_aborted_behind_its_hole_is_aborted_after_the_patch(void **state)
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

static void the_next_leader_keeps_no_record_whose_abort_was_given_up(void **state)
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

static void a_replica_that_is_to_be_copied_anew_first_fills_its_leader(void **state)
{
    struct replicas *c = *state;
    begin(c, false, 0);
    put_until(c, 25);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "01");
    simulated_storage_rot(c->nodes[0].disk, "orders-0/00000000000000000000.log", 5500, 1);
    repair_distrust(replicas_at(c, 1, 0));
    replicas_run_for(c, REPAIR_MS);
    assert_int_equal(c->agreed[0].isr_count, 2);
    assert_true(has_record(c, 0, 5) && has_record(c, 1, 5));
}

static void replicas_that_have_followed_a_rewind_fill_each_other(void **state)
{
    struct replicas *c = *state;
    begin(c, false, 0);
    struct partition_mirroring mirroring = {.rewinds = {1, {c->agreed[0].leader_epoch + 1}, {0}}};
    replicas_elect(c, 0, 0, "012");
    replicas_elect(c, 0, 0, "012");
    put_until(c, 35);
    followers_stop(c);
    replicas_stop(c, 0, true, false);
    start_without(c, 0, "orders-0/00000000000000000010.log");
    start_without(c, 1, "orders-0/00000000000000000020.log");
    for (int32_t node = 0; node < 2; node++)
        partition_set_mirroring(replicas_at(c, node, 0), mirroring);
    replicas_run_for(c, REPAIR_MS);
    assert_true(has_record(c, 0, 10) && has_record(c, 1, 20));
}

#define FILLING_TEST(name) cmocka_unit_test_setup_teardown(name, replicas_setup, replicas_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FILLING_TEST(a_value_that_a_patch_brings_back_is_deleted_again),
        FILLING_TEST(a_leader_that_forgot_its_compaction_takes_no_deleted_value),
        FILLING_TEST(a_peer_that_forgot_its_compaction_replaces_no_tombstone),
        FILLING_TEST(logs_that_are_compacted_alike_fill_each_other),
        FILLING_TEST(old_logs_without_a_missing_record_fill_each_other),
        FILLING_TEST(followers_that_are_behind_fill_the_beginning_of_a_hole),
        FILLING_TEST(followers_that_are_behind_fill_the_beginning_of_the_last_segment),
        FILLING_TEST(followers_fill_a_hole_around_the_batches_that_they_lack),
        FILLING_TEST(a_lost_directory_is_filled_behind_a_segment_that_all_lack),
        FILLING_TEST(a_lost_directory_takes_no_record_that_was_never_committed),
        FILLING_TEST(a_leader_without_a_known_end_asks_for_an_election),
        FILLING_TEST(the_loss_of_all_directories_can_be_accepted),
        FILLING_TEST(a_leader_does_not_wait_for_the_repairs_of_followers),
        FILLING_TEST(an_aborted_record_that_a_patch_brings_back_stays_aborted),
        FILLING_TEST(a_lost_directory_comes_back_in_segments_of_the_usual_size),
        FILLING_TEST(a_transaction_that_is_aborted_behind_its_hole_is_aborted_after_the_patch),
        FILLING_TEST(the_next_leader_keeps_no_record_whose_abort_was_given_up),
        FILLING_TEST(a_replica_that_is_to_be_copied_anew_first_fills_its_leader),
        FILLING_TEST(replicas_that_have_followed_a_rewind_fill_each_other),
    };
    return cmocka_run_group_tests_name("filling", tests, NULL, NULL);
}
