/* SPDX-License-Identifier: Apache-2.0 */
/* Rounds of a single node on the simulated bucket. tests/backup/rounds.sh and the simulator's
 * clusters have several nodes. */
#include "backup/rounds.h"

#include "backup/fixture.h"
#include "backup/generation.h"
#include "backup/restore.h"
#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "record/batch.h"

#include <cmocka.h>
#include <stdio.h>

static const struct node_setting only_tails[] = {{"topicfs.backup.piece.bytes", "16777216"}, {0}};
static const struct node_setting rarely[] = {
    {"topicfs.backup.piece.bytes", "16777216"}, {"topicfs.backup.interval.ms", "3600000"}, {0}};

static struct simulated_store *store;
static struct backup_node *node;
static bool has_ended;

static int setup(void **state)
{
    store = simulated_store_new(1);
    node = backup_node_new(store, 1, *state);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    backup_node_free(node);
    simulated_store_free(store);
    return 0;
}

#define WITH(settings, name)                                                                       \
    cmocka_unit_test_prestate_setup_teardown(name, setup, teardown, (void *)(settings))

static const struct backup_status *status_of(struct backup_node *of)
{
    return &backup_node_enter(of)->service.status;
}

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static void save_ended(struct rounds_save *save)
{
    (void)save;
    has_ended = true;
}

static struct rounds_save save_on(struct backup_node *on)
{
    struct rounds_save save = {.done = save_ended};
    has_ended = false;
    rounds_save_start(backup_node_enter(on), &save);
    backup_node_until_set(on, &has_ended);
    return save;
}

static const struct checkpoint *saved(void)
{
    struct rounds_save save = save_on(node);
    assert_string_equal(save.failure.where, "");
    assert_true(save.name.is_whole);
    return rounds_newest(backup_node_enter(node));
}

static struct checkpoint_extents extents;

static void extents_run(struct procedure *self)
{
    has_ended = checkpoint_extents_await(self, &extents, &(struct failure){0}) == ERROR_NONE;
}

/* The batches of an extent follow each other from *offset on, and lead to its end. */
static void extent_check(const struct checkpoint *checkpoint, const struct checkpoint_extent *link,
                         int64_t *offset)
{
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_TAIL, &checkpoint->name.generation, &checkpoint->tails[link->tail].id, key);
    const uint8_t *bytes = simulated_store_find(store, key)->bytes + link->extent.position;
    assert_int_equal(crc32c(0, bytes, link->extent.size), link->extent.crc);
    assert_int_equal(link->from_offset, *offset);
    struct batch_header header;
    for (size_t at = 0; at < link->extent.size; at += header.size) {
        assert_int_equal(batch_header_read(bytes + at, link->extent.size - at, &header),
                         ERROR_NONE);
        assert_true(header.base_offset <= *offset);
        if (batch_last_offset(&header) >= *offset)
            *offset = batch_last_offset(&header) + 1;
    }
    assert_int_equal(*offset, link->to_offset);
}

/* Reads the newest checkpoint as a restore does, and checks every row. Returns the end of one. */
static int64_t saved_end(const struct uuid *topic_id, int32_t partition)
{
    const struct simulated_object *newest = NULL;
    char folder[BUCKET_KEY_BYTES];
    struct uuid generation = generation_noted(node->node.catalog, NOTE_GENERATION);
    object_folder(OBJECT_CHECKPOINT, &generation, folder);
    for (const struct simulated_object *object = NULL;
         (object = simulated_store_next(store, folder, object)) != NULL;)
        newest = object;
    struct checkpoint_name name;
    struct checkpoint *checkpoint = NULL;
    (void)backup_node_enter(node);
    ASSERT(newest != NULL && checkpoint_key_read(newest->key, &name));
    assert_int_equal(
        checkpoint_decode(&name, slice_from(newest->bytes, newest->size - OBJECT_TRAILER_BYTES),
                          &checkpoint),
        ERROR_NONE);
    extents = (struct checkpoint_extents){.bucket = node->bucket, .checkpoint = checkpoint};
    has_ended = false;
    procedure_start(&(struct procedure){0}, node->bucket->executor, extents_run, NULL);
    backup_node_until_set(node, &has_ended);
    for (const struct checkpoint_row *row = checkpoint->rows;
         row < checkpoint->rows + checkpoint->row_count; row++) {
        const struct checkpoint_extent *chain;
        uint32_t count;
        int64_t offset = checkpoint_row_floor(row);
        assert_int_equal(checkpoint_extents_of(&extents, row, &chain, &count, NULL), ERROR_NONE);
        for (uint32_t i = 0; i < count; i++)
            extent_check(checkpoint, &chain[i], &offset);
        assert_int_equal(offset, row->end_offset);
    }
    const struct checkpoint_row *row = checkpoint_row_find(checkpoint, topic_id, partition);
    int64_t end = row == NULL ? -1 : row->end_offset;
    checkpoint_extents_done(&extents);
    checkpoint_free(checkpoint);
    return end;
}

