/* SPDX-License-Identifier: Apache-2.0 */
/* Old objects go, and every checkpoint that stays can be read whole, whatever request fails. */
#include "backup/collector/collector.h"

#include "backup/collector/id_set.h"
#include "backup/restore.h"
#include "backup/verify.h"
#include "base/memory.h"
#include "fixture.h"
#include "tests/test.h"

enum { GRACE_MS = 4000, KEEP_MS = 20000, CHECKPOINTS_MAX = 512 };

static const struct node_setting settings[] = {
    {"topicfs.backup.grace.ms", "4000"}, {"topicfs.backup.keep.ms", "20000"}, {NULL, NULL}};

struct scene {
    struct simulated_store *store;
    struct backup_node *node;
};

static int scene_setup(void **state)
{
    static struct scene scene;
    scene.store = simulated_store_new(1);
    scene.node = backup_node_new(scene.store, 1, settings);
    (void)backup_node_topic(scene.node, "clock", 1, "");
    (void)backup_node_topic(scene.node, "orders", 2, "");
    backup_node_fill(scene.node, "orders", 0, 30);
    (void)backup_node_checkpoint(scene.node);
    *state = &scene;
    return 0;
}

static int scene_teardown(void **state)
{
    struct scene *scene = *state;
    backup_node_free(scene->node);
    simulated_store_free(scene->store);
    return 0;
}

FIXTURE(scene_setup, scene_teardown);

/* Time counts only up to the newest checkpoint, so the node has to write some. */
static void work_for(struct backup_node *node, int64_t ms)
{
    for (; ms > 0; ms -= 500) {
        (void)backup_node_produce(node, "clock", 0, "tick");
        backup_node_run(node, 500);
    }
}

struct judgement {
    struct backup_verify verify;
    bool is_done;
};

static void verified(struct backup_verify *verify)
{
    container_of(verify, struct judgement, verify)->is_done = true;
}

/* No sweep may run meanwhile: it would remove the oldest of these. */
static void assert_all_sound(struct scene *scene)
{
    static struct checkpoint_name names[CHECKPOINTS_MAX];
    struct judgement verdict = {
        .verify = {.bucket = scene->node->bucket, .checkpoints = names, .done = verified}};
    backup_node_run(scene->node, 3 * GRACE_MS);
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(scene->store, "/checkpoints/", object)) != NULL;) {
        assert_true(verdict.verify.checkpoint_count < CHECKPOINTS_MAX);
        assert_true(checkpoint_key_read(object->key, &names[verdict.verify.checkpoint_count++]));
    }
    (void)backup_node_enter(scene->node);
    backup_verify_start(&verdict.verify);
    backup_node_until_set(scene->node, &verdict.is_done);
    assert_int_equal(verdict.verify.error, ERROR_NONE);
    assert_string_equal(verdict.verify.first_fault.where, "");
}

static size_t count(struct scene *scene, const char *part)
{
    return simulated_store_count(scene->store, part);
}

static void first_key(struct scene *scene, const char *part, char ret_key[BUCKET_KEY_BYTES])
{
    const struct simulated_object *object = simulated_store_next(scene->store, part, NULL);
    assert_non_null(object);
    memcpy(ret_key, object->key, BUCKET_KEY_BYTES);
}

TEST(a_deleted_topic_stays_for_the_stated_time)
{
    struct scene *scene = *state;
    char piece[BUCKET_KEY_BYTES];
    first_key(scene, "/pieces/", piece);
    backup_node_run(scene->node, 10 * KEEP_MS); /* Its last checkpoint is old by now. */
    backup_node_delete_topic(scene->node, "orders", false);
    work_for(scene->node, KEEP_MS - 1000);
    assert_non_null(simulated_store_find(scene->store, piece));
    work_for(scene->node, 4 * GRACE_MS);
    assert_null(simulated_store_find(scene->store, piece));
    assert_true(count(scene, "/checkpoints/") < (KEEP_MS + 2 * GRACE_MS) / 500 + 8);
    assert_all_sound(scene);
}

TEST(an_idle_cluster_loses_deleted_records_and_keeps_the_others)
{
    struct scene *scene = *state;
    char piece[BUCKET_KEY_BYTES];
    first_key(scene, "/pieces/", piece);
    (void)backup_node_topic(scene->node, "kept", 1, "");
    backup_node_fill(scene->node, "kept", 0, 40);
    backup_node_delete_topic(scene->node, "orders", false);
    backup_node_run(scene->node, KEEP_MS - 1000);
    assert_non_null(simulated_store_find(scene->store, piece));
    backup_node_run(scene->node, 5 * GRACE_MS);
    assert_null(simulated_store_find(scene->store, piece));

    const struct simulated_store_counts *counts = simulated_store_counts(scene->store);
    uint64_t puts = counts->by_verb[BUCKET_PUT];
    backup_node_run(scene->node, 10 * KEEP_MS);
    assert_in_range(counts->by_verb[BUCKET_PUT] - puts, 1, 10 * KEEP_MS / GRACE_MS);
    assert_true(count(scene, "/pieces/") > 0);
    assert_all_sound(scene);
}

