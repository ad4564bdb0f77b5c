/* SPDX-License-Identifier: Apache-2.0 */
/* No replica misses a tombstone or a transaction's marker, however long it was away. Node 2 is the
 * one that lags. */
#include "log/check/segment_list.h"
#include "log/producer_budget.h"
#include "log/segment.h"
#include "partition/check/found.h"
#include "partition/cleaner.h"
#include "partition/purge.h"
#include "record/build.h"
#include "record/walk.h"
#include "replicate/replicas_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <stdio.h>

enum { KEEP_MS = 3000, BACKOFF_MS = 500, LASTING = 20, NO_TRANSACTION = -1, ABORTS = 7, COMMITS };
enum { HOUR_MS = 3600000 };

/* ---- writing ---- */

static struct partition *leader_of(struct replicas *c)
{
    return replicas_at(c, c->agreed[0].leader, 0);
}

static void produced(struct partition_append *append)
{
    container_of(append, struct replicas_append, append)->done++;
}

static void put(struct replicas *c, const char *key, struct slice value, int64_t producer_id)
{
    struct batch_options options = batch_options_default();
    if (producer_id != NO_TRANSACTION) {
        options.producer_id = producer_id;
        options.producer_epoch = 0;
        options.base_sequence = 0;
        options.is_transactional = true;
    }
    struct batch_builder builder;
    struct replicas_append append = {0};
    batch_builder_init(&builder, &options);
    assert_int_equal(
        batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, slice_of(key), value),
        ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &append.batch), ERROR_NONE);
    batch_builder_done(&builder);
    append.append = (struct partition_append){.buffer = append.batch,
                                              .batch = append.batch->data,
                                              .size = append.batch->size,
                                              .acks = -1,
                                              .timeout_ms = 60000,
                                              .done = produced};
    assert_int_equal(batch_validate_log(append.batch->data, append.batch->size,
                                        CODEC_DECOMPRESSED_BYTES_MAX, NULL, &append.append.facts),
                     ERROR_NONE);
    partition_append(leader_of(c), &append.append);
    while (append.done == 0)
        replicas_run_exactly(c, 5);
    assert_int_equal(append.append.error, ERROR_NONE);
    buffer_unref(append.batch);
}

static void marked(struct partition_marker *marker)
{
    marker->done = NULL;
}

static void transaction_end(struct replicas *c, int64_t producer_id, int16_t epoch)
{
    struct partition_marker marker = {.producer_id = producer_id,
                                      .producer_epoch = epoch,
                                      .commits = producer_id == COMMITS,
                                      .done = marked};
    partition_marker_write(leader_of(c), &marker);
    while (marker.done != NULL)
        replicas_run_exactly(c, 5);
    assert_int_equal(marker.error, ERROR_NONE);
}

static void put_lasting(struct replicas *c, int first)
{
    for (int i = first; i < first + LASTING / 2; i++) {
        char key[24];
        (void)snprintf(key, sizeof key, "lasting%d", i);
        put(c, key, slice_of("v"), NO_TRANSACTION);
    }
}

/* Long enough for several cleanings, and for all that they date to expire. */
static void days_pass(struct replicas *c)
{
    for (int day = 0; day < 4; day++) {
        for (int i = 0; i < 60; i++)
            put(c, "busy", slice_of("v"), NO_TRANSACTION);
        replicas_run_exactly(c, KEEP_MS + 2 * BACKOFF_MS);
    }
}

/* ---- reading ---- */

struct contents {
    int lasting, doomed, tombstones, markers;
};

static void batch_count(const struct batch_header *header, struct contents *contents)
{
    struct record_walk walk;
    struct record record;
    if (batch_is_control(header)) {
        contents->markers += header->producer_epoch == 0;
        return;
    }
    assert_int_equal(record_walk_init(&walk, header, NULL, CODEC_DECOMPRESSED_BYTES_MAX),
                     ERROR_NONE);
    while (record_walk_next(&walk, &record)) {
        contents->tombstones += slice_is_null(record.value);
        contents->doomed += record.key.data[0] == 'd' && !slice_is_null(record.value);
        contents->lasting += record.key.data[0] == 'l';
    }
    record_walk_done(&walk);
}

static struct log *log_of(struct replicas *c, int32_t node)
{
    struct log *log;
    assert_int_equal(settled_log(replicas_at(c, node, 0), &log), ERROR_NONE);
    return log;
}