/* So many batches of 100,000 bytes. */
static void produce_large(const char *topic, int32_t partition, int batches,
                          struct backup_producer *in)
{
    static char word[100001];
    memset(word, 'x', sizeof word - 1);
    for (int i = 0; i < batches; i++)
        (void)(in == NULL ? backup_node_produce(node, topic, partition, word)
                          : backup_node_produce_in(node, in, topic, partition, word));
}

/* ---- rows and tails ---- */

static void test_rounds_save_new_records_and_an_idle_node_only_lists(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 3, "");
    for (int i = 1; i <= 3; i++) {
        (void)backup_node_produce(node, "orders", 0, "a b");
        (void)backup_node_produce(node, "orders", 1, "c");
        backup_node_run(node, 300);
        assert_int_equal(saved_end(&id, 0), 2 * i);
    }
    assert_int_equal(saved_end(&id, 2), -1);
    assert_int_equal(saved()->span_count, 2);
    assert_int_equal(simulated_store_count(store, "probes/"), 0);
    struct simulated_store_counts before = *simulated_store_counts(store);
    int64_t current_ms = status_of(node)->current_ms;
    backup_node_run(node, 60000);
    uint64_t looks =
        simulated_store_counts(store)->by_verb[BUCKET_LIST] - before.by_verb[BUCKET_LIST];
    assert_in_range(looks, 1, 12);
    assert_int_equal(simulated_store_counts(store)->requests, before.requests + looks);
    assert_true(status_of(node)->whole_ms > current_ms + 59000);

    backup_node_delete_records(node, "orders", 0, 3);
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->start_offset, 3);
    assert_int_equal(saved_end(&id, 0), 6);
}

static void test_a_stop_saves_and_a_start_goes_on_without_opening_logs(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 2, "");
    struct backup_producer producer = backup_node_producer(node, "copier");
    (void)backup_node_produce_in(node, &producer, "orders", 0, "a b");
    backup_node_end(node, &producer, true);
    backup_node_run(node, 1000);
    backup_node_stop(node);
    size_t tails = simulated_store_count(store, "/tails/");
    assert_int_equal(tails, 1);
    assert_int_equal(simulated_store_count(store, "-torn"), 0);
    backup_node_start(node);
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->end_offset, 3);
    assert_int_equal(simulated_store_count(store, "/tails/"), tails);

    /* The uploader opens a log that has records behind its pieces. */
    backup_node_configure(node, NULL, "topicfs.backup.piece.ms=10");
    backup_node_run(node, 5000);
    backup_node_stop(node);
    backup_node_start(node);
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->manifest.end_offset, 3);
    struct partition_glance glance;
    partition_glance(node_partition(&node->node, "orders", 0), &glance);
    assert_int_equal(glance.size_bytes, -1);

    (void)backup_node_produce(node, "orders", 0, "c");
    backup_node_crash(node, NODE_KILLED);
    backup_node_start(node);
    (void)saved();
    assert_int_equal(saved_end(&id, 0), 4);

    (void)backup_node_produce(node, "orders", 0, "d");
    simulated_store_faults(store)->held = "/";
    int64_t before_ms = executor_monotonic_ms(node->bucket->executor);
    backup_node_stop(node);
    assert_in_range(executor_monotonic_ms(node->bucket->executor) - before_ms, 0, 5000);
}

