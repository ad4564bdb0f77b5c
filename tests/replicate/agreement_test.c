/* SPDX-License-Identifier: Apache-2.0 */
/* The comparison of replicas. Each node leads its own copy here, so a test can give them any logs.
 */
#include "log/append_fixture.h"
#include "partition/check/scrub.h"
#include "partition/check/sums.h"
#include "partition/cleaner.h"
#include "partition/table_fixture.h"
#include "record/build.h"
#include "replicas_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

enum { DAY_MS = 86400000, NO_PRODUCER = -1 };

static struct rig {
    struct replicas *c;
    struct scrub_peers peers;
    bool is_out_of_sync;
    enum error refusal;
    uint32_t questions, results;
    int32_t sequences[REPLICAS_NODES];
    bool differs;
    struct difference noted;
} rig;

static bool replicas_give(struct scrub_peers *peers, const struct partition *partition,
                          struct replica_set *ret_replicas)
{
    (void)peers, (void)partition;
    *ret_replicas = (struct replica_set){3, {0, 1, 2}};
    return !rig.is_out_of_sync;
}

static enum error ask_await(struct procedure *self, struct scrub_peers *peers,
                            const struct partition *partition, int32_t node_id,
                            const struct sums_question *question, struct sums_answer *ret_answer)
{
    (void)peers;
    rig.questions++;
    if (pause_await(self, 2) != ERROR_NONE || !rig.c->nodes[node_id].up)
        return ERROR_NETWORK;
    if (rig.refusal != ERROR_NONE)
        return rig.refusal;
    return partition_sums_answer(replicas_at(rig.c, node_id, 0), partition_leader(partition),
                                 question, ret_answer);
}

static int64_t noted_offset(struct scrub_peers *peers, const struct partition *partition)
{
    (void)peers, (void)partition;
    return rig.differs ? rig.noted.offset : -1;
}

static enum error note_await(struct procedure *self, struct scrub_peers *peers,
                             const struct partition *partition, const struct difference *difference)
{
    (void)peers, (void)partition;
    rig.results++;
    rig.differs = difference != NULL;
    if (rig.differs)
        rig.noted = *difference;
    return pause_await(self, 2);
}

static struct partition_table *table_of(int32_t node)
{
    return rig.c->nodes[node].broker.partitions;
}

static void restart(int32_t node, bool is_clean)
{
    if (rig.c->nodes[node].up)
        replicas_stop(rig.c, node, is_clean, false);
    rig.c->partitions = 1;
    rig.c->agreed[0] = (struct partition_assignment){
        .leader = node, .replica_count = 3, .replicas = {0, 1, 2}, .isr_count = 1, .isr = {node}};
    replicas_start(rig.c, node);
    partition_table_scrub_peers(table_of(node), &rig.peers);
}

/* The nodes roll their segments at different sizes. */
static void configure(bool is_compacted)
{
    rig.c->config.compacted = rig.c->config.log.compact_enabled = is_compacted;
    for (int32_t node = 0; node < REPLICAS_NODES; node++) {
        rig.c->config.log.segment_bytes = 500 + 300 * node;
        partition_table_configure(table_of(node), "orders", &rig.c->config);
    }
}

static void begin(void **state, bool is_compacted)
{
    rig = (struct rig){.c = *state,
                       .peers = {replicas_give, ask_await, noted_offset, note_await, NULL}};
    rig.c->scrub_interval_ms = DAY_MS;
    rig.c->config.min_insync_replicas = 1;
    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        restart(node, true);
    configure(is_compacted);
    replicas_run_exactly(rig.c, 3000);
}

static void cleaner_enable(int32_t node)
{
    struct partition_cleaner_options options = {
        .enabled = true, .map_bytes = 1 << 20, .buffer_bytes = 4096};
    partition_table_configure_cleaner(table_of(node), &options);
}

static void appended(struct partition_append *append)
{
    assert_int_equal(append->error, ERROR_NONE);
    append->done = NULL;
}

/* `nodes` has a digit for each node that gets the record. */
static void put(const char *nodes, int64_t producer, const char *key, const char *value)
{
    for (; *nodes != '\0'; nodes++) {
        struct batch_options options = batch_options_default();
        struct batch_builder builder;
        struct buffer *batch;
        if (producer != NO_PRODUCER) {
            options.producer_id = producer;
            options.producer_epoch = 0;
            options.base_sequence = rig.sequences[*nodes - '0']++;
            options.is_transactional = true;
        }
        batch_builder_init(&builder, &options);
        assert_int_equal(batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, slice_of(key),
                                                   slice_of(value)),
                         ERROR_NONE);
        assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
        batch_builder_done(&builder);
        struct partition_append append = {.buffer = batch,
                                          .batch = batch->data,
                                          .size = batch->size,
                                          .acks = -1,
                                          .timeout_ms = 60000,
                                          .done = appended};
        assert_int_equal(batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX,
                                            NULL, &append.facts),
                         ERROR_NONE);
        partition_append(replicas_at(rig.c, *nodes - '0', 0), &append);
        while (append.done != NULL)
            replicas_run_exactly(rig.c, 1);
        buffer_unref(batch);
    }
}