TEST(an_unnamed_object_goes_after_the_grace)
{
    struct scene *scene = *state;
    char key[BUCKET_KEY_BYTES];
    struct uuid id = {{1}}, other = {{2}};
    object_key(OBJECT_PIECE, &other, &id, key);
    (void)simulated_store_put(scene->store, key, slice_of("of another cluster"));
    size_t pieces = count(scene, "/pieces/");
    object_key(OBJECT_PIECE, &backup_node_enter(scene->node)->generation, &id, key);
    struct simulated_object *object = simulated_store_put(scene->store, key, slice_of("unnamed"));
    object->modified_ms = executor_wall_clock_ms(scene->node->bucket->executor) + 2 * GRACE_MS;
    work_for(scene->node, 3 * GRACE_MS - 500);
    assert_non_null(simulated_store_find(scene->store, key));
    work_for(scene->node, 3 * GRACE_MS);
    assert_null(simulated_store_find(scene->store, key));
    assert_true(count(scene, "/pieces/") >= pieces);
}

TEST(a_clock_that_returns_removes_no_new_object)
{
    struct scene *scene = *state;
    struct backup *backup = backup_node_enter(scene->node);
    char key[BUCKET_KEY_BYTES];
    const int64_t jump_ms = 1000 * KEEP_MS;
    work_for(scene->node, 2 * GRACE_MS);
    simulated_executor_skew(scene->node->node.events, jump_ms);
    (void)simulated_store_advance(scene->store, executor_wall_clock_ms(backup->broker->executor));
    work_for(scene->node, 500);
    simulated_executor_skew(scene->node->node.events, 0);
    int64_t now_ms = executor_wall_clock_ms(backup->broker->executor);
    object_key(OBJECT_PIECE, &backup->generation, &(struct uuid){{1}}, key);
    simulated_store_put(scene->store, key, slice_of("on its way"))->modified_ms = now_ms + GRACE_MS;
    uint64_t lists = simulated_store_counts(scene->store)->by_verb[BUCKET_LIST];
    backup_node_run(scene->node, 7 * GRACE_MS / 4 - 100);
    assert_true(simulated_store_counts(scene->store)->by_verb[BUCKET_LIST] > lists + 2);
    assert_non_null(simulated_store_find(scene->store, key));

    /* Names keep their order, and the age is right again. */
    char last[CHECKPOINT_NAME_BYTES];
    memcpy(last, backup->service.status.checkpoint, sizeof last);
    work_for(scene->node, 500);
    assert_true(strcmp(backup->service.status.checkpoint, last) > 0);
    assert_in_range(executor_wall_clock_ms(backup->broker->executor) -
                        backup->service.status.current_ms,
                    0, 500);
}

TEST(a_damaged_manifest_stops_the_sweep)
{
    struct scene *scene = *state;
    struct backup *backup = backup_node_enter(scene->node);
    const struct catalog *catalog = backup->broker->catalog;
    struct manifest_head head =
        manifest_head_of(catalog, &catalog_topic_find(catalog, slice_of("orders"))->id, 0);
    const struct failure *trouble = &backup->service.status.troubles[BACKUP_JOB_COLLECTION];
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_MANIFEST, &head.generation, &head.id, key);
    simulated_store_damage(scene->store, key, 3);
    work_for(scene->node, 4 * GRACE_MS);
    assert_non_null(strstr(trouble->where, key));
    simulated_store_damage(scene->store, key, 3);
    work_for(scene->node, GRACE_MS);
    assert_int_equal(trouble->code, ERROR_NONE);
    assert_all_sound(scene);
}

TEST(failures_lose_nothing)
{
    struct scene *scene = *state;
    simulated_store_faults(scene->store)->page_entries_max = 20;
    for (uint64_t nth = 1; nth < 150; nth += 3) {
        backup_node_fill(scene->node, "orders", 1, 6);
        backup_node_delete_records(scene->node, "orders", 1,
                                   backup_node_offsets(scene->node, "orders", 1).high_watermark -
                                       4);
        backup_node_run(scene->node, 500);
        simulated_store_fail(scene->store, nth, nth % 2 ? ERROR_NETWORK : ERROR_OUT_OF_MEMORY,
                             nth % 4 == 1);
        backup_node_run(scene->node, GRACE_MS);
    }
    simulated_store_fail(scene->store, 0, ERROR_NONE, false);
    assert_all_sound(scene);
    assert_true(simulated_store_counts(scene->store)->by_verb[BUCKET_REMOVE] > 100);
}

