/* SPDX-License-Identifier: Apache-2.0 */
/* No restore and no recovery loses saved records or gives an id twice without saying so. */
#include "backup/old_disks.h"

#include "registry/registry.h"
#include "sim/simulated_disk.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { DAY_MS = 86400000 };

static const struct restore_order whole;

static struct scene orders_saved(const char *config, const struct node_setting *settings)
{
    struct scene scene = scene_new(settings);
    (void)backup_node_topic(scene.old, "orders", 1, config);
    (void)backup_node_produce(scene.old, "orders", 0, "first");
    (void)backup_node_checkpoint(scene.old);
    return scene;
}

/* Removes the object. The caller frees its bytes. */
static struct simulated_object object_take(struct simulated_store *store, const char *key)
{
    struct simulated_object copy = *simulated_store_find(store, key);
    copy.bytes = memcpy(malloc(copy.size), copy.bytes, copy.size);
    simulated_store_remove(store, copy.key);
    return copy;
}

TEST(test_tails_without_their_checkpoint_refuse_a_restore)
{
    struct scene scene = orders_saved("", NULL);
    (void)backup_node_produce(scene.old, "orders", 0, "second");
    free(object_take(scene.store, backup_node_checkpoint(scene.old)).bytes);
    struct backup_node *fresh = fresh_start(&scene);
    backup_node_run(fresh, 1000);
    uint64_t hash = catalog_hash(fresh->node.catalog);

    assert_refused(fresh, whole, "doubt records: the bucket has later records");
    assert_refused(fresh, (struct restore_order){.accept = "retention"}, "--accept records");

    assert_int_equal(catalog_hash(fresh->node.catalog), hash);
    restore(fresh, (struct restore_order){.accept = "records"});
    assert_string_equal(backup_node_read(fresh, "orders", 0, true), "0:first ");
    scene_free(&scene);
}

TEST(test_expired_records_refuse_a_restore_or_are_kept)
{
    struct scene scene = orders_saved("retention.ms=60000", NULL);
    struct backup_node *fresh = fresh_start(&scene);
    backup_node_run(fresh, 70000);

    assert_refused(fresh, whole, "doubt retention: the checkpoint is older");
    restore(fresh, (struct restore_order){.keeps_expired = true});

    backup_node_run(fresh, 400000);
    assert_string_equal(backup_node_read(fresh, "orders", 0, true), "0:first ");
    scene_free(&scene);
}

TEST(test_a_shorter_retention_of_the_new_nodes_refuses_a_restore)
{
    static const struct node_setting week[] = {{"log.retention.hours", "168"}, {0}};
    struct scene scene = orders_saved("", NULL);
    backup_node_fill(scene.old, "orders", 0, 20);
    (void)backup_node_checkpoint(scene.old);
    backup_node_stop(scene.old);
    simulated_executor_clock(scene.old->node.events)->wall_at_zero_ms += 30LL * DAY_MS;
    backup_node_start(scene.old);
    (void)backup_node_produce(scene.old, "orders", 0, "later");
    (void)backup_node_checkpoint(scene.old);

    scene.fresh_settings = week;
    assert_refused(fresh_start(&scene), whole, "doubt retention: orders has records of");

    scene.fresh_settings = NULL;
    restore(fresh_start(&scene), whole);
    scene_free(&scene);
}

TEST(test_a_checkpoint_that_is_copied_in_after_a_recovery_is_ahead)
{
    static const struct node_setting settings[] = {{"topicfs.backup.check.ms", "2000"},
                                                   {"topicfs.backup.grace.ms", "8000"},
                                                   {"topicfs.backup.keep.ms", "8000"},
                                                   {0}};
    struct scene scene = orders_saved("", settings);
    struct backup_node *node = scene.old;
    struct simulated_storage *disk = snapshot(node);
    (void)backup_node_checkpoint(node);
    (void)backup_node_produce(node, "orders", 0, "lost");
    struct simulated_object newer = object_take(scene.store, backup_node_checkpoint(node));
    recover(node, disk, true);
    await(node, RESTORE_DONE);
    assert_int_equal(backup_node_produce(node, "orders", 0, "other more"), 1);
    backup_node_run(node, 1000);
    assert_false(health_has(node, ""));

    (void)simulated_store_put(scene.store, newer.key, slice_from(newer.bytes, newer.size));
    for (int i = 0; i < 30; i++) {
        (void)backup_node_produce(node, "orders", 0, "time");
        backup_node_run(node, 1000);
    }

    const char *name = strrchr(newer.key, '/') + 1;
    assert_true(health_has(node, "backup ahead: orders/0") && health_has(node, name));
    restore(node,
            (struct restore_order){.topic = "orders", .new_name = "found", .checkpoint = name});
    assert_string_equal(backup_node_read(node, "found", 0, true), "0:first 1:lost ");
    free(newer.bytes);
    simulated_storage_free(disk);
    scene_free(&scene);
}