static void fill(int count, int keys)
{
    for (int i = 0; i < count; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "key %d", i % keys);
        put("012", NO_PRODUCER, i % 13 == 0 ? NULL : key, i % 7 == 0 ? NULL : "value");
    }
}

static void marked(struct partition_marker *marker)
{
    assert_int_equal(marker->error, ERROR_NONE);
    marker->done = NULL;
}

static void mark(const char *nodes, int64_t producer, bool commits)
{
    for (; *nodes != '\0'; nodes++) {
        struct partition_marker marker = {
            .producer_id = producer, .commits = commits, .done = marked};
        partition_marker_write(replicas_at(rig.c, *nodes - '0', 0), &marker);
        while (marker.done != NULL)
            replicas_run_exactly(rig.c, 1);
    }
}

static void start_move(int32_t node, int64_t offset)
{
    assert_int_equal(settled_delete_records(replicas_at(rig.c, node, 0), offset, &offset),
                     ERROR_NONE);
}

/* Returns whether node 0 has come to a result. */
static bool compare(void)
{
    rig.results = 0;
    scrub_ask(table_of(0));
    replicas_run_exactly(rig.c, 50000);
    assert_false(scrub_figures_of(table_of(0)).is_running);
    assert_int_equal(scrub_figures_of(table_of(0)).uncompared, rig.results == 0);
    return rig.results > 0;
}

static void expect_equal(void)
{
    assert_true(compare());
    assert_false(rig.differs);
}

static void expect_difference(int64_t offset, const char *having, bool is_open_transaction)
{
    assert_true(compare());
    assert_true(rig.differs);
    assert_int_equal(rig.noted.offset, offset);
    assert_int_equal(rig.noted.is_open_transaction, is_open_transaction);
    assert_int_equal(rig.noted.having.count, strlen(having));
    assert_int_equal(rig.noted.lacking.count, REPLICAS_NODES - strlen(having));
    for (uint32_t i = 0; i < rig.noted.having.count; i++)
        assert_int_equal(rig.noted.having.nodes[i], having[i] - '0');
}

FIXTURE(replicas_setup, replicas_teardown);

/* A later value of the key does not hide it, because the topic is not compacted. */
TEST(another_value_is_named_until_it_expires)
{
    begin(state, false);
    fill(300, 5);
    expect_equal();
    put("02", NO_PRODUCER, "key 1", "right");
    put("1", NO_PRODUCER, "key 1", "wrong");
    fill(30, 5);
    expect_difference(300, "02", false);
    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        start_move(node, 301 + node);
    replicas_run_exactly(rig.c, 5000);
    assert_false(rig.differs);
}

TEST(compaction_retention_and_a_new_policy_are_no_difference)
{
    begin(state, true);
    fill(50, 9);
    put("012", 7, "key 1", "aborted");
    mark("012", 7, false);
    put("012", 7, "key 8", "committed");
    mark("012", 7, true);
    cleaner_enable(1);
    fill(50, 3);
    expect_equal();
    assert_true(partition_cleaned_offset(replicas_at(rig.c, 1, 0)) > 54);
    start_move(2, 20);
    expect_equal();
    configure(false);
    expect_equal();
    assert_int_equal(log_directory_note_cleaned(rig.c->nodes[1].directory, "orders", 0, 0),
                     ERROR_NONE);
    expect_equal();
}

/* Without a cleaner's buffer, a node has room for 48 keys. */
TEST(a_deleted_key_is_found_among_more_keys_than_fit)
{
    begin(state, true);
    fill(400, 400);
    expect_equal();
    assert_true(rig.questions > 100);
    put("01", NO_PRODUCER, "key 333", NULL);
    put("2", NO_PRODUCER, "never written", NULL);
    expect_difference(333, "2", false);
    put("012", NO_PRODUCER, "key 333", NULL);
    expect_equal();
}

TEST(an_aborted_record_that_looks_committed_is_found)
{
    begin(state, true);
    fill(20, 5);
    put("012", 7, "ann", "aborted");
    mark("01", 7, false);
    mark("2", 7, true);
    expect_difference(20, "2", false);
}

TEST(a_transaction_that_stays_open_on_one_replica_is_found)
{
    begin(state, true);
    put("012", 7, "ann", "aborted");
    fill(20, 5);
    expect_equal();
    mark("12", 7, false);
    assert_false(compare()); /* Node 0 is only behind. */
    mark("0", 8, false);
    expect_difference(0, "0", true);
}

TEST(a_busy_log_is_compared_and_compacted)
{
    begin(state, true);
    fill(20, 4);
    cleaner_enable(0);
    cleaner_enable(2);
    for (uint32_t pass = 1; pass <= 20; pass++) {
        scrub_ask(table_of(0));
        for (int i = 0; i < 100 && rig.results < pass; i++)
            fill(10, 4);
        assert_int_equal(rig.results, pass);
        assert_false(rig.differs);
        fill(20, 4);
    }
    assert_true(partition_cleaned_offset(replicas_at(rig.c, 2, 0)) > 200);
}

