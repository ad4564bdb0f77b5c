/* SPDX-License-Identifier: Apache-2.0 */
/* One node writes a backup, and it or a new one restores from it. */
#include "backup/generation.h"
#include "backup/restore/job.h"
#include "backup/restore_scene.h"
#include "base/memory.h"
#include "catalog/survivors.h"
#include "handle/security/access.h"
#include "tests/rounds.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

static const struct restore_order whole, accepting = {.accept = "records"};

static void assert_same(struct backup_node *a, const char *a_topic, struct backup_node *b,
                        const char *b_topic, int32_t partition)
{
    for (int committed = 0; committed < 2; committed++) {
        char *expected = strdup(backup_node_read(a, a_topic, partition, committed));
        assert_string_equal(backup_node_read(b, b_topic, partition, committed), expected);
        free(expected);
    }
    assert_int_equal(backup_node_offsets(b, b_topic, partition).log_start_offset,
                     backup_node_offsets(a, a_topic, partition).log_start_offset);
}

static const struct catalog_topic *topic_of(struct backup_node *node, const char *name)
{
    return catalog_topic_find(node->node.catalog, slice_of(name));
}

static void propose(struct backup_node *node, struct catalog_command command)
{
    (void)backup_node_enter(node);
    assert_int_equal(node_propose(&node->node, &command).error, ERROR_NONE);
}

static void resource_set(struct backup_node *node, enum catalog_resource resource, const char *name,
                         const char *value)
{
    struct catalog_pair pair = {slice_of("key"), slice_of(value)};
    propose(node, (struct catalog_command){.kind = CATALOG_CONFIG_SET,
                                           .resource = resource,
                                           .resource_name = slice_of(name),
                                           .pairs = &pair,
                                           .pair_count = 1});
}

static const char *resource_get(struct backup_node *node, enum catalog_resource resource,
                                const char *name)
{
    const char *value = config_set_get(
        catalog_resource_config(node->node.catalog, resource, slice_of(name)), "key");
    return value == NULL ? "none" : value;
}

/* Pieces, tails, a start inside a batch, an emptied partition, and transactions. */
static void orders_write(struct backup_node *node, const char *config)
{
    (void)backup_node_topic(node, "orders", 4, config);
    (void)backup_node_produce(node, "orders", 0, "a b c");
    backup_node_fill(node, "orders", 0, 12);
    backup_node_delete_records(node, "orders", 0, 1);
    struct backup_producer producer = backup_node_producer(node, "copier");
    for (int i = 0; i < 2; i++) {
        (void)backup_node_produce_in(node, &producer, "orders", 1, "x y");
        backup_node_fill(node, "orders", 1, 6);
        backup_node_end(node, &producer, i == 1);
    }
    backup_node_fill(node, "orders", 2, 3);
    backup_node_delete_records(node, "orders", 2, 3);
    backup_node_commit(node, NULL, "group", "orders", 0, 5);
    (void)backup_node_checkpoint(node);
}

static void assert_orders(struct scene *scene)
{
    for (int32_t i = 0; i < 4; i++) {
        assert_same(scene->old, "orders", scene->fresh, "orders", i);
        assert_int_equal(backup_node_offsets(scene->fresh, "orders", i).high_watermark,
                         backup_node_offsets(scene->old, "orders", i).high_watermark);
    }
    assert_int_equal(backup_node_committed(scene->fresh, "group", "orders", 0), 5);
}

