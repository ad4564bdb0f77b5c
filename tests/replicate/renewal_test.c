/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas whose records rot: found, replaced by a copy of what another has, and never believed
 * again, whatever crash comes between. */
#include "log/set_aside.h"
#include "partition/repair/loss.h"
#include "partition/repair/peer_read.h"
#include "partition/repair/repairing.h"
#include "replicas_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

#define FIRST_SEGMENT "orders-0/00000000000000000000.log"

enum { RECORDS = 60, ROUND_MS = 5000 };

/* Three replicas in sync with three sealed segments or more, looked through every few seconds. */
static void make_records(struct replicas *c)
{
    c->config.log.segment_bytes = 10000;
    c->scrub_interval_ms = ROUND_MS;
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        replicas_stop(c, i, true, false);
        replicas_start(c, i);
    }
    replicas_make(c, 1, 0);
    for (int i = 0; i < RECORDS; i++)
        replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);
    assert_true(replicas_settle(c, 0, 5000));
}

static void rot(struct replicas *c, int32_t node)
{
    simulated_storage_rot(c->nodes[node].disk, FIRST_SEGMENT, 5000, 3);
}

static void count_aside(void *context, const struct storage_entry *entry)
{
    *(int *)context += strstr(entry->name, "orders-0.") != NULL ||
                       set_aside_is_former(entry->name) || strcmp(entry->name, "set-aside") == 0;
}

/* Old copies that a repair has left. */
static int copies_aside(struct replicas *c, int32_t node)
{
    int count = 0;
    assert_int_equal(
        storage_list(simulated_storage_seam(c->nodes[node].disk), "", count_aside, &count),
        ERROR_NONE);
    return count;
}

static void expect_all_sound(struct replicas *c)
{
    replicas_run_for(c, 2 * REPLICAS_LAG_MS);
    assert_true(replicas_settle(c, 0, 60000));
    replicas_expect_equal(c, 0);
    assert_int_equal(c->agreed[0].isr_count, REPLICAS_NODES);
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        struct log_damage damage;
        struct log *log;
        assert_int_equal(partition_damage(replicas_at(c, i, 0)), -1);
        assert_int_equal(settled_log(replicas_at(c, i, 0), &log), ERROR_NONE);
        assert_int_equal(log_verify(log, 0, SIZE_MAX, &damage), ERROR_NONE);
        assert_int_equal(damage.offset, -1);
        assert_int_equal(replicas_end(c, i, 0), replicas_end(c, c->agreed[0].leader, 0));
    }
    assert_true(replicas_end(c, 0, 0) >= RECORDS);
}

FIXTURE(replicas_setup, replicas_teardown);

/* Nobody reads there: it is found because everything is read again. One line tells of it. */
TEST(a_follower_that_rots_fetches_one_segment_at_most)
{
    struct replicas *c = *state;
    make_records(c);
    rot(c, 1);
    c->records_bytes = 0;
    replicas_run_for(c, 3 * ROUND_MS);
    assert_in_range(c->records_bytes, 1, c->config.log.segment_bytes);
    assert_int_equal(c->yields, 1);
    expect_all_sound(c);
    assert_string_equal(c->nodes[1].reported, "log_damaged orders-0;");
    assert_int_equal(copies_aside(c, 1), 0);
}

/* Another leads, and writes go on. */
TEST(a_leader_that_rots_gives_its_place)
{
    struct replicas *c = *state;
    make_records(c);
    rot(c, 0);
    replicas_run_for(c, 3 * ROUND_MS);
    assert_int_not_equal(c->agreed[0].leader, 0);
    replicas_append(c, c->agreed[0].leader, 0, 1, 500, -1, ERROR_NONE);
    expect_all_sound(c);
    assert_string_equal(c->nodes[0].reported, "log_damaged orders-0;");
}

/* Nobody looks by himself here: who copies finds it, and says so. */
TEST(a_leader_hears_of_its_damage_from_who_copies)
{
    struct replicas *c = *state;
    make_records(c);
    c->scrub_interval_ms = 0;
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        replicas_stop(c, i, true, false);
        replicas_start(c, i);
    }
    replicas_elect(c, 0, 0, "01");
    assert_true(replicas_settle(c, 0, 5000));
    rot(c, 0);
    replicas_stop(c, 2, true, false);
    simulated_storage_free(c->nodes[2].disk);
    c->nodes[2].disk = simulated_storage_new(77);
    c->nodes[2].broker.storage = simulated_storage_seam(c->nodes[2].disk);
    replicas_start(c, 2);
    replicas_run_for(c, 5000);
    assert_int_equal(c->yields, 0); /* Writes need both. */
    expect_all_sound(c);
    assert_string_equal(c->nodes[0].reported, "log_damaged orders-0;");
}

