/* SPDX-License-Identifier: Apache-2.0 */
/* Groups get their offsets back with one topic. */
#include "backup/restore/positions.h"
#include "backup/restore_scene.h"
#include "record/build.h"
#include "tests/test.h"
#include "wire/api_join_group.h"

static const struct restore_order as_copy = {.topic = "orders", .new_name = "copy"};

/* The trash has the plain name, so the offsets of "orders" are kept under another. They lie in
 * pieces and in tails. */
static struct scene groups_write(void)
{
    struct scene scene = scene_new(NULL);
    struct backup_node *node = scene.old;
    (void)backup_node_topic(node, "orders", 1, "");
    backup_node_commit(node, NULL, "former", "orders", 0, 1);
    backup_node_delete_topic(node, "orders", true);
    (void)backup_node_topic(node, "orders", 2, "");
    for (int32_t i = 0; i < 2; i++)
        (void)backup_node_produce(node, "orders", i, "a b c d e f g h i");
    backup_node_commit(node, NULL, "billing", "orders", 1, 2);
    for (int i = 0; i < 14; i++)
        backup_node_commit(node, NULL, "billing", "orders", 0, i / 2);
    backup_node_commit(node, NULL, "ahead", "orders", 0, 100);
    struct backup_producer producer = backup_node_producer(node, "copier");
    for (int i = 1; i <= 3; i++) {
        backup_node_commit(node, &producer, "exact", "orders", 0, i);
        if (i < 3)
            backup_node_end(node, &producer, i == 1);
    }
    (void)backup_node_checkpoint(node);
    return scene;
}

static void assert_groups(struct backup_node *node, const char *topic)
{
    assert_int_equal(backup_node_committed(node, "billing", topic, 0), 6);
    assert_int_equal(backup_node_committed(node, "billing", topic, 1), 2);
    assert_int_equal(backup_node_committed(node, "ahead", topic, 0), 9);
    assert_int_equal(backup_node_committed(node, "exact", topic, 0), 1);
    assert_int_equal(backup_node_committed(node, "exact", topic, 1), -1);
    assert_int_equal(backup_node_committed(node, "former", topic, 0), -1);
    assert_string_equal(progress_of(node).remark.where, "");
}

TEST(test_groups_go_on_under_either_name)
{
    struct scene scene = groups_write();
    struct backup_node *node = scene.old;
    assert_true(simulated_store_count(scene.store, "/pieces/") > 0);
    restore(node, as_copy);
    assert_groups(node, "copy");
    backup_node_delete_topic(node, "orders", true);
    (void)backup_node_checkpoint(node);
    restore(node, (struct restore_order){.topic = "orders"});
    assert_groups(node, "orders");
    backup_node_delete_topic(node, "copy", false);
    (void)backup_node_checkpoint(node);
    assert_int_equal(backup_node_committed(node, "billing", "copy", 0), -1);
    restore(node, (struct restore_order){.topic = "copy"});
    assert_groups(node, "copy");
    scene_free(&scene);
}

static void member_join(struct backup_node *node, const char *group)
{
    struct exchange exchange;
    struct join_group_request_protocol protocol = {slice_of("range"), SLICE_EMPTY};
    struct join_group_request *body = backup_node_request(node, &exchange, API_JOIN_GROUP, 3);
    body->group_id = slice_of(group);
    body->session_timeout_ms = body->rebalance_timeout_ms = 60000;
    body->member_id = SLICE_EMPTY;
    body->protocol_type = slice_of("consumer");
    body->protocols = &protocol;
    body->protocols_count = 1;
    const struct join_group_response *answer = backup_node_answer(node, &exchange);
    assert_int_equal(answer->error_code, 0);
    exchange_done(&exchange);
}

TEST(test_own_offsets_stay_and_a_group_with_members_is_named)
{
    struct scene scene = groups_write();
    struct backup_node *node = scene.old;
    member_join(node, "ahead");
    simulated_store_faults(scene.store)->held = "/pieces/";
    begin(node, as_copy);
    backup_node_run(node, 1000);
    assert_int_equal(progress_of(node).state, RESTORE_PREPARING);
    assert_false(partition_leads(node_partition(&node->node, "copy", 0)));
    backup_node_commit(node, NULL, "billing", "copy", 0, 3);
    simulated_store_faults(scene.store)->held = NULL;
    await(node, RESTORE_DONE);
    assert_int_equal(backup_node_committed(node, "billing", "copy", 0), 3);
    assert_int_equal(backup_node_committed(node, "billing", "copy", 1), 2);
    assert_int_equal(backup_node_committed(node, "ahead", "copy", 0), -1);
    assert_int_equal(progress_of(node).failure.code, ERROR_NONE);
    assert_non_null(strstr(progress_of(node).remark.where, "1 of the groups"));
    assert_non_null(strstr(progress_of(node).remark.where, " ahead:"));
    assert_non_null(strstr(node->reports, "group=\"ahead\" why=\"it has members\""));
    scene_free(&scene);
}