TEST(test_the_records_come_back_and_open_transactions_are_aborted)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    (void)backup_node_topic(scene.old, "open", 1, "");
    struct backup_producer producer = backup_node_producer(scene.old, "unfinished");
    (void)backup_node_produce_in(scene.old, &producer, "open", 0, "doubtful");
    backup_node_commit(scene.old, &producer, "group", "orders", 0, 9);
    (void)backup_node_produce(scene.old, "open", 0, "sure");
    (void)backup_node_checkpoint(scene.old);
    struct backup_node *fresh = fresh_start(&scene);
    restore(fresh, whole);
    struct restore_progress progress = progress_of(fresh);
    assert_int_equal(progress.partitions_done, 7);
    assert_true(progress.bytes_all > 4000 && progress.bytes_done == progress.bytes_all);
    backup_node_crash(fresh, NODE_POWER_CUT);
    backup_node_start(fresh);
    assert_orders(&scene);
    assert_string_equal(backup_node_read(fresh, "open", 0, true), "1:sure ");
    assert_int_equal(backup_node_produce(fresh, "orders", 2, "next"), 3);
    assert_true(backup_node_producer(fresh, "copier").id >> SURVIVORS_PRODUCER_ID_BITS >= 2);
    struct partition_offsets before = backup_node_offsets(scene.old, "orders", 2);
    assert_true(backup_node_offsets(fresh, "orders", 2).leader_epoch >= SURVIVORS_EPOCH_GAP);
    int32_t epoch;
    int64_t end;
    assert_int_equal(partition_epoch_end(node_partition(&fresh->node, "orders", 2),
                                         before.leader_epoch, &epoch, &end),
                     ERROR_NONE);
    assert_int_equal(end, before.high_watermark);
    scene_free(&scene);
}

TEST(test_settings_users_rules_and_the_trash_come_back)
{
    struct scene scene = scene_new(NULL);
    struct backup_node *old = scene.old;
    struct uuid trashed = backup_node_topic(old, "t", 1, "");
    (void)backup_node_produce(old, "t", 0, "first");
    backup_node_delete_topic(old, "t", true);
    struct uuid id = backup_node_topic(old, "t", 1, "cleanup.policy=compact");
    (void)backup_node_produce(old, "t", 0, "k=second");
    backup_node_commit(old, NULL, "group", "t", 0, 1);
    backup_node_configure(old, NULL, "num.partitions=3 default.replication.factor=3");
    resource_set(old, CATALOG_RESOURCE_USER, "ann", "old");
    resource_set(old, CATALOG_RESOURCE_USER, "admin", "old");
    resource_set(old, CATALOG_RESOURCE_QUOTA, "entity", "old");
    resource_set(old, CATALOG_RESOURCE_GROUP, "group", "old");
    resource_set(old, CATALOG_RESOURCE_ACL, "TOPIC LITERAL t", "old");
    resource_set(old, CATALOG_RESOURCE_ACL, "CLUSTER LITERAL kafka-cluster", "old");
    propose(old, (struct catalog_command){.kind = CATALOG_FEATURE_SET,
                                          .feature = slice_of(ACCESS_DEFAULT_FEATURE),
                                          .feature_level = 1});
    (void)backup_node_checkpoint(old);

    assert_refused(fresh_start(&scene), whole, "or with an empty value to let everybody in");
    scene.fresh_settings = (const struct node_setting[]){
        {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
        {"super.users", "User:ANONYMOUS"},
        {NULL, NULL}};
    struct backup_node *fresh = fresh_start(&scene);
    resource_set(fresh, CATALOG_RESOURCE_USER, "admin", "new");
    restore(fresh, whole);
    const struct catalog *catalog = fresh->node.catalog;
    assert_true(uuid_equals(&topic_of(fresh, "t")->id, &id));
    assert_string_equal(config_set_get(topic_of(fresh, "t")->config, "cleanup.policy"), "compact");
    assert_int_equal(backup_node_committed(fresh, "group", "t", 0), 1);
    assert_string_equal(config_set_get(catalog_node_config(catalog, -1), "num.partitions"), "3");
    assert_null(config_set_get(catalog_node_config(catalog, -1), "default.replication.factor"));
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_USER, "ann"), "old");
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_USER, "admin"), "new");
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_QUOTA, "entity"), "old");
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_GROUP, "group"), "old");
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_ACL, "TOPIC LITERAL t"), "old");
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_ACL, "CLUSTER LITERAL kafka-cluster"),
                        "old");
    assert_int_equal(catalog_feature_level(catalog, slice_of(ACCESS_DEFAULT_FEATURE)), 1);
    struct uuid parent = generation_parent(catalog).generation;
    assert_true(uuid_equals(&parent, &old->node.core.backup->generation));
    propose(fresh, (struct catalog_command){.kind = CATALOG_TOPIC_RESTORE,
                                            .topic_id = trashed,
                                            .topic_name = slice_of("back")});
    assert_string_equal(backup_node_read(fresh, "back", 0, true), "0:first ");
    scene_free(&scene);
}

