/* SPDX-License-Identifier: Apache-2.0 */
/* The bucket is away for an hour, under load: nothing is lost, .health warns, and it catches up. */
#include "backup/fixture.h"
#include "backup/restore.h"
#include "health/backup_state.h"
#include "health/lines_text.h"
#include "log/tier.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { TOPICS = 3, MINUTE_MS = 60000, BATCHES_A_MINUTE = 5 };

static const char *const topics[TOPICS] = {"plain", "tiered", "compacted"};
static const char *const configs[TOPICS] = {
    "", "remote.storage.enable=true internal.segment.bytes=4000 local.retention.bytes=4000",
    ("cleanup.policy=compact internal.segment.bytes=4000 delete.retention.ms=0 "
     "min.cleanable.dirty.ratio=0")};

static void load(struct backup_node *node, int minutes)
{
    for (; minutes > 0; minutes--) {
        for (int i = 0; i < TOPICS; i++)
            backup_node_fill(node, topics[i], 0, BATCHES_A_MINUTE);
        backup_node_run(node, MINUTE_MS);
    }
}

static bool health_has(struct backup_node *node, const char *words)
{
    struct text text = {0};
    lines_text(backup_write_health, &text, backup_node_enter(node)->broker);
    bool has = text.bytes != NULL && strstr(text.bytes, words) != NULL;
    text_done(&text);
    return has;
}

static int64_t local_start(struct backup_node *node)
{
    struct log *log;
    (void)backup_node_enter(node);
    assert_int_equal(partition_log(node_partition(&node->node, "tiered", 0), &log), ERROR_NONE);
    return log_local_start(log);
}

static int64_t count_records(struct backup_node *node, const char *topic)
{
    int64_t count = 0;
    for (const char *at = backup_node_read(node, topic, 0, false); (at = strstr(at, ":k")) != NULL;
         at++)
        count++;
    return count;
}

static void ordered(struct restore_order *order)
{
    assert_string_equal(order->failure.where, "");
}

/* A restored compacted topic may have older values too, but ends with the same records. */
static void assert_restorable(struct backup_node *node)
{
    struct backup_node *fresh = backup_node_make(node->store, 2, NULL);
    struct restore_order order = {.done = ordered};
    fresh->bucket->is_read_only = true;
    backup_node_start(fresh);
    restore_begin(backup_node_enter(fresh), &order);
    backup_node_run(fresh, MINUTE_MS);
    for (int i = 0; i < TOPICS; i++) {
        char *wanted = strdup(backup_node_read(node, topics[i], 0, false));
        const char *got = backup_node_read(fresh, topics[i], 0, false);
        if (strcmp(topics[i], "compacted") != 0)
            assert_string_equal(got, wanted);
        assert_null(strstr(got, "gone=old"));
        for (char *rest = wanted, *record; (record = strsep(&rest, " ")) != NULL;)
            assert_non_null(strstr(got, record));
        free(wanted);
    }
    backup_node_free(fresh);
}

TEST(a_bucket_is_away_for_an_hour)
{
    static const struct node_setting settings[] = {
        {"topicfs.backup.interval.ms", "10000"}, {"log.retention.check.interval.ms", "30000"}, {0}};
    struct simulated_store *store = simulated_store_new(1);
    struct backup_node *node = backup_node_new(store, 1, settings);
    for (int i = 0; i < TOPICS; i++)
        (void)backup_node_topic(node, topics[i], 1, configs[i]);
    (void)backup_node_produce(node, "compacted", 0, "gone=old");
    load(node, 10);
    assert_false(health_has(node, "backup"));
    assert_in_range(local_start(node), 1, 10 * BATCHES_A_MINUTE);

    simulated_store_faults(store)->is_away = true;
    (void)backup_node_produce(node, "compacted", 0, "gone=");
    load(node, 3);
    for (int minute = 3; minute < 60; minute++) {
        assert_true(health_has(node, "backup behind: by ") && health_has(node, "backup fails: "));
        load(node, 1);
    }
    assert_in_range(local_start(node), 1, 10 * BATCHES_A_MINUTE);
    assert_int_equal(count_records(node, "plain"), 70 * BATCHES_A_MINUTE);
    assert_true(count_records(node, "compacted") >= 60 * BATCHES_A_MINUTE);

    simulated_store_faults(store)->is_away = false;
    load(node, 3);
    assert_false(health_has(node, "backup"));
    assert_true(local_start(node) > 60 * BATCHES_A_MINUTE);
    assert_int_equal(count_records(node, "tiered"), 73 * BATCHES_A_MINUTE);
    assert_in_range(count_records(node, "compacted"), 1, 10 * BATCHES_A_MINUTE);
    assert_restorable(node);
    backup_node_free(node);
    simulated_store_free(store);
}