/* The last one in sync keeps what it has, and goes on with it, until somebody else has all. */
TEST(the_last_copy_is_kept)
{
    struct replicas *c = *state;
    c->config.min_insync_replicas = 1;
    make_records(c);
    replicas_stop(c, 1, true, false);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "0");
    rot(c, 0);
    replicas_run_for(c, 3 * ROUND_MS);
    assert_true(partition_damage(replicas_at(c, 0, 0)) > 0);
    assert_int_equal(c->yields, 0);
    replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);

    /* They have what is damaged here. */
    replicas_start(c, 1);
    replicas_start(c, 2);
    replicas_run_for(c, 3 * REPLICAS_LAG_MS);
    expect_all_sound(c);
}

/* A directory that is gone is damage like any other. */
TEST(a_missing_log_is_copied_anew)
{
    struct replicas *c = *state;
    make_records(c);
    replicas_stop(c, 1, true, false);
    assert_int_equal(storage_remove(simulated_storage_seam(c->nodes[1].disk), "orders-0"),
                     ERROR_NONE);
    replicas_start(c, 1);
    replicas_run_for(c, 2 * REPLICAS_LAG_MS);
    expect_all_sound(c);
}

/* Power cuts and clean stops from before it is found until after all is well: what was unsound is
 * never taken for sound, whoever leads. */
TEST(no_stop_brings_the_damage_back)
{
    struct replicas *c = *state;
    make_records(c);
    for (int round = 0; round < 60; round++) {
        int32_t victim = round % REPLICAS_NODES;
        rot(c, victim);
        /* Its own look is due within a second after the start, and done within milliseconds. */
        replicas_stop(c, victim, true, false);
        replicas_start(c, victim);
        replicas_run_for(c, 990 + round / 2);
        replicas_stop(c, victim, round % 2 == 0, round % 4 == 1);
        replicas_start(c, victim);
        expect_all_sound(c);
    }
}

static void restart_all(struct replicas *c)
{
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        replicas_stop(c, i, true, false);
        replicas_start(c, i);
    }
}

static void file_remove(struct replicas *c, int32_t node, const char *path)
{
    assert_int_equal(storage_remove(simulated_storage_seam(c->nodes[node].disk), path), ERROR_NONE);
}

/* Empty batches in place of lost ones would make a log smaller. */
static int64_t bytes_at(struct replicas *c, int32_t node)
{
    struct log *log;
    assert_int_equal(settled_log(replicas_at(c, node, 0), &log), ERROR_NONE);
    return log_size_bytes(log);
}

static void rot_apart(struct replicas *c)
{
    for (int32_t i = 0; i < REPLICAS_NODES; i++)
        simulated_storage_rot(c->nodes[i].disk, FIRST_SEGMENT, 2000 + 3000 * (uint64_t)i, 3);
}

/* One after the other learns of its damage. Only the first has the first batch. */
TEST(replicas_that_are_damaged_in_different_places_lose_nothing)
{
    struct replicas *c = *state;
    make_records(c);
    int64_t bytes = bytes_at(c, 0);
    c->scrub_interval_ms = 0;
    restart_all(c);
    assert_true(replicas_settle(c, 0, 5000));
    rot_apart(c);
    simulated_storage_rot(c->nodes[0].disk, FIRST_SEGMENT, 200, 3);
    simulated_storage_rot(c->nodes[1].disk, FIRST_SEGMENT, 200, 3);
    for (int32_t i = REPLICAS_NODES - 1; i >= 0; i--) {
        partition_suspect(replicas_at(c, i, 0), 0, SIZE_MAX);
        replicas_run_for(c, ROUND_MS);
    }
    expect_all_sound(c);
    assert_int_equal(bytes_at(c, 0), bytes);
}