TEST(test_the_origin_is_ahead_of_a_log_that_lost_records_before_they_were_saved)
{
    struct scene scene = orders_saved("", NULL);
    (void)backup_node_produce(scene.old, "orders", 0, "lost");
    char *name = strdup(strrchr(backup_node_checkpoint(scene.old), '/') + 1);
    backup_node_stop(scene.old);
    struct backup_node *node = fresh_start(&scene);
    restore(node, whole);
    (void)backup_node_enter(node);
    struct log *log;
    simulated_storage_guard(node->node.disk, false);
    assert_int_equal(partition_log(node_partition(&node->node, "orders", 0), &log), ERROR_NONE);
    assert_int_equal(log_truncate(log, 1), ERROR_NONE);
    backup_node_crash(node, NODE_KILLED);

    node->bucket->is_read_only = false; /* The restored node writes its first checkpoint. */
    backup_node_start(node);
    backup_node_run(node, 5000);

    assert_string_equal(backup_node_read(node, "orders", 0, true), "0:first ");
    assert_true(health_has(node, "backup ahead: orders/0") && health_has(node, name));
    restore(node,
            (struct restore_order){.topic = "orders", .new_name = "found", .checkpoint = name});
    assert_string_equal(backup_node_read(node, "found", 0, true), "0:first 1:lost ");
    free(name);
    scene_free(&scene);
}

struct registration {
    struct registry_request request;
    bool is_done;
};

static void registered(struct registry_request *request)
{
    container_of(request, struct registration, request)->is_done = true;
    registry_request_done(request);
}

static int32_t schema_register(struct backup_node *node, const char *name)
{
    char text[80];
    (void)snprintf(text, sizeof text, "{\"type\":\"fixed\",\"name\":\"%s\",\"size\":1}", name);
    struct registration asked = {.request = {.action = REGISTRY_REGISTER,
                                             .subject = slice_of(name),
                                             .format = SCHEMA_AVRO,
                                             .text = slice_of(text),
                                             .done = registered}};
    registry_request_start(backup_node_enter(node)->broker->registry, &asked.request);
    backup_node_until_set(node, &asked.is_done);
    assert_int_equal(asked.request.code, 0);
    return asked.request.id;
}

TEST(test_no_schema_id_is_given_twice_before_the_backup_answers)
{
    enum { AWAY, HANGING, EMPTY, THERE, WAYS };
    for (int way = 0; way < WAYS; way++) {
        struct scene scene = orders_saved("", NULL);
        struct backup_node *node = scene.old;
        assert_int_equal(schema_register(node, "first"), 1);
        simulated_storage_free(snapshot(node));
        assert_int_equal(schema_register(node, "restarted"), 2);
        (void)backup_node_checkpoint(node);
        struct simulated_storage *live = simulated_disk_copy(node->node.disk, 9);
        assert_int_equal(schema_register(node, "lost"), 3);
        (void)backup_node_checkpoint(node);
        go_back(node, live);
        simulated_store_faults(scene.store)->is_away = way == AWAY;
        simulated_store_faults(scene.store)->held = way == HANGING ? "" : NULL;
        for (const struct simulated_object *object;
             way == EMPTY && (object = simulated_store_next(scene.store, "", NULL)) != NULL;)
            simulated_store_remove(scene.store, object->key);
        backup_node_start(node);

        int32_t id = schema_register(node, "other");

        assert_true(id > 3);
        assert_int_equal(schema_register(node, "next"), id + 1);
        simulated_store_faults(scene.store)->held = NULL;
        simulated_storage_free(live);
        scene_free(&scene);
    }
}

TEST(test_cancelling_doubts_a_topic_that_takes_records)
{
    struct scene scene = scene_new(NULL);
    struct backup_node *node = scene.old;
    (void)backup_node_topic(node, "t", 2, "");
    backup_node_fill(node, "t", 0, 100);
    (void)backup_node_checkpoint(node);
    simulated_store_faults(scene.store)->held = "/pieces/";
    begin(node, (struct restore_order){.topic = "t", .new_name = "copy"});
    backup_node_run(node, 2000);
    (void)backup_node_produce(node, "copy", 1, "new=record");
    struct restore_order order = give(node, whole, restore_cancel);
    assert_true(order.is_doubted);
    assert_non_null(strstr(order.notes, "copy would be deleted for good, but 1 of its 2"));
    backup_node_run(node, 500);
    assert_non_null(strstr(backup_node_read(node, "copy", 1, false), "new=record"));
    order = give(node, (struct restore_order){.accept = "records"}, restore_cancel);
    assert_int_equal(order.error, ERROR_NONE);
    await(node, RESTORE_CANCELLED);
    assert_null(catalog_topic_find(node->node.catalog, slice_of("copy")));
    simulated_store_faults(scene.store)->held = NULL;
    scene_free(&scene);
}
