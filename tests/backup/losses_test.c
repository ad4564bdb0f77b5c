/* SPDX-License-Identifier: Apache-2.0 */
/* The bucket loses objects or is away, and the backup says so without a reader. */
#include "backup/generation.h"
#include "backup/restore_scene.h"
#include "backup/rounds.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "tests/rounds.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

#define TIERED "remote.storage.enable=true internal.segment.bytes=2000 local.retention.bytes=2000"

enum { CHECK_MS = 20000, REPAIR_MS = 10000 };

static const struct node_setting checked[] = {{"topicfs.backup.check.ms", "20000"}, {0}};
static const struct restore_order whole;

static const struct backup_status *status_of(struct backup_node *node)
{
    return &backup_node_enter(node)->service.status;
}

static const char *trouble_of(struct backup_node *node)
{
    return status_of(node)->troubles[BACKUP_JOB_CHECK].where;
}

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static bool has_ended;

static void save_ended(struct rounds_save *save)
{
    (void)save;
    has_ended = true;
}

static struct rounds_save save_on(struct backup_node *node)
{
    struct rounds_save save = {.done = save_ended};
    has_ended = false;
    rounds_save_start(backup_node_enter(node), &save);
    backup_node_until_set(node, &has_ended);
    return save;
}

/* Pieces and tails of a plain and a compacted topic, over several checkpoints. */
static struct scene scene_written(void)
{
    struct scene scene = scene_new(checked);
    (void)backup_node_topic(scene.old, "plain", 2, "");
    (void)backup_node_topic(scene.old, "keys", 1, "cleanup.policy=compact");
    for (int i = 0; i < 2; i++) {
        backup_node_fill(scene.old, "plain", 0, 6);
        backup_node_fill(scene.old, "keys", 0, 4);
        (void)backup_node_produce(scene.old, "plain", 1, "a b");
        (void)backup_node_checkpoint(scene.old);
    }
    return scene;
}

static void assert_restores(struct scene *scene)
{
    static const struct {
        const char *topic;
        int32_t partition;
    } all[] = {{"plain", 0}, {"plain", 1}, {"keys", 0}};
    char hex[OBJECT_HEX_BYTES]; /* A generation without its format object is left. */
    object_hex(&backup_node_enter(scene->old)->generation, hex);
    restore(fresh_start(scene), (struct restore_order){.generation = hex});
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        char *expected =
            strdup(backup_node_read(scene->old, all[i].topic, all[i].partition, false));
        assert_string_equal(backup_node_read(scene->fresh, all[i].topic, all[i].partition, false),
                            expected);
        free(expected);
    }
}

/* False: there is no such object. */
static bool remove_nth(struct simulated_store *store, const char *part, int nth)
{
    const struct simulated_object *object = simulated_store_next(store, part, NULL);
    char key[BUCKET_KEY_BYTES];
    for (int i = 0; i < nth && object != NULL; i++)
        object = simulated_store_next(store, part, object);
    if (object == NULL)
        return false;
    memcpy(key, object->key, sizeof key);
    simulated_store_remove(store, key);
    return true;
}

TEST(test_an_idle_backup_heals_after_the_loss_of_any_object)
{
    int noticed = 0;
    bool is_removed = true;
    for (int nth = 0; is_removed; nth++) {
        struct scene scene = scene_written();
        is_removed = remove_nth(scene.store, "", nth);
        backup_node_run(scene.old, CHECK_MS + REPAIR_MS);
        noticed +=
            strstr(scene.old->reports, "job=check why=\"the bucket lacks 1 object, ") != NULL;
        assert_string_equal(trouble_of(scene.old), "");
        assert_restores(&scene);
        scene_free(&scene);
    }
    assert_true(noticed >= 8);
}

