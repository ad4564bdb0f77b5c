/* SPDX-License-Identifier: Apache-2.0 */
/* The restore of a topic that has lost records by a slip names the checkpoint that has them. */
#include "backup/restore_scene.h"
#include "tests/test.h"

#include <stdio.h>

enum { MINUTE_MS = 60000 };

static const struct node_setting settings[] = {
    {"log.retention.check.interval.ms", "5000"}, {"topicfs.backup.interval.ms", "500"}, {0}};
static const struct restore_order newest = {.topic = "orders", .new_name = "back"};

static void name_take(struct backup_node *node, char ret_name[CHECKPOINT_NAME_BYTES])
{
    backup_node_run(node, 600);
    (void)snprintf(ret_name, CHECKPOINT_NAME_BYTES, "%s",
                   strrchr(backup_node_checkpoint(node), '/') + 1);
}

/* Another topic changes, so there are many checkpoints. */
static void time_pass(struct backup_node *node, int64_t ms)
{
    for (int i = 0; i < 10; i++) {
        (void)backup_node_produce(node, "other", 0, "x");
        backup_node_run(node, ms / 10);
    }
}

static struct scene orders_new(const char *config, bool in_pieces)
{
    struct scene scene = scene_new(settings);
    (void)backup_node_topic(scene.old, "other", 1, "retention.ms=-1 retention.bytes=-1");
    time_pass(scene.old, 10000);
    (void)backup_node_topic(scene.old, "orders", 2, config);
    (void)backup_node_produce(scene.old, "orders", 1, "a b");
    if (in_pieces)
        backup_node_fill(scene.old, "orders", 0, 20);
    time_pass(scene.old, 10000);
    return scene;
}

/* Returns the order that the refusal advises. */
static struct restore_order advice_of(struct backup_node *node, char name[CHECKPOINT_NAME_BYTES])
{
    struct restore_order refused = give(node, newest, restore_begin), order = newest;
    assert_true(refused.is_doubted);
    assert_int_equal(sscanf(refused.notes, "doubt records: --checkpoint %31s", name), 1);
    order.checkpoint = name;
    order.keeps_expired = true;
    return order;
}

static void assert_stays(struct backup_node *node, struct restore_order order, const char *records)
{
    restore(node, order);
    backup_node_run(node, 10 * MINUTE_MS);
    assert_string_equal(backup_node_read(node, "back", 1, true), records);
    assert_int_equal(backup_node_offsets(node, "back", 0).log_start_offset, 0);
}

TEST(test_a_shortened_retention_is_named_and_lifted)
{
    static const struct {
        const char *before, *topic, *slip, *mend;
    } cases[] = {{"", "orders", "retention.ms=1000", NULL},
                 {"", "orders", "retention.ms=1000", "retention.ms="},
                 {"retention.ms=86400000", "orders", "retention.ms=1000", NULL},
                 {"retention.ms=86400000", "orders", "retention.ms=1000", "retention.ms=86400000"},
                 {"", "orders", "retention.bytes=0", NULL},
                 {"", NULL, "log.retention.ms=1000", NULL},
                 {"", NULL, "log.retention.ms=1000", "log.retention.ms="}};
    char name[CHECKPOINT_NAME_BYTES];
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        struct scene scene = orders_new(cases[i / 2].before, i % 2 == 0);
        struct backup_node *node = scene.old;
        (void)backup_node_produce(node, "orders", 1, "c");
        name_take(node, name);
        backup_node_configure(node, cases[i / 2].topic, cases[i / 2].slip);
        time_pass(node, 20000);
        assert_string_equal(backup_node_read(node, "orders", 1, true), "");
        if (cases[i / 2].mend != NULL)
            backup_node_configure(node, cases[i / 2].topic, cases[i / 2].mend);
        time_pass(node, 10000);

        assert_stays(node, advice_of(node, name), "0:a 1:b 2:c ");
        scene_free(&scene);
    }
}

