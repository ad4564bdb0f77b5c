/* SPDX-License-Identifier: Apache-2.0 */
/* A whole single node whose clock jumps: each kind of expiry waits, and then goes on. After a
 * correction, data with future times expires as usual. */
#include "backup/collector/collector.h"
#include "backup/fixture.h"
#include "handle/cluster/clock_state.h"
#include "health/lines_text.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

enum { MINUTE_MS = 60000 };
#define MONTH_MS INT64_C(2592000000)

static int node_setup(void **state)
{
    static const struct node_setting settings[] = {
        {"log.cleaner.backoff.ms", "5000"},
        {"log.retention.check.interval.ms", "5000"},
        {"offsets.retention.check.interval.ms", "5000"},
        {"offsets.retention.minutes", "10080"},
        {"topicfs.backup.interval.ms", "20000"},
        {"transaction.remove.expired.transaction.cleanup.interval.ms", "5000"},
        {0}};
    *state = backup_node_new(simulated_store_new(1), 1, settings);
    backup_node_topic(*state, "orders", 1, "retention.ms=604800000");
    return 0;
}

static int node_teardown(void **state)
{
    struct backup_node *node = *state;
    struct simulated_store *store = node->store;
    backup_node_free(node);
    simulated_store_free(store);
    return 0;
}

FIXTURE(node_setup, node_teardown);

static void run_with_clock(struct backup_node *node, int64_t ahead_ms, int64_t ms)
{
    simulated_executor_skew(node->node.events, ahead_ms);
    backup_node_run(node, ms);
}

static bool health_has(struct backup_node *node, const char *words)
{
    struct text text = {0};
    health_write(&text, &node->node.core.broker, 10);
    bool has = memmem(text.bytes, text.size, words, strlen(words)) != NULL;
    text_done(&text);
    return has;
}

TEST(everything_expires_only_after_the_wait)
{
    struct backup_node *node = *state;
    (void)backup_node_produce(node, "orders", 0, "one");
    backup_node_commit(node, NULL, "readers", "orders", 0, 1);
    backup_node_topic(node, "old", 1, "");
    backup_node_delete_topic(node, "old", true);
    int64_t producer_id = backup_node_producer(node, "writer").id;

    run_with_clock(node, MONTH_MS, CLOCK_WAIT_MS - MINUTE_MS);
    assert_true(health_has(node, "30 days ahead of its former time"));
    assert_string_equal(backup_node_read(node, "orders", 0, false), "0:one ");
    assert_int_equal(backup_node_committed(node, "readers", "orders", 0), 1);
    assert_int_equal(catalog_trash_count(node->node.catalog), 1);
    assert_int_equal(backup_node_producer(node, "writer").id, producer_id);

    backup_node_run(node, INT64_C(2) * MINUTE_MS);
    assert_false(health_has(node, "clock"));
    assert_string_equal(backup_node_read(node, "orders", 0, false), "");
    assert_int_equal(backup_node_committed(node, "readers", "orders", 0), -1);
    assert_int_equal(catalog_trash_count(node->node.catalog), 0);
}

TEST(data_from_a_slow_clock_outlives_its_correction)
{
    struct backup_node *node = *state;
    simulated_executor_skew(node->node.events, -MONTH_MS);
    backup_node_commit(node, NULL, "readers", "orders", 0, 0);
    backup_node_run(node, MINUTE_MS);
    assert_true(health_has(node, "30 days behind"));
    backup_node_topic(node, "old", 1, "");
    backup_node_delete_topic(node, "old", true);

    run_with_clock(node, 0, MINUTE_MS);
    assert_false(health_has(node, "clock"));
    assert_int_equal(backup_node_committed(node, "readers", "orders", 0), 0);
    assert_int_equal(catalog_trash_count(node->node.catalog), 1);
}

TEST(limits_by_size_go_on)
{
    struct backup_node *node = *state;
    backup_node_configure(node, "orders", "retention.bytes=2000 segment.bytes=1024");
    run_with_clock(node, MONTH_MS, MINUTE_MS);
    backup_node_fill(node, "orders", 0, 40);
    backup_node_run(node, MINUTE_MS);
    assert_in_range(backup_node_offsets(node, "orders", 0).log_start_offset, 20, 39);
}

