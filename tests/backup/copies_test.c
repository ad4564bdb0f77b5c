/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster that is restored beside a living one never takes its place in the bucket. */
#include "backup/restore_scene.h"
#include "tests/test.h"

static const struct restore_order whole;

static struct scene production_saved(void)
{
    struct scene scene = scene_new(NULL);
    (void)backup_node_topic(scene.old, "orders", 1, "");
    (void)backup_node_produce(scene.old, "orders", 0, "real");
    (void)backup_node_checkpoint(scene.old);
    return scene;
}

/* The restored cluster writes to the same bucket. */
static struct backup_node *restored_new(struct scene *scene, uint32_t seed, const char *word)
{
    struct backup_node *node = backup_node_new(scene->store, seed, NULL);
    restore(node, whole);
    (void)backup_node_produce(node, "orders", 0, word);
    (void)backup_node_checkpoint(node);
    return node;
}

TEST(test_an_idle_cluster_answers_its_copy)
{
    enum { RUNS, STOPS, RETURNS, WAYS };
    for (int way = 0; way < WAYS; way++) {
        struct scene scene = production_saved();
        char hex[OBJECT_HEX_BYTES];
        object_hex(&scene.old->node.core.backup->generation, hex);
        if (way == RETURNS)
            backup_node_stop(scene.old);
        backup_node_free(restored_new(&scene, 3, "trial"));
        if (way == RETURNS)
            backup_node_start(scene.old);
        backup_node_run(scene.old, way == STOPS ? 2000 : 12000);
        if (way == STOPS)
            backup_node_stop(scene.old);
        struct backup_node *fresh = fresh_start(&scene);

        assert_refused(fresh, whole, "(a copy)");
        assert_refused(fresh, (struct restore_order){.topic = "orders"}, "--generation");

        restore(fresh, (struct restore_order){.generation = hex});
        assert_string_equal(backup_node_read(fresh, "orders", 0, true), "0:real ");
        size_t checkpoints = simulated_store_count(scene.store, "/checkpoints/");
        if (way != STOPS)
            backup_node_run(scene.old, 60000);
        assert_int_equal(simulated_store_count(scene.store, "/checkpoints/"), checkpoints);
        scene_free(&scene);
    }
}

TEST(test_each_restore_after_a_loss_needs_no_option)
{
    struct scene scene = production_saved();
    backup_node_stop(scene.old);
    backup_node_free(restored_new(&scene, 3, "second"));
    backup_node_free(restored_new(&scene, 4, "third"));

    restore(fresh_start(&scene), whole);

    assert_string_equal(backup_node_read(scene.fresh, "orders", 0, true),
                        "0:real 1:second 2:third ");
    scene_free(&scene);
}

TEST(test_a_cluster_without_a_checkpoint_takes_a_topic_from_its_parent)
{
    struct scene scene = production_saved();
    char hex[OBJECT_HEX_BYTES];
    object_hex(&scene.old->node.core.backup->generation, hex);
    backup_node_stop(scene.old);
    backup_node_free(restored_new(&scene, 3, "trial"));
    struct backup_node *node = backup_node_new(scene.store, 4, NULL);
    restore(node, (struct restore_order){.generation = hex});

    restore(node, (struct restore_order){.topic = "orders", .new_name = "again"});

    assert_string_equal(backup_node_read(node, "again", 0, true), "0:real ");
    backup_node_free(node);
    scene_free(&scene);
}