static struct contents contents_of(struct replicas *c, int32_t node)
{
    struct contents contents = {0};
    struct log *log = log_of(c, node);
    for (int64_t offset = log_start_offset(log); offset < log_end_offset(log);) {
        struct log_slice slice;
        struct batch_header header;
        uint8_t bytes[256];
        size_t size;
        assert_int_equal(log_read(log, offset, sizeof bytes, false, LOG_READ_END, NULL, &slice),
                         ERROR_NONE);
        assert_int_equal(storage_read(slice.file, slice.position, bytes, slice.size, &size),
                         ERROR_NONE);
        log_slice_release(&slice);
        assert_int_equal(batch_header_peek(bytes, size, &header), ERROR_NONE);
        assert_int_equal(batch_header_read(bytes, header.size, &header), ERROR_NONE);
        batch_count(&header, &contents);
        offset = batch_last_offset(&header) + 1;
    }
    return contents;
}

static void expect_contents(struct replicas *c, int32_t node, bool is_purged)
{
    struct log_producer open;
    struct contents contents = contents_of(c, node);
    assert_int_equal(contents.lasting, LASTING);
    assert_int_equal(contents.doomed, 0);
    assert_int_equal(contents.tombstones, is_purged ? 0 : 1);
    assert_int_equal(contents.markers, is_purged ? 0 : 1);
    assert_false(log_oldest_transaction(log_of(c, node), &open));
}

static void expect_caught_up(struct replicas *c, uint32_t copies)
{
    replicas_run_exactly(c, 20000);
    assert_true(replicas_settle(c, 0, 0));
    expect_contents(c, 2, true);
    assert_int_equal(partition_copies(replicas_at(c, 2, 0)), copies);
}

/* ---- histories ---- */

static void restart(struct replicas *c, int32_t node, bool is_clean)
{
    replicas_stop(c, node, is_clean, !is_clean);
    replicas_start(c, node);
}

/* Node 2 has a value and an open transaction, and stops. */
static int setup(void **state)
{
    (void)replicas_setup(state);
    struct replicas *c = *state;
    c->cleaner = (struct partition_cleaner_options){true, BACKOFF_MS, 1 << 16, 4096, 0};
    c->config.compacted = c->config.log.compact_enabled = true;
    c->config.log.delete_enabled = false;
    c->config.log.segment_bytes = 4000;
    c->config.log.delete_retention_ms = KEEP_MS;
    c->config.min_insync_replicas = 1;
    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        restart(c, node, true);
    replicas_make(c, 1, 0);
    put(c, "deleted", slice_of("v"), NO_TRANSACTION);
    put(c, "dropped", slice_of("v"), ABORTS);
    put_lasting(c, 0);
    replicas_stop(c, 2, true, false);
    replicas_elect(c, 0, 0, "01");
    put_lasting(c, LASTING / 2);
    put(c, "deleted", SLICE_NULL, NO_TRANSACTION);
    transaction_end(c, ABORTS, 0);
    transaction_end(c, ABORTS, 1); /* Or its last batch would keep the first marker. */
    return 0;
}

FIXTURE(setup, replicas_teardown);

static void assign(struct replicas *c, uint32_t replica_count)
{
    c->agreed[0].replica_count = replica_count;
    replicas_elect(c, 0, 0, "01");
}

static void purge_without_node_2(struct replicas *c)
{
    assign(c, 2);
    days_pass(c);
    expect_contents(c, 0, true);
    expect_contents(c, 1, true);
    assign(c, 3);
}

/* Node 2 gets an empty disk, and copies batch by batch until it is cut off. */
static void copy_slowly(struct replicas *c, int64_t until_offset)
{
    struct replica_node *node = &c->nodes[2];
    simulated_storage_free(node->disk);
    node->disk = simulated_storage_new(9);
    node->broker.storage = simulated_storage_seam(node->disk);
    c->fetching.fetch_max_bytes = 1;
    replicas_start(c, 2);
    while (replicas_end(c, 2, 0) < until_offset)
        replicas_run_exactly(c, 1);
    c->cut[2][0] = c->cut[2][1] = true;
    replicas_run_exactly(c, 100);
}

static void copy_resume(struct replicas *c)
{
    c->cut[2][0] = c->cut[2][1] = false;
}

/* ---- the limit ---- */