static void rule_set(struct backup_node *node, const char *rule, const char *value)
{
    struct catalog_pair pair = {slice_of(rule), slice_of(value)};
    propose(node, (struct catalog_command){.kind = CATALOG_CONFIG_SET,
                                           .resource = CATALOG_RESOURCE_ACL,
                                           .resource_name = slice_of("TOPIC LITERAL t"),
                                           .pairs = &pair,
                                           .pair_count = 1});
}

TEST(test_rights_that_an_older_checkpoint_revives_are_doubts)
{
    struct scene scene = scene_new(NULL);
    struct backup_node *old = scene.old;
    rule_set(old, "ALLOW READ * User:leaver", "");
    rule_set(old, "ALLOW READ * User:stayer", "");
    resource_set(old, CATALOG_RESOURCE_USER, "leaver", "old");
    resource_set(old, CATALOG_RESOURCE_USER, "rotated", "old");
    resource_set(old, CATALOG_RESOURCE_USER, "stayer", "old");
    char first[100];
    (void)snprintf(first, sizeof first, "%s", strrchr(backup_node_checkpoint(old), '/') + 1);
    rule_set(old, "ALLOW READ * User:leaver", NULL);
    rule_set(old, "DENY READ * User:banned", "");
    resource_set(old, CATALOG_RESOURCE_USER, "leaver", NULL);
    resource_set(old, CATALOG_RESOURCE_USER, "rotated", "new");
    (void)backup_node_checkpoint(old);

    scene.fresh_settings =
        (const struct node_setting[]){{"authorizer.class.name", ""}, {NULL, NULL}};
    struct backup_node *fresh = fresh_start(&scene);
    struct restore_order order = whole;
    order.checkpoint = first;
    struct restore_order refused = give(fresh, order, restore_begin);
    assert_true(refused.is_doubted);
    assert_non_null(strstr(refused.notes, "User:leaver was revoked"));
    assert_non_null(strstr(refused.notes, "User:banned was made"));
    assert_non_null(strstr(refused.notes, "user leaver was removed"));
    assert_non_null(strstr(refused.notes, "user rotated got a new password"));
    assert_null(strstr(refused.notes, "stayer"));
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_USER, "leaver"), "none");
    order.accept = "rules,users";
    restore(fresh, order);
    assert_string_equal(resource_get(fresh, CATALOG_RESOURCE_USER, "leaver"), "old");
    scene_free(&scene);
}

TEST(test_a_partition_is_closed_until_it_is_complete)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    resource_set(scene.old, CATALOG_RESOURCE_ACL, "CLUSTER LITERAL kafka-cluster", "old");
    (void)backup_node_checkpoint(scene.old);
    assert_refused(fresh_start(&scene), whole, "had access rules");
    scene.fresh_settings =
        (const struct node_setting[]){{"authorizer.class.name", ""}, {NULL, NULL}};
    struct backup_node *fresh = fresh_start(&scene);
    simulated_store_faults(scene.store)->held = "/pieces/";
    begin(fresh, whole);
    for (int life = 0; life < 2; life++) {
        backup_node_run(fresh, 2000);
        assert_int_equal(progress_of(fresh).state, RESTORE_COPYING);
        assert_true(progress_of(fresh).bytes_done < progress_of(fresh).bytes_all);
        assert_int_equal(partition_check_leader(node_partition(&fresh->node, "orders", 0), -1),
                         ERROR_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(backup_node_produce(fresh, "orders", 3, "early"), life);
        assert_true(restore_has_cluster(fresh->node.catalog));
        assert_true(restore_has_topic(fresh->node.catalog, topic_of(fresh, "orders")));
        assert_string_equal(
            resource_get(fresh, CATALOG_RESOURCE_ACL, "CLUSTER LITERAL kafka-cluster"), "none");
        begin(fresh, whole);
        assert_refused(fresh, (struct restore_order){.topic = "other"}, "is being restored");
        backup_node_stop(fresh);
        backup_node_start(fresh);
    }
    simulated_store_faults(scene.store)->held = NULL;
    await(fresh, RESTORE_DONE);
    assert_same(scene.old, "orders", fresh, "orders", 0);
    scene_free(&scene);
}

