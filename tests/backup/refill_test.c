/* SPDX-License-Identifier: Apache-2.0 */
/* A node goes back to a copy of its disk, and the backup is ahead of it. */
#include "backup/old_disks.h"

#include "backup/manifest/format.h"
#include "base/memory.h"
#include "catalog/deletions.h"
#include "catalog/setback.h"
#include "sim/simulated_disk.h"
#include "tests/rounds.h"
#include "tests/test.h"

#include <stdlib.h>

static void propose(struct backup_node *node, struct catalog_command command)
{
    assert_int_equal(node_propose(&node->node, &command).error, ERROR_NONE);
}

static void elect(struct backup_node *node)
{
    propose(node, (struct catalog_command){
                      .kind = CATALOG_NODE_FENCE, .node_id = NODE_ID, .fenced = true});
    propose(node, (struct catalog_command){.kind = CATALOG_NODE_FENCE, .node_id = NODE_ID});
}

/* A node whose topic `orders` has grown since `copy` was taken. */
struct grown {
    struct scene scene;
    struct backup_node *node;
    struct simulated_storage *copy;
    char *records;
};

static struct grown grown_begin(const char *config, const struct node_setting *settings)
{
    struct grown grown = {.scene = scene_new(settings)};
    grown.node = grown.scene.old;
    (void)backup_node_topic(grown.node, "orders", 2, config);
    backup_node_fill(grown.node, "orders", 0, 7);
    (void)backup_node_checkpoint(grown.node);
    grown.copy = snapshot(grown.node);
    return grown;
}

static void grown_copy_again(struct grown *grown)
{
    simulated_storage_free(grown->copy);
    grown->copy = snapshot(grown->node);
}

static void grow(struct grown *grown, int batches)
{
    backup_node_fill(grown->node, "orders", 0, batches);
    (void)backup_node_produce(grown->node, "orders", 0, "last=1");
    (void)backup_node_checkpoint(grown->node);
    free(grown->records);
    grown->records = strdup(backup_node_read(grown->node, "orders", 0, true));
}

/* After a power cut the high watermark moves with the log's first sync. */
static bool is_settled(void *context)
{
    return partition_is_settled(context);
}

static void assert_refilled(struct grown *grown)
{
    await(grown->node, RESTORE_DONE);
    backup_node_until(grown->node, is_settled, node_partition(&grown->node->node, "orders", 0));
    assert_string_equal(backup_node_read(grown->node, "orders", 0, true), grown->records);
}

static void grown_free(struct grown *grown)
{
    free(grown->records);
    simulated_storage_free(grown->copy);
    scene_free(&grown->scene);
}

/* The backup goes on from the refilled log, and finds nothing lost. */
static void grown_end(struct grown *grown)
{
    grow(grown, 6);
    assert_false(health_has(grown->node, ""));
    assert_null(strstr(grown->node->reports, "backup_ahead"));
    restore(fresh_start(&grown->scene), (struct restore_order){0});
    assert_string_equal(backup_node_read(grown->scene.fresh, "orders", 0, true), grown->records);
    grown_free(grown);
}

static const char *const configs[] = {"", "cleanup.policy=compact",
                                      "remote.storage.enable=true local.retention.bytes=1"};

TEST(test_the_records_come_back_in_every_kind_of_topic)
{
    for (int i = 0; i < 24; i++) {
        struct grown grown = grown_begin(configs[i / 8], NULL);
        if ((i & 1) != 0)
            elect(grown.node);
        grow(&grown, (i & 2) != 0 ? 20 : 0);
        if ((i & 4) != 0 && i / 8 != 1) {
            backup_node_delete_records(grown.node, "orders", 0, (i & 2) != 0 ? 18 : 3);
            grow(&grown, 0);
        }
        backup_node_commit(grown.node, NULL, "billing", "orders", 0, 8);
        (void)backup_node_checkpoint(grown.node);
        recover(grown.node, grown.copy, true);
        assert_refilled(&grown);
        assert_int_equal(backup_node_committed(grown.node, "billing", "orders", 0), 8);
        grown_end(&grown);
    }
}