TEST(an_absent_replica_holds_tombstones_but_no_values)
{
    struct replicas *c = *state;
    days_pass(c);
    restart(c, 1, false);
    replicas_elect(c, 0, 1, "01");
    days_pass(c);
    uint32_t cleanings = c->nodes[0].cleanings + c->nodes[1].cleanings;
    replicas_run_exactly(c, 10 * (int64_t)KEEP_MS);

    assert_int_equal(c->nodes[0].cleanings + c->nodes[1].cleanings, cleanings);
    expect_contents(c, 0, false);
    expect_contents(c, 1, false);
    assert_int_equal(partition_purge_holder(leader_of(c)), 2);
}

TEST(an_idle_partition_purges_after_the_return)
{
    struct replicas *c = *state;
    days_pass(c);
    restart(c, 0, true);
    restart(c, 1, true);
    replicas_start(c, 2);
    replicas_run_exactly(c, KEEP_MS - BACKOFF_MS);
    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        assert_int_equal(contents_of(c, node).tombstones, 1);
    assert_int_equal(partition_purge_holder(leader_of(c)), -1);

    replicas_run_exactly(c, 2 * (int64_t)KEEP_MS);
    expect_contents(c, 0, true);
    expect_contents(c, 1, true);
    uint32_t cleanings = c->nodes[0].cleanings;
    replicas_run_exactly(c, 10 * (int64_t)KEEP_MS);
    assert_int_equal(c->nodes[0].cleanings, cleanings);
    days_pass(c);
    expect_caught_up(c, 0);
}

/* ---- a replica that is behind the purged offset ---- */

TEST(a_replica_that_is_assigned_again_is_copied_anew)
{
    struct replicas *c = *state;
    purge_without_node_2(c);
    restart(c, 0, false);
    replicas_start(c, 2);
    expect_caught_up(c, 1);
    assert_string_equal(c->nodes[2].reported, "");
}

TEST(a_lost_list_and_another_policy_hide_no_purge)
{
    struct replicas *c = *state;
    purge_without_node_2(c);
    c->config.compacted = c->config.log.compact_enabled = false;
    replicas_stop(c, 0, true, false);
    assert_int_equal(storage_remove(c->nodes[0].broker.storage, "orders-0/" SEGMENT_LIST_FILE_NAME),
                     ERROR_NONE);
    replicas_start(c, 0);
    replicas_start(c, 2);
    expect_caught_up(c, 1);
}

TEST(an_older_copy_of_the_list_hides_no_purge)
{
    struct replicas *c = *state;
    struct storage *storage = c->nodes[0].broker.storage;
    struct segment_list list;
    struct segment_list_file file;
    days_pass(c);
    assert_int_equal(segment_list_read(storage, "orders-0", &list, &file), ERROR_NONE);
    purge_without_node_2(c);
    replicas_stop(c, 0, true, false);
    assert_int_equal(segment_list_write(storage, "orders-0", &list, true, &file), ERROR_NONE);
    segment_list_done(&list);
    replicas_start(c, 0);
    replicas_start(c, 2);
    expect_caught_up(c, 1);
}

TEST(a_crash_at_any_step_of_the_new_copy_is_harmless)
{
    bool has_failed = true;
    for (long countdown = 0; has_failed; countdown += 3) {
        (void)replicas_teardown(state);
        (void)setup(state);
        struct replicas *c = *state;
        purge_without_node_2(c);
        c->may_not_join[2] = true;
        replicas_start(c, 2);
        (void)log_of(c, 2);
        struct simulated_fault fault = {.operations = SIMULATED_ANY,
                                        .error = ERROR_STORAGE,
                                        .countdown = countdown,
                                        .persistent = true};
        simulated_storage_fail(c->nodes[2].disk, &fault);
        replicas_run_exactly(c, BACKOFF_MS - 100);
        has_failed = simulated_storage_faults_met(c->nodes[2].disk) > 0;
        restart(c, 2, false);

        replicas_run_exactly(c, 20000);
        expect_contents(c, 2, true);
        assert_true(log_purges(log_of(c, 2)).purged_offset >=
                    log_purges(log_of(c, 0)).purged_offset);
    }
}

/* ---- a slow copy ---- */

TEST(a_copy_goes_on_after_a_restart_and_with_another_leader)
{
    struct replicas *c = *state;
    purge_without_node_2(c);
    copy_slowly(c, 5);
    days_pass(c);
    restart(c, 2, true);
    replicas_elect(c, 0, 1, "01");
    copy_resume(c);
    expect_caught_up(c, 0);
}