TEST(test_damaged_offsets_are_named_and_the_topic_comes_back)
{
    struct scene scene = groups_write();
    const struct simulated_object *piece = simulated_store_next(scene.store, "/pieces/", NULL);
    simulated_store_damage(scene.store, piece->key, 30);
    struct backup_node *fresh = fresh_start(&scene);
    restore(fresh, as_copy);
    assert_non_null(strstr(progress_of(fresh).remark.where, piece->key));
    assert_int_equal(backup_node_committed(fresh, "billing", "copy", 0), -1);
    assert_int_equal(backup_node_offsets(fresh, "copy", 0).high_watermark, 9);
    scene_free(&scene);
}

TEST(test_the_node_ends_or_the_job_is_cancelled_after_each_event)
{
    struct scene scene = groups_write();
    int nth = 0;
    for (bool prepares = true; prepares; nth++) {
        struct backup_node *fresh = fresh_start(&scene);
        int events = nth;
        begin(fresh, as_copy);
        backup_node_until(fresh, counts_down, &events);
        prepares = progress_of(fresh).state == RESTORE_PREPARING;
        if (nth % 3 == 0)
            backup_node_crash(fresh, NODE_POWER_CUT);
        if (nth % 3 == 1)
            backup_node_stop(fresh);
        if (nth % 3 != 2) {
            backup_node_start(fresh);
        } else if (give(fresh, (struct restore_order){.accept = "records"}, restore_cancel).error ==
                   ERROR_NONE) {
            await(fresh, RESTORE_CANCELLED);
            begin(fresh, as_copy);
        }
        await(fresh, RESTORE_DONE);
        assert_groups(fresh, "copy");
    }
    assert_true(nth > 20);
    scene_free(&scene);
}

TEST(test_each_request_fails_once)
{
    struct scene scene = groups_write();
    uint64_t nth = 0;
    do {
        (void)fresh_start(&scene);
        simulated_store_fail(scene.store, ++nth, ERROR_NETWORK, false);
        restore_despite_faults(&scene, as_copy);
        assert_groups(scene.fresh, "copy");
    } while (!simulated_store_will_fail(scene.store));
    assert_true(nth > 10);
    scene_free(&scene);
}

TEST(test_each_allocation_fails_once)
{
    struct scene scene = groups_write();
    long nth = 0;
    for (bool has_fired = true; has_fired; nth++) {
        (void)fresh_start(&scene);
        memory_fault_arm(nth);
        restore_despite_faults(&scene, as_copy);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_groups(scene.fresh, "copy");
    }
    assert_true(nth > 100);
    scene_free(&scene);
}

/* ---- records that the coordinator of this release does not write, or rarely ---- */

static struct positions positions;
static int64_t log_end;

static enum error batch_feed(struct buffer *batch)
{
    batch_set_base_offset(batch->data, log_end++);
    enum error error = positions_read(&positions, slice_from(batch->data, batch->size), 0, log_end);
    buffer_unref(batch);
    return error;
}

/* Group "g", topic "t", partition 0. A producer id of -1: no transaction. */
static enum error feed(uint8_t key_version, int64_t producer_id, struct slice value)
{
    const uint8_t key[] = {0, key_version, 0, 1, 'g', 0, 1, 't', 0, 0, 0, 0};
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *batch;
    options.producer_id = producer_id;
    options.is_transactional = producer_id >= 0;
    options.producer_epoch = options.is_transactional ? 0 : -1;
    options.base_sequence = options.producer_epoch;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1, slice_from(key, sizeof key), value),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    return batch_feed(batch);
}

TEST(test_old_records_tombstones_and_late_markers)
{
    /* The version, the offset, the metadata "m", and two times. */
    uint8_t value[2 + 8 + 3 + 16] = {[1] = 1, [9] = 7, [11] = 1, [12] = 'm'};
    struct buffer *marker;
    positions_init(&positions, "t");
    assert_int_equal(feed(0, -1, slice_from(value, sizeof value)), ERROR_NONE);
    assert_int_equal(positions.committed->offset, 7);
    assert_int_equal(positions.committed->leader_epoch, -1);
    assert_true(slice_equals_text(positions.committed->metadata, "m"));
    assert_int_equal(feed(1, 5, slice_from(value, sizeof value)), ERROR_NONE);
    assert_int_equal(feed(1, -1, SLICE_NULL), ERROR_NONE);
    assert_int_equal(
        batch_build_marker(&(struct transaction_marker){.producer_id = 5, .is_commit = true},
                           &marker),
        ERROR_NONE);
    assert_int_equal(batch_feed(marker), ERROR_NONE);
    assert_true(positions.committed->offset < 0 && list_empty(&positions.pending));
    for (size_t size = 0; size < sizeof value; size++)
        assert_int_not_equal(feed(1, -1, slice_from(value, size)), ERROR_NONE);
    value[1] = 9;
    assert_int_equal(feed(1, -1, slice_from(value, sizeof value)), ERROR_UNSUPPORTED_VERSION);
    positions_clear(&positions);
    assert_int_equal(positions.bytes, 0);
    value[1] = 1;
    positions.bytes = POSITIONS_BYTES_MAX;
    assert_int_equal(feed(1, -1, slice_from(value, sizeof value)), ERROR_TOO_LARGE);
}