static void test_pieces_release_tails_and_a_slow_partition_keeps_no_large_one(void **state)
{
    (void)state;
    backup_node_configure(node, NULL, "topicfs.backup.piece.bytes=1000000");
    struct uuid id = backup_node_topic(node, "orders", 2, "");
    for (int round = 1; round <= 12; round++) {
        produce_large("orders", 0, 4, NULL);
        (void)backup_node_produce(node, "orders", 1, "slow");
        const struct checkpoint *checkpoint = saved();
        uint64_t bytes = 0;
        for (uint32_t i = 0; i < checkpoint->tail_count; i++)
            bytes += checkpoint->tails[i].object_bytes;
        assert_in_range(bytes, 1, 2500000);
        assert_int_equal(saved_end(&id, 0), 4 * round);
        assert_int_equal(saved_end(&id, 1), round);
        backup_node_run(node, 2000);
    }
    backup_node_configure(node, NULL, "topicfs.backup.piece.ms=10");
    backup_node_run(node, 60000);
    assert_int_equal(saved()->tail_count, 0);
}

static void restore_begun(struct restore_order *order)
{
    assert_string_equal(order->failure.where, "");
}

static void test_a_backlog_is_left_to_pieces_and_is_not_called_current(void **state)
{
    (void)state;
    backup_node_configure(node, NULL, "topicfs.backup.piece.bytes=500000");
    struct uuid id = backup_node_topic(node, "orders", 2, "");
    (void)backup_node_producer(node, "copier");
    (void)saved();
    simulated_store_faults(store)->is_away = true;
    produce_large("orders", 0, 60, NULL);
    (void)backup_node_produce(node, "orders", 1, "small");
    assert_int_not_equal(save_on(node).error, ERROR_NONE);
    backup_node_run(node, 200000);
    assert_int_not_equal(status_of(node)->troubles[BACKUP_JOB_CHECKPOINTS].code, ERROR_NONE);
    int64_t current_ms = status_of(node)->current_ms;
    simulated_store_faults(store)->is_away = false;
    simulated_store_faults(store)->held = "/pieces/";
    assert_has(save_on(node).failure.where, "orders/0 is behind: its older records");
    assert_has(status_of(node)->checkpoint, "-torn");
    assert_int_equal(status_of(node)->current_ms, current_ms);
    assert_int_equal(saved_end(&id, 1), 1);
    struct checkpoint_name torn = rounds_newest(backup_node_enter(node))->name;
    struct restore_order order = {
        .checkpoint = torn.text, .topic = "orders", .new_name = "copy", .done = restore_begun};
    restore_begin(backup_node_enter(node), &order);
    backup_node_run(node, 5000);
    assert_has(node->reports, "restored_behind orders-0 end_offset=0 ");
    assert_null(strstr(node->reports, "restored_behind orders-1"));
    simulated_store_faults(store)->held = NULL;
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->end_offset, 60);
    assert_int_equal(status_of(node)->troubles[BACKUP_JOB_CHECKPOINTS].code, ERROR_NONE);
}

static void test_an_open_transaction_goes_into_tails_whatever_its_size(void **state)
{
    (void)state;
    backup_node_configure(node, NULL, "topicfs.backup.piece.bytes=1024");
    struct uuid id = backup_node_topic(node, "orders", 1, "segment.bytes=5000000");
    struct backup_producer producer = backup_node_producer(node, "copier");
    produce_large("orders", 0, 350, &producer);
    assert_int_equal(saved()->tail_count, 2);
    assert_int_equal(saved_end(&id, 0), 350);
}

static void test_no_whole_checkpoint_has_half_a_commit(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 2, "");
    struct backup_producer producer = backup_node_producer(node, "copier");
    simulated_executor_work_takes(node->node.events, 3);
    for (int i = 1; i <= 10; i++) {
        (void)backup_node_produce_in(node, &producer, "orders", 0, "a");
        (void)backup_node_produce_in(node, &producer, "orders", 1, "b");
        backup_node_end(node, &producer, true); /* Its markers are still on their way. */
        const struct checkpoint *checkpoint = saved();
        assert_int_equal(checkpoint_row_find(checkpoint, &id, 0)->end_offset, 2 * i);
        assert_int_equal(checkpoint_row_find(checkpoint, &id, 1)->end_offset, 2 * i);
    }
}