TEST(test_a_bucket_that_loses_all_of_a_kind_is_filled_again)
{
    const char *const kinds[] = {"/pieces/", "/manifests/", "/tails/", "/checkpoints/", ""};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        struct scene scene = scene_written();
        while (remove_nth(scene.store, kinds[i], 0))
            continue;
        backup_node_run(scene.old, CHECK_MS + REPAIR_MS);
        assert_has(scene.old->reports, "job=check why=\"the bucket lacks ");
        assert_string_equal(trouble_of(scene.old), "");
        assert_restores(&scene);
        scene_free(&scene);
    }
}

TEST(test_a_sound_backup_costs_a_listing_and_its_manifests)
{
    struct scene scene = scene_written();
    struct simulated_store_counts before = *simulated_store_counts(scene.store);
    int64_t index = catalog_applied_index(scene.old->node.catalog);
    backup_node_run(scene.old, 3 * CHECK_MS);
    const struct simulated_store_counts *after = simulated_store_counts(scene.store);
    enum { LOOKS_FOR_COPIES = 3 * CHECK_MS / 5000 };
    assert_int_equal(after->by_verb[BUCKET_LIST] - before.by_verb[BUCKET_LIST],
                     3 + LOOKS_FOR_COPIES);
    assert_int_equal(after->by_verb[BUCKET_GET] - before.by_verb[BUCKET_GET], 3 * 2);
    assert_int_equal(after->requests - before.requests, 3 * 3 + LOOKS_FOR_COPIES);
    assert_int_equal(catalog_applied_index(scene.old->node.catalog), index);
    scene_free(&scene);
}

TEST(test_an_idle_node_notices_a_bucket_that_refuses)
{
    struct scene scene = scene_written();
    simulated_store_faults(scene.store)->refusal = ERROR_NOT_PERMITTED;
    backup_node_run(scene.old, CHECK_MS);
    assert_has(trouble_of(scene.old), "look for missing objects");
    simulated_store_faults(scene.store)->refusal = ERROR_NONE;
    backup_node_run(scene.old, CHECK_MS);
    assert_string_equal(trouble_of(scene.old), "");
    scene_free(&scene);
}

static struct scene scene_tiered(void)
{
    struct scene scene = scene_new(checked);
    (void)backup_node_topic(scene.old, "t", 1, TIERED);
    backup_node_fill(scene.old, "t", 0, 40);
    backup_node_run(scene.old, 5000);
    (void)backup_node_checkpoint(scene.old);
    return scene;
}

static void assert_named_until_it_is_back(struct simulated_store *store, struct backup_node *node,
                                          const char *folder)
{
    struct simulated_object *first = simulated_store_next(store, folder, NULL);
    while (load_be64(first->bytes) != 0) /* The disk may have the records of a later piece. */
        first = simulated_store_next(store, folder, first);
    struct simulated_object lost = *first;
    uint8_t *bytes = malloc(lost.size);
    assert_non_null(bytes);
    memcpy(bytes, lost.bytes, lost.size);
    simulated_store_remove(store, lost.key);
    backup_node_run(node, CHECK_MS + REPAIR_MS);
    assert_has(trouble_of(node), lost.key);
    assert_has(trouble_of(node), " of t/0");
    backup_node_crash(node, NODE_KILLED);
    backup_node_start(node);
    backup_node_run(node, 1);
    assert_has(trouble_of(node), lost.key);
    assert_has(save_on(node).failure.where, lost.key);
    (void)simulated_store_put(store, lost.key, slice_from(bytes, lost.size));
    free(bytes);
    assert_int_equal(save_on(node).error, ERROR_NONE);
    assert_string_equal(trouble_of(node), "");
}

TEST(test_a_lost_piece_of_a_tiered_topic_is_named_until_it_is_back)
{
    struct scene scene = scene_tiered();
    assert_named_until_it_is_back(scene.store, scene.old, "/pieces/");
    scene_free(&scene);
}