TEST(test_only_an_empty_cluster_is_restored)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    assert_refused(scene.old, whole, "not empty");
    struct backup_node *fresh = scene.fresh = backup_node_new(scene.store, 2, NULL);
    (void)backup_node_topic(fresh, "orders", 1, "");
    (void)backup_node_topic(fresh, "busy", 2, "");
    (void)backup_node_produce(fresh, "busy", 1, "record");
    backup_node_commit(fresh, NULL, "group", "orders", 0, 77);
    struct backup_producer early = backup_node_producer(fresh, "early");
    assert_refused(fresh, whole, "have had records: busy.");
    backup_node_delete_topic(fresh, "busy", false);
    (void)backup_node_topic(fresh, "other", 1, "");
    begin(fresh, whole);
    simulated_store_faults(scene.store)->held = "/tails/";
    backup_node_run(fresh, 1000);
    assert_int_equal(progress_of(fresh).state, RESTORE_PREPARING);
    assert_false(partition_leads(node_partition(&fresh->node, "orders", 0)));
    simulated_store_faults(scene.store)->held = NULL;
    await(fresh, RESTORE_DONE);
    assert_int_equal(backup_node_produce(fresh, "other", 0, "open"), 0);
    assert_orders(&scene);
    struct log *log;
    struct log_producer known;
    assert_int_equal(partition_log(node_partition(&fresh->node, "orders", 1), &log), ERROR_NONE);
    assert_false(log_producer_find(log, early.id, &known));
    assert_true(backup_node_producer(fresh, "later").id >> SURVIVORS_PRODUCER_ID_BITS >= 2);

    /* The restored cluster's own backup is the one to take now. */
    (void)backup_node_produce(fresh, "orders", 3, "newer");
    (void)backup_node_checkpoint(fresh);
    restore(fresh_start(&scene), whole);
    assert_string_equal(backup_node_read(scene.fresh, "orders", 3, true), "0:newer ");
    assert_same(scene.old, "orders", scene.fresh, "orders", 1);
    scene_free(&scene);
}

/* The restore would make each topic again that the trash removes. */
TEST(test_a_trash_whose_time_is_over_does_not_hold_up_the_restore)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    struct backup_node *fresh = fresh_start(&scene);
    (void)backup_node_topic(fresh, "spent", 1, "");
    backup_node_delete_topic(fresh, "spent", true);
    begin(fresh, whole);
    simulated_store_faults(scene.store)->held = "/tails/";
    backup_node_configure(fresh, NULL, "topicfs.trash.retention.ms=1");
    backup_node_run(fresh, 120000);
    assert_int_equal(catalog_trash_count(fresh->node.catalog), 1);
    simulated_store_faults(scene.store)->held = NULL;
    await(fresh, RESTORE_DONE);
    backup_node_run(fresh, 120000);
    assert_int_equal(catalog_trash_count(fresh->node.catalog), 0);
    scene_free(&scene);
}

static void one_topic_restore(const char *config)
{
    struct scene scene = scene_new(NULL);
    struct backup_node *node = scene.old;
    orders_write(node, config);
    struct backup_producer live = backup_node_producer(node, "live");
    (void)backup_node_produce_in(node, &live, "orders", 3, "original");
    backup_node_fill(node, "orders", 3, 6);
    backup_node_end(node, &live, true);
    (void)backup_node_checkpoint(node);
    assert_refused(node, (struct restore_order){.topic = "orders"}, "exists");
    assert_refused(node, (struct restore_order){.topic = "never"}, "has no topic never");
    assert_refused(node, (struct restore_order){.topic = "orders", .new_name = "a b"}, "another");
    assert_refused(node, (struct restore_order){.topic = "__consumer_offsets"}, "another name");
    restore(node, (struct restore_order){.topic = "orders", .new_name = "copy"});
    backup_node_crash(node, NODE_POWER_CUT);
    backup_node_start(node);
    for (int32_t i = 0; i < 4; i++)
        assert_same(node, "orders", node, "copy", i);
    /* The same id and sequence as in the restored log, and yet no duplicate. */
    int64_t end = backup_node_offsets(node, "copy", 3).high_watermark;
    assert_int_equal(backup_node_produce_in(node, &live, "copy", 3, "new"), end);
    backup_node_end(node, &live, true);

    backup_node_delete_topic(node, "orders", false);
    (void)backup_node_checkpoint(node);
    restore(node, (struct restore_order){.topic = "orders"});
    assert_same(node, "copy", node, "orders", 1);
    scene_free(&scene);
}