static void test_a_deleted_topic_is_remembered_for_as_long_as_checkpoints_are_kept(void **state)
{
    (void)state;
    backup_node_configure(node, NULL, "topicfs.backup.keep.ms=50000");
    struct uuid id = backup_node_topic(node, "orders", 1, "");
    (void)backup_node_produce(node, "orders", 0, "a");
    struct checkpoint_name last = saved()->name;
    backup_node_run(node, 100000);
    backup_node_delete_topic(node, "orders", false);
    assert_int_equal(saved()->tail_count, 0);
    backup_node_stop(node);
    backup_node_start(node);
    const struct checkpoint *checkpoint = saved();
    assert_int_equal(checkpoint->gone_count, 1);
    assert_string_equal(checkpoint->gone->last.text, last.text);
    assert_true(uuid_equals(&checkpoint->gone->topic_id, &id));
    backup_node_run(node, 51000);
    assert_int_equal(rounds_newest(backup_node_enter(node))->gone_count, 0);
}

static void test_no_tail_puts_compacted_records_behind_an_old_piece(void **state)
{
    (void)state;
    struct simulated_bucket *view = node->node.bucket;
    struct uuid id = backup_node_topic(node, "t", 1,
                                       "cleanup.policy=compact internal.segment.bytes=1024 "
                                       "delete.retention.ms=0 min.cleanable.dirty.ratio=0");
    (void)backup_node_produce(node, "t", 0, "gone=old");
    backup_node_configure(node, NULL, "topicfs.backup.piece.ms=10");
    backup_node_run(node, 5000);
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->manifest.end_offset, 1);
    backup_node_stop(node);
    node->node.bucket = NULL;
    backup_node_start(node);
    (void)backup_node_produce(node, "t", 0, "gone=");
    for (int i = 0; i < 3; i++) {
        backup_node_fill(node, "t", 0, 20);
        backup_node_run(node, 30000);
    }
    assert_null(strstr(backup_node_read(node, "t", 0, false), "gone="));
    backup_node_configure(node, "t", "min.cleanable.dirty.ratio=1");
    assert_int_equal(log_directory_note_cleaned(node->node.directory, "t", 0, 0), ERROR_NONE);
    backup_node_stop(node);
    node->node.bucket = view;
    simulated_store_faults(store)->held = "/manifests/"; /* So a round meets the gap first. */
    backup_node_start(node);
    backup_node_run(node, 2000);
    assert_int_equal(
        checkpoint_row_find(rounds_newest(backup_node_enter(node)), &id, 0)->end_offset, 1);
    simulated_store_faults(store)->held = NULL;
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->manifest.end_offset, 62);
}

/* ---- generations ---- */

static void test_another_cluster_writes_nothing_into_the_prefix(void **state)
{
    (void)state;
    (void)saved();
    uint64_t hash = simulated_store_hash(store, "");
    struct backup_node *other = backup_node_new(store, 2, NULL);
    assert_has(save_on(other).failure.where, "the prefix has the backup of cluster ");
    backup_node_run(other, 1000);
    assert_has(status_of(other)->troubles[BACKUP_JOB_ACCESS].where, "`topicfs backup restore`");
    assert_true(uuid_is_zero(&backup_node_enter(other)->generation));
    backup_node_free(other);

    other = backup_node_make(store, 2, NULL);
    other->bucket->is_read_only = true;
    backup_node_start(other);
    assert_int_equal(save_on(other).error, ERROR_READ_ONLY);
    backup_node_run(other, 1000);
    assert_int_equal(status_of(other)->troubles[BACKUP_JOB_ACCESS].code, ERROR_NONE);
    backup_node_free(other);
    assert_int_equal(simulated_store_hash(store, ""), hash);
}

static enum error refuse_removal(void *context, const struct bucket_request *request)
{
    (void)context;
    return request->verb == BUCKET_REMOVE ? ERROR_NOT_PERMITTED : ERROR_NONE;
}