TEST(test_records_that_the_cluster_had_replaced_are_cut)
{
    for (int i = 0; i < 12; i++) {
        struct grown grown = grown_begin(configs[i / 4], NULL);
        simulated_store_faults(grown.scene.store)->is_away = true;
        (void)backup_node_produce(grown.node, "orders", 0, (i & 1) != 0 ? "x=1" : "x=1 x=2 x=3");
        struct simulated_storage *deposed = snapshot(grown.node);
        go_back(grown.node, grown.copy);
        simulated_store_faults(grown.scene.store)->is_away = false;
        backup_node_start(grown.node);
        for (int k = 0; k < 3; k++)
            elect(grown.node);
        simulated_storage_free(snapshot(grown.node)); /* A restart raises the term. */
        grow(&grown, (i & 2) != 0 ? 20 : 0);
        recover(grown.node, deposed, true);
        assert_refilled(&grown);
        simulated_storage_free(deposed);
        grown_end(&grown);
    }
}

TEST(test_a_survivor_that_is_ahead_loses_nothing)
{
    struct grown grown = grown_begin("", NULL);
    struct backup_node *node = grown.node;
    struct backup_producer producer = backup_node_producer(node, "open");
    (void)backup_node_produce_in(node, &producer, "orders", 1, "undecided");
    (void)backup_node_topic(node, "deleted", 1, "");
    (void)backup_node_checkpoint(node);
    simulated_store_faults(grown.scene.store)->is_away = true;
    backup_node_delete_topic(node, "deleted", false);
    backup_node_fill(node, "orders", 0, 3);
    grown.records = strdup(backup_node_read(node, "orders", 0, true));
    grown_copy_again(&grown);
    recover(node, grown.copy, true);
    simulated_store_faults(grown.scene.store)->is_away = false;
    assert_refilled(&grown);
    assert_null(catalog_topic_find(node->node.catalog, slice_of("deleted")));
    assert_int_equal(backup_node_offsets(node, "orders", 1).log_end_offset, 1); /* No marker. */
    grown_end(&grown);
}

static void user_set(struct backup_node *node, const char *name, const char *verifier)
{
    propose(node, (struct catalog_command){
                      .kind = CATALOG_CONFIG_SET,
                      .resource = CATALOG_RESOURCE_USER,
                      .resource_name = slice_of(name),
                      .pairs = &(struct catalog_pair){slice_of("key"), slice_of(verifier)},
                      .pair_count = 1});
}

static const char *user_get(struct backup_node *node, const char *name)
{
    return config_set_get(
        catalog_resource_config(node->node.catalog, CATALOG_RESOURCE_USER, slice_of(name)), "key");
}

TEST(test_newer_topics_settings_and_users_come_back)
{
    static const char *const names[] = {"trashed", "purged", "new"};
    struct grown grown = grown_begin("retention.bytes=100000", NULL);
    struct backup_node *node = grown.node;
    struct uuid renamed = backup_node_topic(node, "before", 1, "");
    for (int i = 0; i < 2; i++) {
        (void)backup_node_topic(node, names[i], 1, "");
        (void)backup_node_produce(node, names[i], 0, "old old");
    }
    user_set(node, "removed", "1");
    user_set(node, "changed", "1");
    grown_copy_again(&grown);
    for (int i = 0; i < 3; i++) {
        if (i < 2)
            backup_node_delete_topic(node, names[i], i == 0);
        (void)backup_node_topic(node, names[i], 1, "");
        (void)backup_node_produce(node, names[i], 0, "new");
    }
    backup_node_delete_topic(node, "before", true);
    propose(node, (struct catalog_command){.kind = CATALOG_TOPIC_RESTORE,
                                           .topic_id = renamed,
                                           .topic_name = slice_of("after")});
    propose(node,
            (struct catalog_command){.kind = CATALOG_PARTITIONS_ADD,
                                     .topic_id = renamed,
                                     .expected_count = 1,
                                     .assignments = &(struct catalog_assignment){{NODE_ID}, 1},
                                     .assignment_count = 1});
    (void)backup_node_produce(node, "after", 1, "new");
    backup_node_configure(node, "orders", "retention.bytes= retention.ms=86400000");
    user_set(node, "removed", NULL);
    user_set(node, "changed", "2");
    grow(&grown, 0);
    recover(node, grown.copy, true);
    assert_refilled(&grown);
    for (int i = 0; i < 3; i++)
        assert_string_equal(backup_node_read(node, names[i], 0, true), "0:new ");
    assert_string_equal(backup_node_read(node, "after", 1, true), "0:new ");
    assert_non_null(catalog_trash_former(node->node.catalog, slice_of("trashed")));
    const struct config_set *config =
        catalog_topic_find(node->node.catalog, slice_of("orders"))->config;
    assert_null(config_set_get(config, "retention.bytes"));
    assert_string_equal(config_set_get(config, "retention.ms"), "86400000");
    assert_null(user_get(node, "removed"));
    assert_string_equal(user_get(node, "changed"), "2");
    grown_end(&grown);
}