static bool tombstone_outlives_cleaning(struct backup_node *node)
{
    backup_node_fill(node, "keys", 0, 40);
    backup_node_run(node, MINUTE_MS);
    return strncmp(backup_node_read(node, "keys", 0, false), "1:gone= ", 8) == 0;
}

TEST(a_tombstone_waits_too)
{
    struct backup_node *node = *state;
    backup_node_topic(node, "keys", 1, "cleanup.policy=compact segment.bytes=1024");
    (void)backup_node_produce(node, "keys", 0, "gone=1 gone=");
    assert_true(tombstone_outlives_cleaning(node));
    simulated_executor_skew(node->node.events, MONTH_MS);
    assert_true(tombstone_outlives_cleaning(node));
    backup_node_stop(node); /* A restart accepts the clock. */
    backup_node_start(node);
    assert_false(tombstone_outlives_cleaning(node));
}

TEST(transactions_keep_their_timeout)
{
    struct backup_node *node = *state;
    struct backup_producer producer = backup_node_producer(node, "writer");
    (void)backup_node_produce_in(node, &producer, "orders", 0, "committed");
    run_with_clock(node, MONTH_MS, MINUTE_MS / 2);
    assert_false(health_has(node, "transaction hangs"));
    backup_node_end(node, &producer, true);
    (void)backup_node_produce_in(node, &producer, "orders", 0, "abandoned");
    run_with_clock(node, 0, INT64_C(16) * MINUTE_MS);
    assert_int_equal(backup_node_offsets(node, "orders", 0).last_stable_offset, 4);
    assert_string_equal(backup_node_read(node, "orders", 0, true), "0:committed ");
}

/* ---- after a correction ---- */

enum { KEPT_MS = 10 * MINUTE_MS };

/* This node keeps everything for KEPT_MS. */
static int brief_node_setup(void **state)
{
    static const struct node_setting settings[] = {
        {"log.cleaner.backoff.ms", "5000"},
        {"log.retention.check.interval.ms", "5000"},
        {"log.retention.ms", "600000"},
        {"offsets.retention.check.interval.ms", "5000"},
        {"offsets.retention.minutes", "10"},
        {"topicfs.backup.grace.ms", "60000"},
        {"topicfs.backup.interval.ms", "5000"},
        {"topicfs.backup.keep.ms", "600000"},
        {"topicfs.trash.retention.ms", "600000"},
        {"transaction.remove.expired.transaction.cleanup.interval.ms", "5000"},
        {"transactional.id.expiration.ms", "600000"},
        {0}};
    *state = backup_node_new(simulated_store_new(1), 1, settings);
    backup_node_topic(*state, "orders", 1, "");
    return 0;
}

TEST_WITH(future_times_expire_as_usual, brief_node_setup, node_teardown)
{
    struct backup_node *node = *state;
    backup_node_topic(node, "plans", 1, "message.timestamp.after.max.ms=9223372036854775807");
    backup_node_topic(
        node, "tiered", 1,
        "remote.storage.enable=true internal.segment.bytes=2000 local.retention.bytes=2000");
    run_with_clock(node, MONTH_MS, MINUTE_MS);
    (void)backup_node_produce(node, "orders", 0, "future");
    (void)backup_node_produce(node, "plans", 0, "allowed");
    backup_node_fill(node, "tiered", 0, 40);
    backup_node_commit(node, NULL, "readers", "orders", 0, 1);
    for (int i = 0; i < 2; i++) {
        backup_node_topic(node, "old", 1, "");
        backup_node_delete_topic(node, "old", true);
    }
    int64_t early_id = backup_node_producer(node, "early").id;
    int64_t late_id = backup_node_producer(node, "late").id;
    backup_node_run(node, MINUTE_MS);
    backup_node_stop(node); /* The node need not remember the jump. */
    simulated_executor_skew(node->node.events, 0);
    backup_node_start(node);

    backup_node_run(node, KEPT_MS - MINUTE_MS);
    (void)backup_node_produce(node, "orders", 0, "young");
    assert_string_equal(backup_node_read(node, "orders", 0, false), "0:future 1:young ");
    assert_int_equal(backup_node_offsets(node, "tiered", 0).log_start_offset, 0);
    assert_int_equal(backup_node_committed(node, "readers", "orders", 0), 1);
    assert_int_equal(catalog_trash_count(node->node.catalog), 2);
    assert_int_equal(backup_node_producer(node, "early").id, early_id);

    backup_node_run(node, INT64_C(2) * MINUTE_MS);
    assert_string_equal(backup_node_read(node, "orders", 0, false), "1:young ");
    assert_string_equal(backup_node_read(node, "plans", 0, false), "0:allowed ");
    assert_int_equal(backup_node_offsets(node, "tiered", 0).log_start_offset, 40);
    assert_int_equal(backup_node_committed(node, "readers", "orders", 0), -1);
    assert_int_equal(catalog_trash_count(node->node.catalog), 0);
    assert_int_not_equal(backup_node_producer(node, "late").id, late_id);
}

