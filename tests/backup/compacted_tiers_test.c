/* SPDX-License-Identifier: Apache-2.0 */
/* A topic that was compacted becomes tiered. */
#include "backup/fixture.h"
#include "partition/tiering.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

/* Compaction removes too little for the backup to upload the log again by itself. */
enum { OVERWRITTEN = 50, KEPT = 200, SETTLE_MS = 40000 };

TEST(pieces_from_before_a_compaction_are_replaced)
{
    static const struct node_setting settings[] = {{"log.retention.check.interval.ms", "1000"},
                                                   {0}};
    struct simulated_store *store = simulated_store_new(1);
    struct backup_node *node = backup_node_new(store, 1, settings);
    (void)backup_node_topic(node, "t", 1, "internal.segment.bytes=2000");
    backup_node_fill(node, "t", 0, OVERWRITTEN);
    for (int i = 0; i < KEPT; i++) {
        char words[120];
        (void)snprintf(words, sizeof words, "once%d=%0100d", i, i);
        (void)backup_node_produce(node, "t", 0, words);
    }
    (void)backup_node_checkpoint(node);
    backup_node_configure(node, "t", "cleanup.policy=compact");
    backup_node_run(node, SETTLE_MS);
    assert_non_null(strstr(node->reports, "compacted t-0"));
    char *all = strdup(backup_node_read(node, "t", 0, false));

    backup_node_configure(node, "t", "cleanup.policy=delete");
    backup_node_configure(node, "t", "remote.storage.enable=true local.retention.bytes=2000");
    backup_node_run(node, SETTLE_MS);
    assert_null(strstr(node->reports, "retention_failed"));
    assert_string_equal(backup_node_read(node, "t", 0, false), all);
    struct log *log;
    struct partition_table *table = backup_node_enter(node)->broker->partitions;
    assert_int_equal(partition_log(partition_table_find(table, slice_of("t"), 0), &log),
                     ERROR_NONE);
    assert_in_range(log_local_start(log), KEPT, KEPT + OVERWRITTEN);
    free(all);
    backup_node_free(node);
    simulated_store_free(store);
}