TEST(damage_is_no_difference)
{
    begin(state, false);
    fill(30, 5);
    simulated_storage_rot(rig.c->nodes[1].disk, "orders-0/00000000000000000000.log", 100, 1);
    expect_equal(); /* After the repair. */
    assert_int_equal(rig.results, 1);
    assert_string_equal(rig.c->nodes[1].reported, "log_damaged orders-0;");
}

TEST(a_comparison_stays_owed_until_all_can_answer)
{
    begin(state, false);
    fill(30, 5);
    rig.c->scrub_interval_ms = 1800000;
    rig.is_out_of_sync = true;
    assert_false(compare());
    assert_int_equal(rig.questions, 0);
    restart(0, false);
    rig.is_out_of_sync = false;
    rig.refusal = ERROR_CORRUPT_MESSAGE; /* It has no log, so no answer can be expected. */
    replicas_run_exactly(rig.c, 5000);
    assert_true(rig.questions > 0);
    replicas_run_exactly(rig.c, 3700000);
    assert_false(scrub_cannot_compare(replicas_at(rig.c, 0, 0)));
    assert_false(scrub_figures_of(table_of(0)).is_behind);
    rig.refusal = ERROR_NETWORK;
    replicas_run_exactly(rig.c, 3700000);
    assert_true(scrub_cannot_compare(replicas_at(rig.c, 0, 0)));
    assert_int_equal(rig.results, 0);
    rig.refusal = ERROR_NONE;
    replicas_run_exactly(rig.c, 20000);
    assert_int_equal(rig.results, 1);
}

TEST(one_replica_compares_in_each_pass)
{
    begin(state, false);
    fill(30, 5);
    rig.c->scrub_interval_ms = 60000;
    for (int32_t node = 0; node < REPLICAS_NODES; node++)
        restart(node, true);
    replicas_run_exactly(rig.c, 200000);
    assert_int_equal(rig.results, 3);
}

TEST(a_silent_asker_does_not_hold_compaction_back)
{
    struct sums_question question = {.step = SUMS_OPEN, .range.key_to = DIGEST_KEY_PLACES};
    struct sums_answer answer;
    begin(state, true);
    fill(50, 3);
    struct partition *partition = replicas_at(rig.c, 1, 0);
    assert_int_equal(partition_sums_answer(partition, 0, &question, &answer), ERROR_NONE);
    cleaner_enable(1);
    replicas_run_exactly(rig.c, 10000);
    assert_int_equal(partition_cleaned_offset(partition), -1);
    replicas_run_exactly(rig.c, 10000);
    assert_true(partition_cleaned_offset(partition) > 0);
    question.step = SUMS_BOUNDS;
    assert_int_equal(partition_sums_answer(partition, 0, &question, &answer),
                     ERROR_OFFSET_NOT_AVAILABLE);
}

TEST(a_lost_record_is_found_though_its_key_recurs)
{
    begin(state, false);
    fill(60, 3);
    replicas_stop(rig.c, 1, true, false);
    struct log_open_options options = {.storage = rig.c->nodes[1].broker.storage,
                                       .executor = rig.c->nodes[1].broker.executor,
                                       .directory = "orders-0",
                                       .config = rig.c->config.log,
                                       .clean = true,
                                       .recovery_point = 60};
    struct batch_options empty = batch_options_default();
    struct batch_builder builder;
    struct batch_facts facts;
    struct buffer *batch;
    struct log *log;
    int64_t offset;
    empty.last_offset_delta = 0;
    batch_builder_init(&builder, &empty);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    assert_int_equal(
        batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX, NULL, &facts),
        ERROR_NONE);
    assert_int_equal(log_open(&options, &log, NULL), ERROR_NONE);
    assert_int_equal(log_append(log, batch->data, batch->size, &facts, 0, &offset), ERROR_NONE);
    log_close(log, true);
    buffer_unref(batch);
    restart(1, true);
    put("02", NO_PRODUCER, "key 1", "lost on node 1");
    fill(10, 3);
    expect_difference(60, "02", false);
}

TEST(a_transaction_below_the_start_gets_time_to_end)
{
    begin(state, false);
    put("012", 7, "ann", "aborted");
    fill(20, 5);
    mark("12", 7, false);
    mark("0", 8, false);
    start_move(1, 10);
    assert_false(compare());
    replicas_run_exactly(rig.c, 3600000);
    assert_true(rig.differs && rig.noted.is_open_transaction);
    assert_int_equal(rig.noted.offset, 10);
    assert_int_equal(rig.noted.having.nodes[0], 0);
}

TEST(compaction_goes_on_between_long_steps)
{
    begin(state, true);
    fill(400, 400);
    simulated_executor_work_takes(rig.c->nodes[1].events, 1000);
    scrub_ask(table_of(0));
    replicas_run_exactly(rig.c, 100);
    uint32_t quiet_ms = 0;
    for (int i = 0; i < 1000 && quiet_ms < 30000; i++) {
        uint32_t questions = rig.questions;
        replicas_run_exactly(rig.c, 1000);
        quiet_ms = rig.questions == questions ? quiet_ms + 1000 : 0;
    }
    assert_int_equal(quiet_ms, 30000);
    assert_int_equal(rig.results, 0);
}