/* The name of the newest checkpoint. The caller frees it. */
static char *checkpoint_name(struct backup_node *node)
{
    return strdup(strrchr(backup_node_checkpoint(node), '/') + 1);
}

static void assert_kept(struct grown *grown, char *name)
{
    assert_non_null(strstr(grown->node->reports, "backup_ahead orders-0 end_offset=28"));
    restore(grown->node,
            (struct restore_order){.topic = "orders", .new_name = "found", .checkpoint = name});
    assert_string_equal(backup_node_read(grown->node, "found", 0, true), grown->records);
    free(name);
}

TEST(test_partitions_wait_for_the_bucket_until_the_records_are_given_up)
{
    for (int is_copying = 0; is_copying < 2; is_copying++) {
        struct grown grown = grown_begin("", NULL);
        grow(&grown, 20);
        char *name = checkpoint_name(grown.node);
        simulated_store_faults(grown.scene.store)->held = is_copying ? "/pieces/" : "";
        recover(grown.node, grown.copy, true);
        backup_node_run(grown.node, 5000);
        assert_false(partition_leads(node_partition(&grown.node->node, "orders", 0)));
        assert_true(health_has(grown.node, "restoring: "));
        assert_int_equal(give(grown.node, (struct restore_order){0}, restore_cancel).error,
                         ERROR_NONE);
        await(grown.node, RESTORE_CANCELLED);
        assert_int_equal(backup_node_produce(grown.node, "orders", 0, "next"), 7);
        simulated_store_faults(grown.scene.store)->held = NULL;
        backup_node_run(grown.node, 5000);
        assert_int_equal(progress_of(grown.node).state, RESTORE_CANCELLED);
        assert_false(health_has(grown.node, ""));
        assert_kept(&grown, name);
        grown_free(&grown);
    }
}

TEST(test_a_loss_without_an_order_keeps_its_checkpoint_and_is_named)
{
    static const struct node_setting settings[] = {
        {"topicfs.backup.grace.ms", "4000"}, {"topicfs.backup.keep.ms", "4000"}, {0}};
    for (int overtakes = 0; overtakes < 2; overtakes++) {
        struct grown grown = grown_begin("", settings);
        grow(&grown, 20);
        char *name = checkpoint_name(grown.node);
        simulated_store_faults(grown.scene.store)->held = "";
        recover(grown.node, grown.copy, false);
        backup_node_fill(grown.node, "orders", 0, overtakes * 30);
        simulated_store_faults(grown.scene.store)->held = NULL;
        for (int i = 0; i < 30; i++) {
            (void)backup_node_produce(grown.node, "orders", 1, "time");
            backup_node_run(grown.node, 1000);
        }
        assert_true(
            health_has(grown.node, "backup ahead: orders/0 has lost records below offset 28"));
        assert_true(health_has(grown.node, name));
        assert_kept(&grown, name);
        grown_free(&grown);
    }
}

/* A copy of a running node looks like a crash. That of a stopped one halts the backup. */
TEST(test_an_old_disk_that_only_the_backup_notices_is_a_setback)
{
    for (int is_running = 0; is_running < 2; is_running++) {
        struct grown grown = grown_begin("", NULL);
        struct backup_node *node = grown.node;
        (void)backup_node_topic(node, "_schemas", 1, "");
        (void)backup_node_checkpoint(node);
        struct simulated_storage *copy =
            is_running ? simulated_disk_copy(node->node.disk, 9) : snapshot(node);
        (void)backup_node_produce(node, "_schemas", 0, "k=v");
        (void)backup_node_checkpoint(node);
        go_back(node, copy);
        backup_node_start(node);
        backup_node_run(node, 5000);
        assert_true(
            health_has(node, is_running ? "backup ahead: _schemas/0" : "went back in time"));
        const struct catalog *catalog = node->node.catalog;
        assert_true(catalog_setback_epoch(
                        catalog, catalog_topic_find(catalog, slice_of("_schemas")), 0) > 0);
        assert_int_equal(
            catalog_setback_epoch(catalog, catalog_topic_find(catalog, slice_of("orders")), 0), 0);
        assert_int_equal(backup_node_produce(node, "_schemas", 0, "k=w"), 0);
        simulated_storage_free(copy);
        grown_free(&grown);
    }
}