TEST(a_node_stops_in_each_step_of_a_sweep)
{
    struct scene *scene = *state;
    simulated_store_faults(scene->store)->latency_ms = 20;
    for (int64_t ms = 0; ms < 900; ms += 30) {
        work_for(scene->node, GRACE_MS / 2 - 500);
        backup_node_run(scene->node, 400 + ms);
        backup_node_stop(scene->node);
        backup_node_start(scene->node);
    }
    simulated_store_faults(scene->store)->latency_ms = 0;
    assert_all_sound(scene);
}

struct order {
    struct restore_order order;
    bool is_done;
};

static void ordered(struct restore_order *order)
{
    container_of(order, struct order, order)->is_done = true;
}

TEST(pieces_that_a_restored_cluster_uses_stay)
{
    struct scene *scene = *state;
    backup_node_configure(scene->node, "orders", "remote.storage.enable=true");
    (void)backup_node_checkpoint(scene->node);
    struct backup_node *clone = backup_node_new(scene->store, 2, settings);
    struct order order = {.order.done = ordered};
    restore_begin(backup_node_enter(clone), &order.order);
    backup_node_until_set(clone, &order.is_done);
    assert_string_equal(order.order.failure.where, "");
    backup_node_run(clone, 5000);
    (void)backup_node_checkpoint(clone);

    struct backup *backup = backup_node_enter(scene->node);
    const struct catalog *catalog = backup->broker->catalog;
    struct manifest_head head =
        manifest_head_of(catalog, &catalog_topic_find(catalog, slice_of("orders"))->id, 0);
    backup_node_delete_topic(scene->node, "orders", false);
    work_for(scene->node, KEEP_MS + 4 * GRACE_MS);
    assert_all_sound(scene);
    assert_non_null(strstr(backup_node_read(clone, "orders", 0, true), " 29:"));

    /* A manifest that only the other cluster names does not stop the sweeps when it is missing. */
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_MANIFEST, &head.generation, &head.id, key);
    simulated_store_remove(scene->store, key);
    work_for(scene->node, 3 * GRACE_MS);
    assert_string_equal(backup->service.status.troubles[BACKUP_JOB_COLLECTION].where, "");
    backup_node_free(clone);
}

/* Manifests that share pages, and differ in the pieces before the first page. */
TEST(pieces_before_a_shared_page_stay)
{
    struct scene *scene = *state;
    backup_node_fill(scene->node, "orders", 0, 3000);
    (void)backup_node_checkpoint(scene->node);
    assert_true(count(scene, "/pieces/") > 2 * MANIFEST_PAGE_PIECES);
    backup_node_delete_records(scene->node, "orders", 0, 50);
    work_for(scene->node, KEEP_MS + 3 * GRACE_MS);
    for (int64_t offset = 100; offset <= 500; offset += 50) {
        backup_node_delete_records(scene->node, "orders", 0, offset);
        work_for(scene->node, 500);
    }
    work_for(scene->node, 2 * GRACE_MS);
    assert_all_sound(scene);
}

static enum error refuse_manifests(void *context, const struct bucket_request *request)
{
    (void)context;
    return request->verb == BUCKET_PUT && strstr(request->key, "/manifests/") != NULL
               ? ERROR_NETWORK
               : ERROR_NONE;
}

TEST(a_shorter_grace_applies_to_uploads_under_way)
{
    struct scene *scene = *state;
    backup_node_configure(scene->node, NULL, "topicfs.backup.grace.ms=4000000");
    simulated_store_watcher(scene->store)->refuse = refuse_manifests;
    backup_node_fill(scene->node, "orders", 1, 30);
    backup_node_run(scene->node, 200);
    backup_node_configure(scene->node, NULL, "topicfs.backup.grace.ms=4000");
    work_for(scene->node, 5 * GRACE_MS);
    simulated_store_watcher(scene->store)->refuse = NULL;
    work_for(scene->node, 3 * GRACE_MS);
    assert_all_sound(scene);
}

TEST_WITH(a_set_of_ids_grows, NULL, NULL)
{
    struct id_set set = {0};
    for (uint32_t i = 0; i < 1000; i += 2) {
        struct uuid id = {{(uint8_t)i, (uint8_t)(i >> 8)}};
        memory_fault_arm(0);
        if (id_set_add(&set, &id) != ERROR_NONE)
            assert_false(id_set_has(&set, &id));
        memory_fault_arm(-1);
        assert_int_equal(id_set_add(&set, &id), ERROR_NONE);
    }
    for (uint32_t i = 0; i < 1000; i++)
        assert_int_equal(id_set_has(&set, &(struct uuid){{(uint8_t)i, (uint8_t)(i >> 8)}}),
                         i % 2 == 0);
    id_set_done(&set);
}
