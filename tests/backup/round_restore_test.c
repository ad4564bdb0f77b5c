/* SPDX-License-Identifier: Apache-2.0 */
/* A restore that begins and ends within one round. */
#include "backup/fixture.h"
#include "backup/restore.h"
#include "backup/rounds.h"
#include "tests/test.h"

#include <string.h>

static bool has_ended;

static void save_ended(struct rounds_save *save)
{
    assert_int_equal(save->error, ERROR_NONE);
    has_ended = true;
}

static void restore_begun(struct restore_order *order)
{
    assert_string_equal(order->failure.where, "");
}

TEST(test_the_topic_is_not_saved_as_empty)
{
    static const struct node_setting rarely[] = {
        {"topicfs.backup.piece.bytes", "16777216"}, {"topicfs.backup.interval.ms", "3600000"}, {0}};
    struct simulated_store *store = simulated_store_new(1);
    struct backup_node *node = backup_node_new(store, 1, rarely);
    struct rounds_save first = {.done = save_ended}, second = first;
    (void)backup_node_topic(node, "orders", 1, "");
    (void)backup_node_produce(node, "orders", 0, "a");
    backup_node_configure(node, NULL, "topicfs.backup.piece.ms=10");
    backup_node_run(node, 60000);
    rounds_save_start(backup_node_enter(node), &first);
    backup_node_until_set(node, &has_ended);

    backup_node_configure(node, NULL, "topicfs.backup.piece.ms=3600000");
    (void)backup_node_produce(node, "orders", 0, "b");
    simulated_store_faults(store)->held = "/tails/";
    simulated_store_faults(store)->holds_only_puts = true;
    has_ended = false;
    rounds_save_start(backup_node_enter(node), &second);
    backup_node_run(node, 100);
    struct restore_order order = {.topic = "orders", .new_name = "copy", .done = restore_begun};
    restore_begin(backup_node_enter(node), &order);
    backup_node_run(node, 2000);
    assert_non_null(strstr(node->reports, "restore_done"));
    assert_false(has_ended);
    simulated_store_faults(store)->held = NULL;
    backup_node_until_set(node, &has_ended);

    struct backup *backup = backup_node_enter(node);
    struct uuid id = catalog_topic_find(backup->broker->catalog, slice_of("copy"))->id;
    assert_non_null(checkpoint_row_find(rounds_newest(backup), &id, 0));
    assert_int_equal(checkpoint_row_find(rounds_newest(backup), &id, 0)->end_offset, 1);
    backup_node_free(node);
    simulated_store_free(store);
}