/* All stored times then look like future ones. */
TEST(a_start_with_a_slow_clock_expires_nothing_early)
{
    struct backup_node *node = *state;
    (void)backup_node_produce(node, "orders", 0, "one");
    backup_node_commit(node, NULL, "readers", "orders", 0, 1);
    backup_node_stop(node);
    simulated_executor_skew(node->node.events, -MONTH_MS);
    backup_node_start(node);
    backup_node_run(node, MINUTE_MS);
    run_with_clock(node, 0, CLOCK_WAIT_MS + MINUTE_MS);
    assert_string_equal(backup_node_read(node, "orders", 0, false), "0:one ");
    assert_int_equal(backup_node_committed(node, "readers", "orders", 0), 1);
}

TEST_WITH(future_times_do_not_stop_compaction, brief_node_setup, node_teardown)
{
    struct backup_node *node = *state;
    backup_node_topic(node, "keys", 1,
                      "cleanup.policy=compact segment.bytes=1024 delete.retention.ms=30000");
    simulated_executor_skew(node->node.events, MONTH_MS);
    (void)backup_node_produce(node, "keys", 0, "gone=1 gone=");
    assert_true(tombstone_outlives_cleaning(node));
    backup_node_configure(node, "keys", "min.compaction.lag.ms=10000");
    backup_node_fill(node, "keys", 0, 10);
    run_with_clock(node, 0, 5000);
    assert_true(tombstone_outlives_cleaning(node));
    assert_false(tombstone_outlives_cleaning(node));
}

/* A sweep of the backup needs new checkpoints. */
static void work_with_clock(struct backup_node *node, int64_t ahead_ms, int minutes)
{
    for (int i = 0; i < 2 * minutes; i++) {
        run_with_clock(node, ahead_ms, MINUTE_MS / 2);
        backup_node_configure(node, "orders", i % 2 == 0 ? "retention.ms=-1" : "retention.ms=");
    }
}

TEST_WITH(the_backup_keeps_a_deleted_topic_for_the_usual_time, brief_node_setup, node_teardown)
{
    struct backup_node *node = *state;
    for (int deletes_first = 0; deletes_first < 2; deletes_first++) {
        backup_node_topic(node, "old", 1, "retention.ms=-1");
        backup_node_fill(node, "old", 0, 30);
        work_with_clock(node, 0, 1);
        work_with_clock(node, deletes_first ? 0 : MONTH_MS, 1);
        backup_node_delete_topic(node, "old", false);
        backup_node_run(node, MINUTE_MS / 6);
        work_with_clock(node, MONTH_MS, 1);
        work_with_clock(node, 0, 7);
        assert_true(simulated_store_count(node->store, "/pieces/") > 0);
        work_with_clock(node, 0, 8);
        assert_int_equal(simulated_store_count(node->store, "/pieces/"), 0);
    }
}

TEST(a_prune_by_time_needs_a_trusted_clock)
{
    struct backup_node *node = *state;
    for (int64_t ahead_ms = MONTH_MS; ahead_ms >= 0; ahead_ms -= MONTH_MS) {
        work_with_clock(node, ahead_ms, 2);
        int64_t now_ms = executor_wall_clock_ms(node->bucket->executor);
        struct collector_prune prune = {.before_ms = now_ms - MONTH_MS / 4};
        collector_prune_start(backup_node_enter(node), &prune);
        backup_node_run(node, MINUTE_MS);
        assert_false(prune.is_running);
        assert_int_equal(prune.checkpoints, 0);
        assert_int_equal(prune.failure.code, ahead_ms > 0 ? ERROR_INVALID_REQUEST : ERROR_NONE);
        assert_true(prune.newest.time_ms <= now_ms + MINUTE_MS);
    }
}