TEST(test_a_restored_tiered_topic_stays_with_its_pieces)
{
    char folder[BUCKET_KEY_BYTES];
    struct scene scene = scene_tiered();
    object_folder(OBJECT_PIECE, &backup_node_enter(scene.old)->generation, folder);
    scene.fresh = backup_node_new(scene.store, 2, checked);
    restore(scene.fresh, (struct restore_order){.topic = "t"});
    assert_int_equal(save_on(scene.fresh).error, ERROR_NONE);
    assert_named_until_it_is_back(scene.store, scene.fresh, folder);
    scene_free(&scene);
}

TEST(test_a_rehearsal_with_tiers_does_not_begin_in_an_empty_prefix)
{
    char hex[OBJECT_HEX_BYTES], setting[80];
    struct scene scene = scene_tiered();
    object_hex(&backup_node_enter(scene.old)->generation, hex);
    (void)snprintf(setting, sizeof setting, "topicfs.backup.leave.generation=%.8s", hex);
    restore(fresh_start(&scene), whole);
    backup_node_stop(scene.fresh);
    while (remove_nth(scene.store, "", 0))
        continue;
    scene.fresh->bucket->is_read_only = false;
    backup_node_start(scene.fresh);
    struct rounds_save save = save_on(scene.fresh);
    assert_has(save.failure.where, "old records of the tiered topic t");
    assert_has(save.failure.where, setting);
    assert_int_equal(simulated_store_count(scene.store, "/format"), 0);
    backup_node_configure(scene.fresh, NULL, setting);
    backup_node_run(scene.fresh, REPAIR_MS);
    assert_int_equal(simulated_store_count(scene.store, "/format"), 1);
    scene_free(&scene);
}

static void remove_newest_checkpoint(struct simulated_store *store)
{
    assert_true(
        remove_nth(store, "/checkpoints/", (int)simulated_store_count(store, "/checkpoints/") - 1));
}

TEST(test_a_restore_notices_a_copy_that_lacks_checkpoints)
{
    struct scene scene = scene_written();
    size_t older = simulated_store_count(scene.store, "/checkpoints/");
    /* The later tails lie in the folder before, which is once around the ring. */
    simulated_executor_skew(scene.old->node.events, INT64_C(255) * 3600000);
    backup_node_stop(scene.old); /* A restart accepts the clock. */
    backup_node_start(scene.old);
    for (int i = 0; i < 2; i++) {
        (void)backup_node_produce(scene.old, "plain", 1, "later");
        (void)backup_node_checkpoint(scene.old);
    }
    assert_int_equal(give(fresh_start(&scene), whole, restore_begin).doubt.code, ERROR_NONE);
    remove_newest_checkpoint(scene.store); /* A crash in the last round leaves the same. */
    assert_int_equal(give(fresh_start(&scene), whole, restore_begin).doubt.code, ERROR_NOT_FOUND);
    while (simulated_store_count(scene.store, "/checkpoints/") > older)
        remove_newest_checkpoint(scene.store);
    assert_refused(fresh_start(&scene), whole, "doubt records: the bucket is half copied");
    const struct restore_order accepting = {.accept = "records,retention"};
    assert_int_equal(give(scene.fresh, accepting, restore_begin).doubt.code, ERROR_CORRUPT_MESSAGE);
    await(scene.fresh, RESTORE_DONE);
    scene_free(&scene);
}

TEST(test_a_cluster_does_not_settle_in_a_bucket_that_was_swapped)
{
    char hex[OBJECT_HEX_BYTES];
    struct scene scene = scene_written();
    while (remove_nth(scene.store, "", 0))
        continue;
    scene.fresh = backup_node_new(scene.store, 2, NULL);
    (void)backup_node_checkpoint(scene.fresh);
    object_hex(&backup_node_enter(scene.fresh)->generation, hex);
    uint64_t hash = simulated_store_hash(scene.store, hex);
    (void)backup_node_produce(scene.old, "plain", 1, "stray");
    assert_has(save_on(scene.old).failure.where, "the prefix has the backup of cluster");
    backup_node_run(scene.old, 100);
    assert_true(status_of(scene.old)->found_stranger[BACKUP_JOB_ACCESS]);
    assert_int_equal(simulated_store_count(scene.store, "/format"), 1);
    assert_int_equal(simulated_store_hash(scene.store, hex), hash);
    scene_free(&scene);
}