TEST(no_crash_in_a_repair_of_all_replicas_loses_records)
{
    struct replicas *c = *state;
    make_records(c);
    int64_t bytes = bytes_at(c, 0);
    for (int round = 0; round < 40; round++) {
        rot_apart(c);
        for (int32_t i = 0; i < REPLICAS_NODES; i++)
            partition_suspect(replicas_at(c, i, 0), 0, SIZE_MAX);
        replicas_run_for(c, 4 * round);
        int32_t victim = (c->agreed[0].leader + (round % 4 == 3)) % REPLICAS_NODES;
        replicas_stop(c, victim, false, round % 2 == 1);
        replicas_start(c, victim);
        expect_all_sound(c);
        assert_int_equal(bytes_at(c, 0), bytes);
        restart_all(c); /* The recovery points are stored. */
        assert_true(replicas_settle(c, 0, 5000));
    }
}

/* Node 0 is the last in sync, and starts without that path while the others are down. */
static void last_loses(struct replicas *c, const char *path)
{
    replicas_stop(c, 1, true, false);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "0");
    replicas_stop(c, 0, true, false);
    file_remove(c, 0, path);
    replicas_start(c, 0);
    (void)partition_need_log(replicas_at(c, 0, 0), NULL);
    replicas_run_for(c, ROUND_MS);
    assert_int_equal(partition_damage(replicas_at(c, 0, 0)), 0);
    assert_false(repair_is_exhausted(replicas_at(c, 0, 0)));
    replicas_start(c, 1);
    replicas_start(c, 2);
}

TEST(the_last_in_sync_gets_lost_files_back)
{
    static const char *const paths[] = {FIRST_SEGMENT, "orders-0"};
    struct replicas *c = *state;
    make_records(c);
    int64_t bytes = bytes_at(c, 0);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        last_loses(c, paths[i]);
        expect_all_sound(c);
        assert_int_equal(bytes_at(c, 0), bytes);
        assert_string_equal(c->nodes[1].reported, "");
    }
}

static enum error read_at(struct replicas *c, int32_t node, int64_t offset)
{
    struct log_slice slice = {0};
    struct partition_offsets offsets;
    enum error error = partition_read_local(replicas_at(c, node, 0), offset, 1, true,
                                            PARTITION_READ_UNCOMMITTED, NULL, &slice, &offsets);
    log_slice_release(&slice);
    return error;
}

TEST(clients_retry_until_no_replica_proves_to_have_the_records)
{
    struct replicas *c = *state;
    make_records(c);
    restart_all(c);
    assert_true(replicas_settle(c, 0, 5000));
    for (int32_t i = 0; i < REPLICAS_NODES; i++)
        simulated_storage_rot(c->nodes[i].disk, FIRST_SEGMENT, 200, 3);
    assert_int_equal(read_at(c, 0, 0), ERROR_STORAGE);
    replicas_run_for(c, 3 * REPLICAS_LAG_MS);
    assert_int_equal(read_at(c, c->agreed[0].leader, 0), ERROR_CORRUPT_MESSAGE);
    for (int32_t i = 0; i < REPLICAS_NODES; i++)
        assert_int_equal(read_at(c, i, RECORDS - 1), ERROR_NONE);
}

TEST(a_deleted_file_is_found_long_before_the_next_scrub)
{
    struct replicas *c = *state;
    make_records(c);
    c->scrub_interval_ms = 86400000;
    restart_all(c);
    replicas_run_for(c, ROUND_MS);
    file_remove(c, 1, FIRST_SEGMENT);
    expect_all_sound(c);
    assert_string_equal(c->nodes[1].reported, "log_damaged orders-0;");
}

static void fail_calls(struct replicas *c, int32_t node, unsigned operations, const char *path)
{
    const struct simulated_fault fault = {
        .operations = operations, .path_part = path, .error = ERROR_STORAGE, .persistent = true};
    simulated_storage_fail(c->nodes[node].disk, &fault);
}

/* The fault belongs to the old files, so it ends with them. */
static void expect_replaced(struct replicas *c, int32_t node)
{
    for (int ms = 0; !partition_is_copied_anew(replicas_at(c, node, 0)); ms++) {
        assert_true(ms < 60000);
        replicas_run_for(c, 1);
    }
    simulated_storage_fail_end(c->nodes[node].disk);
    expect_all_sound(c);
    assert_int_equal(copies_aside(c, node), 0);
}

