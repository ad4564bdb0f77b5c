/* SPDX-License-Identifier: Apache-2.0 */
/* The last replica in sync is damaged, and the others are behind it or compacted differently. */
#include "filling_fixture.h"
#include "log/log_state.h"
#include "partition/mirrored.h"
#include "partition/repair/loss.h"
#include "partition/repair/peer_read.h"
#include "partition/repair/repairing.h"
#include "record/build.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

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

FIXTURE(replicas_setup, replicas_teardown);

TEST(a_value_that_a_patch_brings_back_is_deleted_again)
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

TEST(a_leader_that_forgot_its_compaction_takes_no_deleted_value)
{
    expect_refused(*state, 0, 0, 0);
}

TEST(a_peer_that_forgot_its_compaction_replaces_no_tombstone)
{
    expect_refused(*state, 1, 2, 20);
}

TEST(logs_that_are_compacted_alike_fill_each_other)
{
    struct replicas *c = *state;
    begin(c, true, 0);
    key_delete(c, 0, 2);
    followers_stop(c);
    leader_loses(c, 20);
    assert_true(has_record(c, 0, 29));
}

TEST(old_logs_without_a_missing_record_fill_each_other)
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

TEST(followers_that_are_behind_fill_the_beginning_of_a_hole)
{
    expect_prefix(*state, 35);
}

TEST(followers_that_are_behind_fill_the_beginning_of_the_last_segment)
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

TEST(followers_fill_a_hole_around_the_batches_that_they_lack)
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

TEST(a_lost_directory_is_filled_behind_a_segment_that_all_lack)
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

TEST(a_lost_directory_takes_no_record_that_was_never_committed)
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

TEST(a_leader_without_a_known_end_asks_for_an_election)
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

TEST(the_loss_of_all_directories_can_be_accepted)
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

TEST(a_leader_does_not_wait_for_the_repairs_of_followers)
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

/* The log starts inside its first batch. The power fails at each moment of the repair. */
TEST(a_lost_directory_comes_back_in_segments_of_the_usual_size)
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

TEST(a_replica_that_is_to_be_copied_anew_first_fills_its_leader)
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

TEST(replicas_that_have_followed_a_rewind_fill_each_other)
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