static void cleaner_switch(struct replicas *c, int32_t node, bool is_on)
{
    struct partition_cleaner_options options = c->cleaner;
    options.enabled = is_on;
    partition_table_configure_cleaner(c->nodes[node].broker.partitions, &options);
}

TEST(a_copy_of_old_values_begins_anew_with_a_leader_that_has_purged)
{
    struct replicas *c = *state;
    cleaner_switch(c, 0, false);
    assign(c, 2);
    days_pass(c);
    assign(c, 3);
    copy_slowly(c, 5);
    assert_int_equal(contents_of(c, 2).doomed, 2);
    replicas_elect(c, 0, 1, "01");
    copy_resume(c);
    expect_caught_up(c, 1);
}

/* Nodes 0 and 1 have compacted past a marker. Only node 1 has replaced the record before it, and so
 * has purged the marker. Returns the record's offset. */
static int64_t marker_purge_on_node_1(struct replicas *c)
{
    int64_t begin = replicas_end(c, 0, 0);
    put(c, "replaced", slice_of("v"), COMMITS);
    put_lasting(c, 0);
    transaction_end(c, COMMITS, 0);
    assign(c, 2);
    replicas_run_exactly(c, 100);
    for (int32_t node = 0; node < 2; node++)
        log_producers_expire_below(log_of(c, node), replicas_end(c, node, 0));
    days_pass(c);
    cleaner_switch(c, 0, false);
    put(c, "replaced", slice_of("v"), NO_TRANSACTION);
    days_pass(c);
    return begin;
}

TEST(a_copy_goes_back_before_a_transaction_whose_marker_is_purged)
{
    struct replicas *c = *state;
    int64_t begin = marker_purge_on_node_1(c);
    assign(c, 3);
    copy_slowly(c, begin + 1);
    replicas_elect(c, 0, 1, "01");
    copy_resume(c);

    for (int ms = 0; ms < 3000; ms++) {
        replicas_run_exactly(c, 1);
        assert_true(replicas_end(c, 2, 0) > LASTING);
    }
    expect_caught_up(c, 1);
}

TEST(a_cleaning_under_way_spares_a_new_replica)
{
    struct replicas *c = *state;
    assign(c, 2);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < 60; i++)
            put(c, "busy", slice_of("v"), NO_TRANSACTION);
        replicas_run_exactly(c, KEEP_MS + 2 * BACKOFF_MS);
        cleaner_switch(c, 0, round == 1);
    }
    while (!partition_is_being_cleaned(leader_of(c)))
        assert_true(simulated_executor_step(c->nodes[0].events));
    assign(c, 3);
    replicas_run_exactly(c, KEEP_MS);
    expect_contents(c, 0, false);
}

/* ---- damage ---- */

/* Changes a byte of the first batch from this offset on. */
static void rot(struct replicas *c, int32_t node, int64_t offset)
{
    struct log_slice slice;
    char path[FILE_PATH_BYTES];
    assert_int_equal(log_read(log_of(c, node), offset, 1, true, LOG_READ_END, NULL, &slice),
                     ERROR_NONE);
    file_path(&slice.segment->place, LOG_SUFFIX, path);
    simulated_storage_rot(c->nodes[node].disk, path, slice.position + BATCH_HEADER_BYTES + 1, 1);
    log_slice_release(&slice);
}

TEST(a_patch_leaves_no_transaction_without_its_marker)
{
    struct replicas *c = *state;
    int64_t marker = marker_purge_on_node_1(c) + 1 + LASTING / 2;
    replicas_elect(c, 0, 1, "01");
    rot(c, 0, marker);
    partition_suspect(replicas_at(c, 0, 0), 0, SIZE_MAX);
    replicas_run_exactly(c, 20000);

    assert_int_equal(partition_damage(replicas_at(c, 0, 0)), -1);
    expect_contents(c, 0, true);
}

TEST(an_outdated_replica_keeps_a_record_that_its_leader_has_lost)
{
    struct replicas *c = *state;
    purge_without_node_2(c);
    replicas_stop(c, 1, true, false);
    replicas_elect(c, 0, 0, "0");
    rot(c, 0, 3);
    replicas_start(c, 2);
    replicas_run_exactly(c, 20000);

    assert_in_range(contents_of(c, 2).lasting, LASTING / 2, LASTING);
}