TEST(test_one_topic_comes_back_beside_its_producers)
{
    one_topic_restore("");
}

TEST(test_a_tiered_topic_comes_back_beside_its_producers)
{
    one_topic_restore("remote.storage.enable=true");
}

TEST(test_cancelling_removes_the_unfinished_topic)
{
    struct scene scene = scene_new(NULL);
    struct backup_node *node = scene.old;
    orders_write(node, "");
    assert_int_equal(give(node, whole, restore_cancel).error, ERROR_NOT_FOUND);
    simulated_store_faults(scene.store)->held = "/pieces/";
    begin(node, (struct restore_order){.topic = "orders", .new_name = "copy"});
    backup_node_run(node, 500);
    assert_non_null(topic_of(node, "copy"));
    struct checkpoint_name name;
    assert_true(restore_checkpoint(node->node.catalog, &name));
    assert_int_equal(give(node, accepting, restore_cancel).error, ERROR_NONE);
    await(node, RESTORE_CANCELLED);
    assert_null(topic_of(node, "copy"));
    assert_non_null(topic_of(node, "orders"));
    assert_false(restore_checkpoint(node->node.catalog, &name));
    simulated_store_faults(scene.store)->held = NULL;
    restore(node, (struct restore_order){.topic = "orders", .new_name = "copy"});
    scene_free(&scene);
}

static void pieces_damage(struct scene *scene, const char *generation)
{
    char folder[BUCKET_KEY_BYTES];
    (void)snprintf(folder, sizeof folder, "%s/pieces/", generation);
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(scene->store, folder, object)) != NULL;)
        simulated_store_damage(scene->store, object->key, 30);
}

TEST(test_a_restore_in_part_does_not_replace_the_backup)
{
    for (int skips = 0; skips < 2; skips++) {
        char lost[OBJECT_HEX_BYTES];
        struct scene scene = scene_new(NULL);
        orders_write(scene.old, "");
        object_hex(&scene.old->node.core.backup->generation, lost);
        pieces_damage(&scene, lost);
        struct backup_node *fresh = scene.fresh = backup_node_new(scene.store, 3, NULL);
        begin(fresh, whole);
        await(fresh, RESTORE_STUCK);
        if (skips) {
            restore(fresh, (struct restore_order){.skips_damage = true});
        } else {
            assert_int_equal(give(fresh, accepting, restore_cancel).error, ERROR_NONE);
            await(fresh, RESTORE_CANCELLED);
        }
        pieces_damage(&scene, lost); /* The second change undoes the first. */
        (void)backup_node_checkpoint(fresh);
        assert_refused(fresh, whole, "restored in part");

        fresh = fresh_start(&scene);
        assert_refused(fresh, whole, "restored in part");
        restore(fresh, (struct restore_order){.generation = lost});
        assert_orders(&scene);
        scene_free(&scene);
    }
}

/* Objects of older checkpoints are in the bucket too, and do not matter. */
TEST(test_a_damaged_object_is_named_and_stops_only_its_partitions)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    const char *const kinds[] = {"/pieces/", "/manifests/", "/tails/"};
    for (int kind = 0; kind < 3; kind++) {
        int stuck = 0;
        for (const struct simulated_object *object = NULL;
             (object = simulated_store_next(scene.store, kinds[kind], object)) != NULL;) {
            struct backup_node *fresh = fresh_start(&scene);
            simulated_store_damage(scene.store, object->key, 30);
            begin(fresh, whole);
            backup_node_until(fresh, rests, fresh);
            struct restore_progress progress = progress_of(fresh);
            bool skips = progress.state == RESTORE_STUCK && ++stuck == 1;
            if (progress.state == RESTORE_STUCK) {
                assert_non_null(strstr(progress.failure.where, object->key));
                assert_int_equal(progress.partitions_failed, 1);
                assert_int_equal(progress.partitions_done, progress.partitions_all - 1);
            }
            if (skips)
                restore(fresh, (struct restore_order){.skips_damage = true});
            simulated_store_damage(scene.store, object->key, 30);
            if (!skips && progress.state == RESTORE_STUCK)
                restore(fresh, whole);
            if (skips)
                assert_non_null(strstr(fresh->reports, "lost=\"its records\""));
            else
                assert_orders(&scene);
        }
        assert_true(stuck > 1 - (kind == 2));
    }
    scene_free(&scene);
}