static struct scene scene_robbed(void)
{
    struct scene scene = scene_written();
    while (remove_nth(scene.store, "/pieces/", 0) || remove_nth(scene.store, "/tails/", 0))
        continue;
    (void)backup_node_enter(scene.old);
    return scene;
}

static void assert_heals(struct scene *scene)
{
    backup_node_run(scene->old, CHECK_MS + REPAIR_MS);
    assert_string_equal(trouble_of(scene->old), "");
    assert_restores(scene);
    scene_free(scene);
}

TEST(test_each_request_of_a_repair_may_fail)
{
    uint64_t nth = 1;
    for (bool has_failed = true; has_failed; nth++) {
        struct scene scene = scene_robbed();
        simulated_store_fail(scene.store, nth, ERROR_NETWORK, nth % 2 == 0);
        backup_node_run(scene.old, CHECK_MS + REPAIR_MS);
        has_failed = !simulated_store_will_fail(scene.store);
        simulated_store_fail(scene.store, 0, ERROR_NONE, false);
        assert_heals(&scene);
    }
    assert_true(nth > 10);
}

TEST(test_each_allocation_of_a_check_may_fail)
{
    long nth = 0;
    for (bool has_fired = true; has_fired; nth += round_step()) {
        struct scene scene = scene_robbed();
        backup_node_configure(scene.old, NULL, "topicfs.backup.interval.ms=3600000");
        backup_node_run(scene.old, CHECK_MS / 2);
        memory_fault_arm(nth);
        backup_node_run(scene.old, CHECK_MS / 2);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        backup_node_configure(scene.old, NULL, "topicfs.backup.interval.ms=100");
        assert_heals(&scene);
    }
    assert_true(nth > 20);
}

static void assert_age_outlives_restarts(struct backup_node *node)
{
    backup_node_run(node, 60000);
    struct backup_status before = *status_of(node);
    for (int i = 0; i < 2; i++) {
        if (i == 0)
            backup_node_stop(node);
        else
            backup_node_crash(node, NODE_POWER_CUT);
        backup_node_start(node);
        backup_node_run(node, 1000);
        assert_int_equal(status_of(node)->current_ms, before.current_ms);
        assert_int_equal(status_of(node)->whole_ms, before.whole_ms);
        assert_int_equal(status_of(node)->started_ms, before.started_ms);
    }
}

TEST(test_the_age_goes_on_through_restarts)
{
    struct scene scene = scene_new(NULL);
    struct backup_node *node = scene.old;
    struct catalog_note note = catalog_cluster_note("behind");
    (void)backup_node_topic(node, "orders", 1, "");
    (void)backup_node_checkpoint(node);
    backup_node_run(node, 60000);
    assert_null(catalog_note_find(node->node.catalog, note));
    simulated_store_faults(scene.store)->is_away = true;
    (void)backup_node_produce(node, "orders", 0, "a");
    assert_age_outlives_restarts(node);
    assert_true(status_of(node)->whole_ms > 0);

    simulated_store_faults(scene.store)->is_away = false;
    backup_node_run(node, 60000);
    assert_null(catalog_note_find(node->node.catalog, note));

    /* This process never sees a complete backup, so the age counts from its start. */
    backup_node_stop(node);
    simulated_store_faults(scene.store)->is_away = true;
    backup_node_start(node);
    assert_age_outlives_restarts(node);
    assert_int_equal(status_of(node)->whole_ms, 0);
    simulated_store_faults(scene.store)->is_away = false;
    scene_free(&scene);
}