TEST(test_a_checkpoint_with_the_short_retention_needs_an_option)
{
    char name[CHECKPOINT_NAME_BYTES];
    struct scene scene = orders_new("", true);
    struct backup_node *node = scene.old;
    time_pass(node, 10 * MINUTE_MS);
    (void)backup_node_produce(node, "orders", 1, "c");
    backup_node_configure(node, "orders", "retention.ms=360000");
    name_take(node, name);
    struct restore_order order = {.topic = "orders", .new_name = "back", .checkpoint = name};
    backup_node_run(node, 10000);

    assert_refused(node, order, "doubt retention: the retention of orders was shortened");

    order.keeps_expired = true;
    assert_stays(node, order, "0:a 1:b 2:c ");
    scene_free(&scene);
}

TEST(test_deleted_records_are_named_until_they_are_pruned)
{
    static const char *const configs[] = {"", "retention.ms=86400000", "retention.bytes=1000000"};
    char last[CHECKPOINT_NAME_BYTES], named[CHECKPOINT_NAME_BYTES];
    for (size_t i = 0; i < sizeof configs / sizeof *configs; i++) {
        struct scene scene = orders_new(configs[i], true);
        struct backup_node *node = scene.old;
        (void)backup_node_produce(node, "orders", 1, "c");
        name_take(node, last);
        backup_node_delete_records(node, "orders", 1, 3);
        time_pass(node, 10000);
        backup_node_delete_records(node, "orders", 0, 20);
        time_pass(node, 10000);

        struct restore_order order = advice_of(node, named);

        assert_string_equal(named, last);
        assert_stays(node, order, "0:a 1:b 2:c ");
        restore(node, (struct restore_order){
                          .topic = "orders", .new_name = "empty", .accept = "records"});
        assert_string_equal(backup_node_read(node, "empty", 1, true), "");
        name_take(node, last);
        for (const struct simulated_object *old;
             strstr((old = simulated_store_next(scene.store, "/checkpoints/", NULL))->key, last) ==
             NULL;)
            simulated_store_remove(scene.store, old->key);
        restore(node, (struct restore_order){.topic = "orders", .new_name = "erased"});
        scene_free(&scene);
    }
}

TEST(test_ordinary_retention_raises_no_doubt)
{
    static const char *const configs[] = {"retention.ms=1000", "retention.ms=300000",
                                          "retention.ms=300000 segment.ms=20000",
                                          "retention.bytes=500 segment.ms=20000"};
    char name[16];
    for (size_t i = 0; i < sizeof configs / sizeof *configs; i++) {
        struct scene scene = orders_new(configs[i], true);
        struct backup_node *node = scene.old;
        for (int minute = 0; minute < 12; minute++) {
            if (minute < 5) {
                backup_node_fill(node, "orders", 0, 7);
                (void)backup_node_produce(node, "orders", 1, "more");
            }
            time_pass(node, MINUTE_MS);
            (void)snprintf(name, sizeof name, "back%d", minute);
            restore(node, (struct restore_order){.topic = "orders", .new_name = name});
        }
        assert_true(backup_node_offsets(node, "orders", 0).log_start_offset >= 20);
        scene_free(&scene);
    }
}

TEST(test_a_new_topic_of_the_same_name_hides_no_records)
{
    char name[CHECKPOINT_NAME_BYTES];
    for (int is_deleted_again = 0; is_deleted_again < 2; is_deleted_again++) {
        struct scene scene = orders_new("", false);
        struct backup_node *node = scene.old;
        backup_node_delete_topic(node, "orders", false);
        (void)backup_node_topic(node, "orders", 1, "");
        (void)backup_node_produce(node, "orders", 0, "new");
        name_take(node, name);
        if (is_deleted_again)
            backup_node_delete_topic(node, "orders", false);
        name_take(node, name);

        assert_stays(node, advice_of(node, name), "0:a 1:b ");
        scene_free(&scene);
    }
}