TEST(a_replica_whose_files_keep_failing_is_copied_anew)
{
    struct replicas *c = *state;
    make_records(c);
    fail_calls(c, 1, SIMULATED_SYNC, ".log");
    replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);
    expect_replaced(c, 1);

    fail_calls(c, 2, SIMULATED_WRITE, ".log");
    replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);
    expect_replaced(c, 2);

    fail_calls(c, 0, SIMULATED_READ, FIRST_SEGMENT);
    expect_replaced(c, 0);

    replicas_stop(c, 1, true, false);
    fail_calls(c, 1, SIMULATED_OPEN, FIRST_SEGMENT);
    replicas_start(c, 1);
    expect_replaced(c, 1);
}

TEST(an_offline_leader_returns_when_its_log_opens)
{
    struct replicas *c = *state;
    make_records(c);
    replicas_stop(c, 0, true, false);
    replicas_elect(c, 0, 0, "0");
    fail_calls(c, 0, SIMULATED_OPEN, "orders-0/");
    replicas_start(c, 0);
    replicas_run_for(c, REPLICAS_LAG_MS);
    assert_int_equal(partition_role(replicas_at(c, 0, 0)), PARTITION_OFFLINE);
    assert_true(partition_leads_offline(replicas_at(c, 0, 0)));
    simulated_storage_fail_end(c->nodes[0].disk);
    expect_all_sound(c);
    replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);
    assert_string_equal(c->nodes[0].reported, "partition_offline orders-0;");
}

TEST(a_follower_that_writes_need_keeps_voting)
{
    struct replicas *c = *state;
    make_records(c);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "01");
    struct partition_table *table = c->nodes[1].broker.partitions;
    partition_table_peers(table, NULL); /* As a repair that takes long. */
    rot(c, 1);
    replicas_run_for(c, 3 * ROUND_MS);
    assert_true(partition_damage(replicas_at(c, 1, 0)) > 0);
    replicas_append(c, 0, 0, 1, 500, -1, ERROR_NONE);
    replicas_stop(c, 1, false, true);
    replicas_start(c, 1);
    replicas_start(c, 2);
    expect_all_sound(c);
}

static struct partition *accepting;

static void accept_run(struct procedure *self)
{
    struct text why = {0};
    assert_int_equal(loss_accept_await(self, accepting, loss_extent_of(accepting), &why),
                     ERROR_NONE);
}

static void expect_writes(struct replicas *c, uint32_t isr_count)
{
    replicas_run_for(c, ROUND_MS);
    uint32_t yields = c->yields;
    replicas_run_for(c, 3 * REPLICAS_LAG_MS);
    assert_int_equal(c->yields, yields);
    assert_int_equal(c->agreed[0].isr_count, isr_count);
    replicas_append(c, c->agreed[0].leader, 0, 1, 500, -1, ERROR_NONE);
}

/* Each node leads once, and has a record cut that only it has. The accepted loss copies no log. */
static void expect_life_with_hole(struct replicas *c, int64_t offset)
{
    expect_writes(c, REPLICAS_NODES);
    for (int32_t i = 0; i < REPLICAS_NODES; i++) {
        replicas_elect(c, 0, i, "012");
        expect_writes(c, REPLICAS_NODES);
        assert_int_equal(read_at(c, i, offset), ERROR_CORRUPT_MESSAGE);
        memset(c->cut, true, sizeof c->cut);
        replicas_append(c, i, 0, 1, 400, 1, ERROR_NONE);
        replicas_stop(c, i, false, true);
        memset(c->cut, false, sizeof c->cut);
        replicas_elect(c, 0, (i + 1) % 3, i == 0 ? "12" : i == 1 ? "02" : "01");
        expect_writes(c, 2);
        replicas_start(c, i);
        expect_writes(c, REPLICAS_NODES);
    }
    struct procedure procedure = {0};
    accepting = replicas_at(c, c->agreed[0].leader, 0);
    c->records_bytes = 0;
    procedure_start(&procedure, c->nodes[c->agreed[0].leader].broker.executor, accept_run, NULL);
    expect_all_sound(c);
    assert_in_range(c->records_bytes, 1, 2 * c->config.log.segment_bytes);
}