static enum error piece_count(void *context, const struct bucket_request *request)
{
    *(int *)context += strstr(request->key, "/pieces/") != NULL;
    return ERROR_NONE;
}

TEST(test_pieces_are_taken_by_reference)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    (void)backup_node_topic(scene.old, "state", 1, "cleanup.policy=compact");
    backup_node_fill(scene.old, "state", 0, 100);
    (void)backup_node_checkpoint(scene.old);
    int pieces = 0;
    struct backup_node *fresh = fresh_start(&scene);
    *simulated_store_watcher(scene.store) =
        (struct simulated_store_watcher){.refuse = piece_count, .context = &pieces};
    restore(fresh, (struct restore_order){.is_by_reference = true});
    assert_in_range(pieces, 3, 6);
    assert_orders(&scene);
    assert_same(scene.old, "state", fresh, "state", 0);
    scene_free(&scene);
}

TEST(test_slow_partitions_share_their_requests)
{
    enum { TOPICS = 5, ROUNDS = 6 };
    struct scene scene = scene_new(NULL);
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < TOPICS * 8; i++) {
            char name[] = {(char)('a' + i / 8), '\0'};
            if (round == 0 && i % 8 == 0)
                (void)backup_node_topic(scene.old, name, 8, "");
            (void)backup_node_produce(scene.old, name, i % 8, "slow");
        }
        (void)backup_node_checkpoint(scene.old);
    }
    struct backup_node *fresh = fresh_start(&scene);
    uint64_t before = fresh->bucket->requests;
    restore(fresh, whole);
    size_t tails = simulated_store_count(scene.store, "/tails/");
    assert_true(tails < TOPICS * 8);
    assert_in_range(fresh->bucket->requests - before, ROUNDS, 2 * tails + 10);
    assert_same(scene.old, "c", fresh, "c", 5);
    scene_free(&scene);
}

TEST(test_each_request_fails_once)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    uint64_t nth = 0;
    do {
        (void)fresh_start(&scene);
        simulated_store_fail(scene.store, ++nth, ERROR_NETWORK, false);
        restore_despite_faults(&scene, whole);
        assert_orders(&scene);
    } while (!simulated_store_will_fail(scene.store));
    assert_true(nth > 10);
    scene_free(&scene);
}

TEST(test_each_allocation_fails_once)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    long nth = 0;
    for (bool has_fired = true; has_fired; nth += round_step()) {
        (void)fresh_start(&scene);
        memory_fault_arm(nth);
        restore_despite_faults(&scene, whole);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_orders(&scene);
    }
    assert_true(nth > 100);
    scene_free(&scene);
}

TEST(test_the_power_is_cut_after_each_event)
{
    struct scene scene = scene_new(NULL);
    orders_write(scene.old, "");
    int nth = 0;
    for (bool was_done = false; !was_done; nth += round_step()) {
        struct backup_node *fresh = fresh_start(&scene);
        begin(fresh, whole);
        backup_node_until(fresh, counts_down, &(int){nth});
        was_done = progress_of(fresh).state == RESTORE_DONE;
        random_seed(&fresh->random, (uint64_t)nth);
        backup_node_crash(fresh, nth % 3 == 0 ? NODE_KILLED : NODE_POWER_CUT);
        backup_node_start(fresh);
        await(fresh, RESTORE_DONE);
        assert_orders(&scene);
    }
    assert_true(nth > 50);
    scene_free(&scene);
}

TEST(test_a_job_that_is_cut_short_is_malformed)
{
    struct restore_job job = {.state = RESTORE_COPYING, .attempt = 2, .checkpoint.text = "name"};
    char text[RESTORE_JOB_BYTES];
    restore_job_write(&job, text);
    assert_int_equal(restore_job_read(text).attempt, 2);
    for (size_t size = strlen(text) - strlen(" "); size-- > 0;) {
        text[size] = '\0';
        assert_true(restore_job_read(text).is_malformed);
    }
    assert_int_equal(restore_mark_read("-5 1 x").bytes, 1);
    assert_string_equal(restore_mark_read("5 1 two words").failure.where, "two words");
}