TEST(test_a_partition_with_a_leader_is_never_overwritten)
{
    struct grown grown = grown_begin("", NULL);
    struct restore_order order = {.topic = "orders", .has_partition = true};
    (void)backup_node_checkpoint(grown.node);
    uint64_t hash = catalog_hash(grown.node->node.catalog);
    assert_refused(grown.node, order, "the partition is not offline");
    assert_refused(grown.node, (struct restore_order){.is_offline = true}, "never overwritten");
    order.partition = 2;
    assert_refused(grown.node, order, "has no partition 2");
    order.topic = "other";
    assert_refused(grown.node, order, "has no topic 'other'");
    order.new_name = "copy";
    assert_refused(grown.node, order, "in place");
    assert_int_equal(catalog_hash(grown.node->node.catalog), hash);
    grown_free(&grown);
}

TEST(test_an_empty_bucket_gives_nothing_up)
{
    struct grown grown = grown_begin("", NULL);
    recover(grown.node, grown.copy, true);
    for (const struct simulated_object *object;
         (object = simulated_store_next(grown.scene.store, "", NULL)) != NULL;)
        simulated_store_remove(grown.scene.store, object->key);
    backup_node_run(grown.node, 5000);
    assert_false(partition_leads(node_partition(&grown.node->node, "orders", 0)));
    assert_true(health_has(grown.node, "the bucket lacks the cluster's generation"));
    grown_free(&grown);
}

/* The survivor's metadata names a manifest up to offset 40, which the bucket lacks. */
static void recover_with_older_bucket(struct grown *grown)
{
    struct backup_node *node = grown->node;
    struct uuid id = catalog_topic_find(node->node.catalog, slice_of("orders"))->id;
    struct catalog_note note = {NOTE_MANIFEST, id, 0};
    struct manifest_head later = manifest_head_of(node->node.catalog, &id, 0);
    char text[MANIFEST_NOTE_BYTES];
    later.id.bytes[0] ^= 1;
    later.end_offset = 40;
    manifest_head_text(&later, text);
    go_back(node, grown->copy);
    simulated_store_faults(grown->scene.store)->is_away = true;
    backup_node_start(node);
    grown_copy_again(grown); /* A restart makes its metadata newer than the checkpoint's. */
    propose(node,
            catalog_note_command(note, -1, catalog_note_find(node->node.catalog, note), text));
    grown_copy_again(grown);
    recover(node, grown->copy, true);
    simulated_store_faults(grown->scene.store)->is_away = false;
}

TEST(test_skipping_a_later_manifest_keeps_the_records_of_the_checkpoint)
{
    for (int i = 0; i < 6; i++) {
        struct grown grown = grown_begin(configs[i / 2], NULL);
        if ((i & 1) != 0)
            elect(grown.node);
        grow(&grown, 20);
        recover_with_older_bucket(&grown);
        await(grown.node, RESTORE_STUCK);
        assert_false(partition_leads(node_partition(&grown.node->node, "orders", 0)));
        begin(grown.node, (struct restore_order){.skips_damage = true});
        assert_refilled(&grown);
        assert_non_null(strstr(grown.node->reports, "restore_damaged orders-0 offsets=28-39 "));
        assert_int_equal(backup_node_produce(grown.node, "orders", 0, "next=1"), 40);
        grown_end(&grown);
    }
}

TEST(test_a_restore_names_a_missing_piece_that_it_does_not_download)
{
    struct grown grown = grown_begin("remote.storage.enable=true", NULL);
    const struct simulated_object *first =
        simulated_store_next(grown.scene.store, "/pieces/", NULL);
    grow(&grown, 20);
    simulated_store_remove(grown.scene.store, first->key);
    assert_refused(fresh_start(&grown.scene), (struct restore_order){0}, "--accept records");
    struct restore_order order =
        give(grown.scene.fresh, (struct restore_order){.accept = "records"}, restore_begin);
    assert_int_equal(order.doubt.code, ERROR_CORRUPT_MESSAGE);
    assert_non_null(strstr(order.doubt.where, "of the tiered partition orders/0"));
    await(grown.scene.fresh, RESTORE_DONE);
    grown_free(&grown);
}