static void test_a_missing_right_is_named_until_it_is_given(void **state)
{
    (void)state;
    backup_node_stop(node);
    simulated_store_watcher(store)->refuse = refuse_removal;
    backup_node_start(node);
    backup_node_run(node, 10000);
    assert_has(status_of(node)->troubles[BACKUP_JOB_ACCESS].where, "remove probes/");
    (void)saved();
    simulated_store_watcher(store)->refuse = NULL;
    backup_node_run(node, 2000);
    assert_int_equal(status_of(node)->troubles[BACKUP_JOB_ACCESS].code, ERROR_NONE);
    simulated_store_faults(store)->refusal = ERROR_NOT_PERMITTED;
    assert_int_equal(save_on(node).error, ERROR_NOT_PERMITTED);
}

static void store_empty(void)
{
    for (struct simulated_object *object;
         (object = simulated_store_next(store, "", NULL)) != NULL;) {
        char key[BUCKET_KEY_BYTES];
        memcpy(key, object->key, sizeof key);
        simulated_store_remove(store, key);
    }
}

static void leave(const struct uuid *generation)
{
    char hex[OBJECT_HEX_BYTES], setting[80];
    object_hex(generation, hex);
    (void)snprintf(setting, sizeof setting, "topicfs.backup.leave.generation=%.8s", hex);
    assert_has(save_on(node).failure.where, setting);
    backup_node_run(node, 1000);
    assert_true(uuid_is_zero(&backup_node_enter(node)->generation));
    backup_node_configure(node, NULL, setting);
    assert_false(uuid_equals(&saved()->name.generation, generation));
}

static void test_an_emptied_bucket_gets_a_new_generation_unless_it_had_tiers(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 1, "");
    backup_node_fill(node, "orders", 0, 20);
    backup_node_run(node, 5000);
    struct uuid first = saved()->name.generation;
    store_empty();
    struct uuid second = saved()->name.generation;
    assert_false(uuid_equals(&first, &second));
    assert_int_equal(saved_end(&id, 0), 20);

    backup_node_configure(node, "orders", "remote.storage.enable=true");
    backup_node_run(node, 5000);
    store_empty();
    assert_has(save_on(node).failure.where, "tiered topic orders");
    assert_int_equal(simulated_store_count(store, "format"), 0);
    leave(&second);
}

static void test_a_checkpoint_of_another_history_halts_the_backup(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 1, "");
    (void)backup_node_produce(node, "orders", 0, "a");
    struct checkpoint clone = *saved();
    struct buffer *object;
    char key[BUCKET_KEY_BYTES];
    clone.name = checkpoint_name_make(&clone.name.generation, clone.name.time_ms + 1, 0, true);
    clone.catalog_index++;
    assert_int_equal(checkpoint_encode(&clone, &object), ERROR_NONE);
    checkpoint_key(&clone.name, key);
    (void)simulated_store_put(store, key, slice_from(object->data, object->size));
    buffer_unref(object);
    simulated_store_faults(store)->page_entries_max = 1;
    uint64_t hash = simulated_store_hash(store, "/checkpoints/");
    assert_has(save_on(node).failure.where, "a copy of the cluster writes there");
    backup_node_stop(node);
    backup_node_start(node);
    backup_node_run(node, 1000);
    assert_int_equal(simulated_store_hash(store, "/checkpoints/"), hash);
    leave(&clone.name.generation);
    assert_int_equal(saved_end(&id, 0), 1);
}

static void test_a_damaged_newest_checkpoint_is_passed_over(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 1, "");
    char key[BUCKET_KEY_BYTES];
    for (int i = 0; i < 2; i++) {
        (void)backup_node_produce(node, "orders", 0, "a");
        checkpoint_key(&saved()->name, key);
    }
    backup_node_stop(node);
    simulated_store_damage(store, key, 20);
    backup_node_start(node);
    assert_int_equal(saved()->tail_count, 2);
    assert_int_equal(saved_end(&id, 0), 2);
}

/* ---- faults ---- */