static void all_lose(struct replicas *c, int32_t count, const char *path)
{
    for (int32_t i = 0; i < REPLICAS_NODES; i++)
        replicas_stop(c, i, true, false);
    for (int32_t i = 0; i < count; i++) {
        file_remove(c, i, path);
        replicas_start(c, i);
    }
}

TEST(writes_go_on_without_the_first_segment_of_all)
{
    make_records(*state);
    all_lose(*state, REPLICAS_NODES, FIRST_SEGMENT);
    expect_life_with_hole(*state, 0);
}

TEST(writes_go_on_without_the_last_segment_of_all)
{
    make_records(*state);
    all_lose(*state, REPLICAS_NODES, "orders-0/00000000000000000051.log");
    expect_life_with_hole(*state, 51);
}

TEST(writes_go_on_with_the_same_bad_batch_in_all)
{
    struct replicas *c = *state;
    c->config.min_insync_replicas = 1;
    make_records(c);
    for (int32_t i = 0; i < REPLICAS_NODES; i++)
        rot(c, i);
    replicas_run_for(c, 3 * ROUND_MS);
    expect_life_with_hole(c, 8);
}

TEST(writes_go_on_until_the_only_whole_replica_returns)
{
    struct replicas *c = *state;
    make_records(c);
    int64_t bytes = bytes_at(c, 0);
    all_lose(c, 2, FIRST_SEGMENT);
    replicas_elect(c, 0, 0, "0");
    expect_writes(c, 2);
    replicas_start(c, 2);
    expect_all_sound(c);
    assert_true(bytes_at(c, 0) > bytes);
}

/* Node 1 has dropped its log after a failed sync, and has not copied anything yet. */
static void copy_begin(struct replicas *c)
{
    struct replicas_append last_append;
    make_records(c);
    fail_calls(c, 1, SIMULATED_SYNC, ".log");
    replicas_append_start(c, 0, 0, &last_append, 1, 500, 0);
    for (int ms = 0; !partition_is_copied_anew(replicas_at(c, 1, 0)); ms++) {
        assert_true(ms < 60000);
        replicas_run_for(c, 1);
    }
    buffer_unref(last_append.batch);
    c->cut[0][1] = true;
    simulated_storage_fail_end(c->nodes[1].disk);
    replicas_run_for(c, ROUND_MS);
    replicas_stop(c, 1, false, true);
    replicas_start(c, 1);
    replicas_run_for(c, ROUND_MS);
    assert_int_equal(copies_aside(c, 1), 1);
}

TEST(a_former_log_stays_until_the_copy_is_in_sync)
{
    struct replicas *c = *state;
    copy_begin(c);
    c->agreed[0].doubted_epoch = c->agreed[0].leader_epoch + 1; /* But this leader lacks nothing. */
    replicas_elect(c, 0, 2, "2");
    c->cut[0][1] = false;
    expect_all_sound(c);
    assert_int_equal(copies_aside(c, 1), 0);
}

TEST(a_former_log_is_set_aside_if_the_unfinished_copy_leads)
{
    struct replicas *c = *state;
    copy_begin(c);
    replicas_stop(c, 0, false, true);
    replicas_stop(c, 2, false, true);
    c->agreed[0].doubted_epoch = c->agreed[0].leader_epoch + 1;
    replicas_elect(c, 0, 1, "1");
    replicas_run_for(c, ROUND_MS);
    assert_non_null(strstr(c->nodes[1].reported, "records_set_aside orders-0;"));
    assert_int_equal(copies_aside(c, 1), 1);
}

TEST(a_former_log_goes_when_the_disk_is_full)
{
    struct replicas *c = *state;
    copy_begin(c);
    partition_table_full(c->nodes[1].broker.partitions, true);
    replicas_run_for(c, ROUND_MS);
    assert_int_equal(copies_aside(c, 1), 0);
}

TEST(a_distrusted_leader_is_set_aside_and_copied_anew)
{
    struct replicas *c = *state;
    make_records(c);
    repair_distrust(replicas_at(c, 0, 0));
    expect_all_sound(c);
    assert_string_equal(c->nodes[0].reported, "records_set_aside orders-0;");
}

TEST(the_last_distrusted_replica_stays_for_the_others)
{
    struct replicas *c = *state;
    make_records(c);
    for (int32_t i = 0; i < REPLICAS_NODES; i++)
        repair_distrust(replicas_at(c, i, 0));
    expect_all_sound(c);
}