TEST(test_a_cancelled_restore_notes_that_it_deleted_the_schemas)
{
    struct scene scene = scene_new(NULL);
    (void)backup_node_topic(scene.old, "_schemas", 1, "");
    backup_node_fill(scene.old, "_schemas", 0, 10);
    (void)backup_node_checkpoint(scene.old);
    simulated_store_faults(scene.store)->held = "/pieces/";
    begin(fresh_start(&scene), (struct restore_order){0});
    backup_node_run(scene.fresh, 2000);
    assert_int_equal(give(scene.fresh, (struct restore_order){0}, restore_cancel).error,
                     ERROR_NONE);
    await(scene.fresh, RESTORE_CANCELLED);
    assert_true(deletion_time_ms(scene.fresh->node.catalog, "_schemas") > 0);
    scene_free(&scene);
}

enum fault { FAULT_POWER, FAULT_REQUEST, FAULT_ALLOCATION };

/* False: the refill was done before the fault. */
static bool fault_meet(struct grown *grown, enum fault fault, int nth)
{
    struct backup_node *node = grown->node;
    if (fault == FAULT_POWER) {
        backup_node_until(node, counts_down, &nth);
        bool was_done = rests(node);
        backup_node_crash(node, NODE_POWER_CUT);
        backup_node_start(node);
        return !was_done;
    }
    if (fault == FAULT_REQUEST)
        simulated_store_fail(grown->scene.store, (uint64_t)nth, ERROR_NETWORK, false);
    else
        memory_fault_arm(nth);
    await(node, RESTORE_DONE);
    bool is_met = fault == FAULT_REQUEST ? !simulated_store_will_fail(grown->scene.store)
                                         : memory_fault_fired();
    simulated_store_fail(grown->scene.store, 0, ERROR_NONE, false);
    memory_fault_arm(-1);
    return is_met;
}

TEST(test_a_fault_at_any_step_loses_nothing_and_leaves_no_transaction_open)
{
    struct grown grown = grown_begin("", NULL);
    elect(grown.node);
    struct backup_producer producer = backup_node_producer(grown.node, "open");
    (void)backup_node_produce_in(grown.node, &producer, "orders", 1, "undecided");
    grow(&grown, 6);
    grown.node->bucket->is_read_only = true; /* Each attempt finds the same bucket. */
    for (enum fault fault = FAULT_POWER; fault <= FAULT_ALLOCATION; fault++) {
        int nth = 1;
        for (bool is_met = true; is_met; nth += round_step()) {
            recover(grown.node, grown.copy, true);
            is_met = fault_meet(&grown, fault, nth);
            assert_refilled(&grown);
            (void)backup_node_produce(grown.node, "orders", 1, "next");
            assert_string_equal(backup_node_read(grown.node, "orders", 1, true), "2:next ");
        }
        assert_true(nth > 5);
    }
    grown_free(&grown);
}

static bool is_skipping(void *context)
{
    const struct backup_node *node = context;
    return strstr(node->reports, "lost=\"its records\"") != NULL;
}

TEST(test_a_fault_after_a_skipped_manifest_gives_no_offset_twice)
{
    for (int i = 0; i < 4; i++) {
        bool is_met = true;
        int nth = 1;
        for (; is_met; nth += round_step()) {
            struct grown grown = grown_begin(configs[i < 2 ? 2 : 0], NULL);
            grow(&grown, 20);
            recover_with_older_bucket(&grown);
            await(grown.node, RESTORE_STUCK);
            begin(grown.node, (struct restore_order){.skips_damage = true});
            backup_node_until(grown.node, is_skipping, grown.node);
            is_met = fault_meet(&grown, (i & 1) == 0 ? FAULT_POWER : FAULT_REQUEST, nth);
            assert_refilled(&grown);
            assert_int_equal(backup_node_produce(grown.node, "orders", 0, "next=1"), 40);
            grown_free(&grown);
        }
        assert_true(nth > 2);
    }
}