static void test_each_request_may_fail(void **state)
{
    (void)state;
    for (uint64_t nth = 2; !simulated_store_will_fail(store); nth++) {
        (void)teardown(NULL);
        store = simulated_store_new(nth);
        simulated_store_fail(store, nth / 2, ERROR_NETWORK, nth % 2 == 1);
        node = backup_node_new(store, 1, rarely);
        struct uuid id = backup_node_topic(node, "orders", 1, "");
        for (int i = 1; i <= 2; i++) {
            (void)backup_node_produce(node, "orders", 0, "a");
            assert_int_equal(checkpoint_row_find(saved(), &id, 0)->end_offset, i);
            backup_node_crash(node, NODE_KILLED);
            backup_node_start(node);
        }
        if (simulated_store_will_fail(store))
            break;
        assert_int_equal(saved_end(&id, 0), 2);
        assert_int_equal(simulated_store_count(store, "format"), 1);
    }
}

static void test_each_allocation_of_a_round_may_fail(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 1, "");
    (void)backup_node_producer(node, "copier");
    bool has_fired = true;
    for (long granted = 0; has_fired; granted++) {
        (void)backup_node_produce(node, "orders", 0, "a");
        backup_node_run(node, 10);
        memory_fault_arm(granted);
        (void)saved();
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(saved_end(&id, 0), granted + 1);
    }
}

static void test_a_round_that_outlasts_a_quarter_of_the_grace_writes_nothing(void **state)
{
    (void)state;
    backup_node_configure(node, NULL, "topicfs.backup.grace.ms=8000");
    struct uuid id = backup_node_topic(node, "orders", 1, "");
    (void)saved();
    size_t checkpoints = simulated_store_count(store, "/checkpoints/");
    simulated_store_faults(store)->held = "/tails/";
    (void)backup_node_produce(node, "orders", 0, "a");
    assert_has(save_on(node).failure.where, "a quarter of topicfs.backup.grace.ms");
    assert_in_range(simulated_store_count(store, "/checkpoints/"), 1, checkpoints);
    simulated_store_faults(store)->held = NULL;
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->end_offset, 1);
}

/* The other nodes' checkpoint waits for this node's answer. */
static void test_a_tail_that_hangs_ends_its_round_soon(void **state)
{
    (void)state;
    struct uuid id = backup_node_topic(node, "orders", 1, "");
    (void)saved();
    simulated_store_faults(store)->held = "/tails/";
    (void)backup_node_produce(node, "orders", 0, "a");
    backup_node_run(node, 31000);
    assert_has(status_of(node)->round.where, "was too slow");
    simulated_store_faults(store)->held = NULL;
    assert_int_equal(checkpoint_row_find(saved(), &id, 0)->end_offset, 1);

    simulated_store_faults(store)->hang_chance = 1000;
    (void)backup_node_produce(node, "orders", 0, "b");
    backup_node_run(node, 11000);
    assert_int_equal(status_of(node)->troubles[BACKUP_JOB_CHECKPOINTS].code,
                     ERROR_REQUEST_TIMED_OUT);
    simulated_store_faults(store)->hang_chance = 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH(only_tails, test_rounds_save_new_records_and_an_idle_node_only_lists),
        WITH(rarely, test_a_stop_saves_and_a_start_goes_on_without_opening_logs),
        WITH(rarely, test_pieces_release_tails_and_a_slow_partition_keeps_no_large_one),
        WITH(rarely, test_a_backlog_is_left_to_pieces_and_is_not_called_current),
        WITH(rarely, test_an_open_transaction_goes_into_tails_whatever_its_size),
        WITH(rarely, test_no_whole_checkpoint_has_half_a_commit),
        WITH(only_tails, test_a_deleted_topic_is_remembered_for_as_long_as_checkpoints_are_kept),
        WITH(rarely, test_no_tail_puts_compacted_records_behind_an_old_piece),
        WITH(rarely, test_another_cluster_writes_nothing_into_the_prefix),
        WITH(only_tails, test_a_missing_right_is_named_until_it_is_given),
        WITH(NULL, test_an_emptied_bucket_gets_a_new_generation_unless_it_had_tiers),
        WITH(rarely, test_a_checkpoint_of_another_history_halts_the_backup),
        WITH(rarely, test_a_damaged_newest_checkpoint_is_passed_over),
        WITH(rarely, test_each_request_may_fail),
        WITH(rarely, test_each_allocation_of_a_round_may_fail),
        WITH(rarely, test_a_round_that_outlasts_a_quarter_of_the_grace_writes_nothing),
        WITH(only_tails, test_a_tail_that_hangs_ends_its_round_soon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
