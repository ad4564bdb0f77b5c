/* SPDX-License-Identifier: Apache-2.0 */
/* The bucket of a tiered topic is old, damaged or full. The disk's records are uploaded again, and
 * the rest is named and can be given up. Several replicas are in troubles.sh. */
#include "backup/collector/collector.h"
#include "backup/losses.h"
#include "backup/restore_scene.h"
#include "backup/rounds.h"
#include "backup/verify.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "log/log_state.h"
#include "log/shedding.h"
#include "partition/replica.h"
#include "partition/tiering.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { CHECK_MS = 60000, REPAIR_MS = 20000 };

static struct scene scene;
static struct uuid topic_id;
static char *all; /* The records that a reader must get. */
static bool has_ended;

static void fill(int batches)
{
    backup_node_fill(scene.old, "t", 0, batches);
    backup_node_run(scene.old, 3000);
    free(all);
    all = strdup(backup_node_read(scene.old, "t", 0, false));
}

static void restart(void)
{
    backup_node_stop(scene.old);
    backup_node_start(scene.old);
}

/* Pieces have 3 or 4 records, and segments about 10. */
static void scene_begin(const char *config)
{
    static const struct node_setting settings[] = {
        {"topicfs.backup.check.ms", "60000"}, {"topicfs.backup.interval.ms", "500"}, {0}};
    scene = scene_new(settings);
    topic_id = backup_node_topic(scene.old, "t", 1,
                                 "remote.storage.enable=true internal.segment.bytes=2400");
    backup_node_configure(scene.old, "t", config);
    fill(40);
}

static struct log *log_of(void)
{
    struct log *log;
    (void)backup_node_offsets(scene.old, "t", 0);
    struct partition_table *table = backup_node_enter(scene.old)->broker->partitions;
    assert_int_equal(partition_log(partition_table_find_id(table, &topic_id, 0), &log), ERROR_NONE);
    return log;
}

static struct loss loss_now(void)
{
    struct loss loss;
    (void)losses_of(scene.old->node.catalog, &topic_id, 0, &loss);
    return loss;
}

static void saved(struct rounds_save *save)
{
    (void)save;
    has_ended = true;
}

static struct rounds_save save(bool repairs)
{
    struct rounds_save made = {.repairs = repairs, .done = saved};
    has_ended = false;
    rounds_save_start(backup_node_enter(scene.old), &made);
    backup_node_until_set(scene.old, &has_ended);
    return made;
}

static void ordered(struct losses_order *order)
{
    text_done(&order->named);
    has_ended = true;
}

static enum error give_up(const char *topic, int32_t partition)
{
    struct losses_order order = {.topic = topic, .partition = partition, .done = ordered};
    has_ended = false;
    losses_give_up(backup_node_enter(scene.old), &order);
    backup_node_until_set(scene.old, &has_ended);
    return order.error;
}

static void verified(struct backup_verify *verify)
{
    (void)verify;
    has_ended = true;
}

/* Health is ok, and both the node and a restored one have `all`. */
static void scene_end(void)
{
    struct rounds_save last = save(false);
    assert_string_equal(last.failure.where, "");
    backup_node_run(scene.old, 11000);
    for (enum backup_job job = 0; job < BACKUP_JOBS; job++)
        assert_string_equal(backup_node_enter(scene.old)->service.status.troubles[job].where, "");
    assert_int_equal(loss_now().range_count, 0);
    struct backup_verify verify = {.bucket = scene.old->bucket,
                                   .checkpoints = &last.name,
                                   .checkpoint_count = 1,
                                   .done = verified};
    has_ended = false;
    backup_verify_start(&verify);
    backup_node_until_set(scene.old, &has_ended);
    assert_string_equal(verify.first_fault.where, "");
    restart(); /* It empties the cache. */
    assert_string_equal(backup_node_read(scene.old, "t", 0, true), all);
    restore(fresh_start(&scene), (struct restore_order){.checkpoint = last.name.text});
    assert_string_equal(backup_node_read(scene.fresh, "t", 0, false), all);
    scene_free(&scene);
}

/* Removes the objects of one kind that were stored after that time. */
static void remove_since(const char *part, int64_t time_ms)
{
    struct simulated_object *next = simulated_store_next(scene.store, part, NULL);
    while (next != NULL) {
        struct simulated_object object = *next;
        next = simulated_store_next(scene.store, part, next);
        if (object.modified_ms > time_ms)
            simulated_store_remove(scene.store, object.key);
    }
}

static char *record_at(int64_t offset)
{
    char *at = all;
    while (*at != '\0' && strtoll(at, NULL, 10) < offset)
        at = strchr(at, ' ') + 1;
    return at;
}

static void expect_gap(int64_t from_offset, int64_t to_offset)
{
    const char *rest = record_at(to_offset);
    memmove(record_at(from_offset), rest, strlen(rest) + 1);
}

TEST(test_records_on_the_disk_are_uploaded_again)
{
    const char *const kinds[] = {"/pieces/", "/manifests/", "s/"};
    for (size_t i = 0; i < 2 * (sizeof kinds / sizeof *kinds); i++) {
        scene_begin("local.retention.bytes=100000");
        if (i % 2 == 1) { /* The log starts inside a piece. */
            backup_node_delete_records(scene.old, "t", 0, 5);
            fill(1);
        }
        remove_since(kinds[i / 2], 0);
        backup_node_run(scene.old, CHECK_MS + REPAIR_MS);
        backup_node_configure(scene.old, "t", "local.retention.bytes=1");
        backup_node_run(scene.old, 3000);
        assert_true(log_local_start(log_of()) > 20);
        scene_end();
    }
}

static void damage_pieces(int64_t from_offset, int64_t to_offset)
{
    for (struct simulated_object *object = NULL;
         (object = simulated_store_next(scene.store, "/pieces/", object)) != NULL;) {
        int64_t offset = (int64_t)load_be64(object->bytes);
        if (offset >= from_offset && offset < to_offset)
            simulated_store_damage(scene.store, object->key, 100);
    }
}

TEST(test_a_bad_piece_is_replaced_before_its_segments_go)
{
    for (int fault = 0; fault < 3; fault++) {
        scene_begin("local.retention.bytes=100000");
        if (fault < 2)
            damage_pieces(fault == 0 ? 0 : 12, 17);
        else
            remove_since("/pieces/", 0);
        backup_node_configure(scene.old, "t", "local.retention.bytes=1");
        backup_node_run(scene.old, 5000);
        assert_true(log_local_start(log_of()) > 20);
        assert_string_equal(backup_node_read(scene.old, "t", 0, false), all);
        backup_node_run(scene.old, CHECK_MS + REPAIR_MS);
        scene_end();
    }
}

static enum error refuse_reading(void *context, const struct bucket_request *request)
{
    bool is_refused = request->verb == BUCKET_GET && strstr(request->key, "/pieces/") != NULL;
    *(int *)context += is_refused;
    return is_refused ? ERROR_NOT_PERMITTED : ERROR_NONE;
}

TEST(test_segments_stay_while_their_pieces_cannot_be_read)
{
    int reads = 0;
    scene_begin("local.retention.bytes=100000");
    *simulated_store_watcher(scene.store) =
        (struct simulated_store_watcher){.refuse = refuse_reading, .context = &reads};
    fill(10);
    assert_int_equal(reads, 0);
    backup_node_configure(scene.old, "t", "local.retention.bytes=1");
    backup_node_run(scene.old, CHECK_MS);
    assert_int_equal(log_local_start(log_of()), 0);
    assert_in_range(reads, 1, 20);
    assert_non_null(strstr(scene.old->reports, "t/0 keeps its segments"));
    simulated_store_watcher(scene.store)->refuse = NULL;
    backup_node_run(scene.old, CHECK_MS);
    assert_true(log_local_start(log_of()) > 20);
    scene_end();
}

static bool has_pieces(void *log)
{
    return log_local_start(log) > 0;
}

/* A proof may end at this moment, and no round of retention follows for minutes. */
TEST(test_segments_that_are_leaving_hide_no_further_ones)
{
    scene_begin("local.retention.bytes=100000");
    fill(60);
    struct log *log = log_of();
    simulated_store_faults(scene.store)->latency_ms = 40;
    backup_node_configure(scene.old, "t", "local.retention.bytes=3000");
    backup_node_until(scene.old, has_pieces, log);
    log_segments_keep(log, INT64_MAX);
    int64_t foretold = log_shed_offset(log, 0);
    backup_node_run(scene.old, 3000);
    assert_int_equal(log_local_start(log), foretold);
    scene_free(&scene);
}

static void caught_up(struct partition_catch_up *catch_up)
{
    (void)catch_up;
    has_ended = true;
}

static struct partition *partition_of(void)
{
    return partition_table_find_id(backup_node_enter(scene.old)->broker->partitions, &topic_id, 0);
}

/* With this epoch only the last step is refused, which drops the records. Returns the GETs. */
static uint64_t catch_up_try(int64_t local_start)
{
    uint64_t before = simulated_store_counts(scene.store)->by_verb[BUCKET_GET];
    struct partition_catch_up catch_up = {.partition = partition_of(),
                                          .leader_epoch = INT32_MAX,
                                          .local_start = local_start,
                                          .done = caught_up};
    has_ended = false;
    partition_catch_up(&catch_up);
    backup_node_until_set(scene.old, &has_ended);
    return simulated_store_counts(scene.store)->by_verb[BUCKET_GET] - before;
}

/* The high watermark is as old as a follower's after a crash. Each request fails in turn. */
TEST(test_a_replica_replaces_bad_pieces_before_it_begins_behind_them)
{
    for (uint64_t nth = 1; nth < 10; nth++) {
        scene_begin("local.retention.bytes=100000");
        damage_pieces(0, 10);
        struct log *log = log_of();
        simulated_storage_guard(scene.old->node.disk, false);
        assert_int_equal(log_visible_rewind(log, 1), ERROR_NONE);
        simulated_storage_guard(scene.old->node.disk, true);
        partition_of()->high_watermark = log->visible_offset = 1;
        partition_of()->comparing = true; /* So this leader does not raise it. */
        simulated_store_fail(scene.store, nth, ERROR_NOT_PERMITTED, false);
        (void)catch_up_try(20);
        (void)catch_up_try(20);
        partition_of()->comparing = false;
        assert_null(strstr(scene.old->reports, "records_set_aside"));
        restart(); /* Only an adoption that succeeds would clear the failed request. */
        scene_end();
    }
}

TEST(test_records_of_a_bad_piece_in_an_open_transaction_are_set_aside)
{
    scene_begin("local.retention.bytes=100000");
    struct backup_producer producer = backup_node_producer(scene.old, "writer");
    (void)backup_node_produce_in(scene.old, &producer, "t", 0, "open");
    fill(20);
    backup_node_end(scene.old, &producer, true);
    fill(10);
    damage_pieces(42, 50);
    simulated_storage_guard(scene.old->node.disk, false);
    assert_int_equal(log_truncate(log_of(), 58), ERROR_NONE);
    simulated_storage_guard(scene.old->node.disk, true);
    partition_of()->high_watermark = 58;
    (void)catch_up_try(64);
    (void)catch_up_try(64);
    const char *report = strstr(scene.old->reports, "records_set_aside t-0 from=4");
    assert_non_null(report);
    assert_null(strstr(report + 1, "records_set_aside"));
    scene_free(&scene);
}

TEST(test_a_catch_up_reads_no_piece_in_vain)
{
    scene_begin("local.retention.bytes=100000");
    fill(80);
    uint64_t pieces = simulated_store_count(scene.store, "/pieces/");
    assert_int_equal(catch_up_try(1000), 0);
    simulated_store_fail(scene.store, 20, ERROR_NOT_PERMITTED, false);
    assert_int_equal(catch_up_try(20), 20);
    assert_in_range(20 + catch_up_try(20), pieces, pieces + 8);
    restart(); /* Only an adoption that succeeds would clear the failed request. */
    scene_end();
}

TEST(test_a_leader_reads_all_of_a_long_log_only_after_a_bad_piece)
{
    for (int is_bad = 0; is_bad < 2; is_bad++) {
        scene_begin("local.retention.bytes=100000");
        fill(160);
        uint64_t pieces = simulated_store_count(scene.store, "/pieces/");
        damage_pieces(0, is_bad);
        simulated_store_faults(scene.store)->latency_ms = 1000;
        assert_int_equal(catch_up_try(20) >= pieces, is_bad);
        simulated_store_faults(scene.store)->latency_ms = 0;
        scene_end();
    }
}

TEST(test_a_lost_page_of_a_busy_partition_is_written_again)
{
    scene_begin("local.retention.bytes=3000");
    fill(5 * MANIFEST_PAGE_PIECES);
    remove_since("/manifests/", 0);
    for (int ms = 0; ms < CHECK_MS + REPAIR_MS; ms += 3000) {
        backup_node_fill(scene.old, "t", 0, 5);
        backup_node_run(scene.old, 3000);
    }
    fill(1);
    scene_end();
}

static bool disk_begins_with_a_piece(void)
{
    int64_t local_start = log_local_start(log_of());
    struct manifest *manifest =
        backup_node_manifest(scene.old, manifest_head_of(scene.old->node.catalog, &topic_id, 0));
    bool is_found = false;
    for (uint32_t i = 0; i < manifest->piece_count; i++)
        is_found |= manifest->pieces[i].base_offset == local_start;
    manifest_free(manifest);
    return is_found;
}

/* The bucket goes back to before 40 or more records, of which the disk has the last ones. They
 * begin inside a piece. */
static void scene_begin_older(void)
{
    scene_begin("local.retention.bytes=3000");
    int64_t copy_ms = simulated_store_now_ms(scene.store);
    int64_t copy_end = manifest_head_of(scene.old->node.catalog, &topic_id, 0).end_offset;
    fill(40);
    while (disk_begins_with_a_piece())
        fill(5);
    remove_since("", copy_ms);
    expect_gap(copy_end, log_local_start(log_of()));
}

TEST(test_only_the_named_rest_of_an_older_bucket_is_given_up)
{
    scene_begin_older();
    assert_int_equal(give_up("t", 0), ERROR_INVALID_REQUEST);
    restart();
    assert_int_equal(save(false).error, ERROR_NOT_FOUND);
    struct loss loss = loss_now();
    int64_t local_start = log_local_start(log_of());
    assert_int_equal(loss.range_count, 1);
    assert_in_range(loss.ranges[0].to_offset, local_start + 1, local_start + 4);
    struct text health = {0};
    char line[200];
    losses_write(scene.old->node.catalog, "", 1, &health);
    (void)snprintf(line, sizeof line,
                   "the bucket lacks t/0, offsets %d to %d; put the objects back, or run `topicfs "
                   "backup repair --give-up t/0`\n",
                   (int)loss.ranges[0].from_offset, (int)loss.ranges[0].to_offset - 1);
    assert_string_equal(health.bytes, line);
    text_done(&health);

    /* The disk has the only copy of the last piece's end. */
    backup_node_configure(scene.old, "t", "local.retention.bytes=1");
    backup_node_run(scene.old, REPAIR_MS);
    assert_int_equal(log_local_start(log_of()), local_start);
    assert_int_equal(give_up("t", 1), ERROR_INVALID_REQUEST);
    assert_int_equal(give_up("t", -1), ERROR_NONE);
    backup_node_run(scene.old, REPAIR_MS);
    assert_non_null(strstr(scene.old->reports, "tiered_records_given_up t-0"));
    assert_true(log_local_start(log_of()) > local_start);
    scene_end();
}

TEST(test_an_emptied_bucket_is_filled_on_order)
{
    scene_begin("local.retention.bytes=3000");
    expect_gap(0, log_local_start(log_of()));
    remove_since("", 0);
    assert_non_null(strstr(save(false).failure.where, "topicfs backup repair"));
    backup_node_configure(scene.old, "t", "local.retention.bytes=1");
    backup_node_run(scene.old, REPAIR_MS);
    assert_int_equal(save(true).error, ERROR_NOT_FOUND);
    assert_int_equal(give_up("t", 0), ERROR_NONE);
    scene_end();
}

TEST(test_retention_passes_a_gap)
{
    scene_begin_older();
    assert_int_equal(save(false).error, ERROR_NOT_FOUND);
    assert_int_equal(give_up("t", 0), ERROR_NONE);
    backup_node_run(scene.old, REPAIR_MS);
    backup_node_configure(scene.old, "t", "retention.ms=1000");
    backup_node_run(scene.old, REPAIR_MS);
    all[0] = '\0';
    scene_end();
}

TEST(test_a_repair_replaces_damage_and_a_check_short_objects)
{
    const char *const kinds[] = {"/pieces/", "/tails/", "/manifests/", "/checkpoints/", "/format"};
    for (size_t i = 0; i < 4 * (sizeof kinds / sizeof *kinds); i++) {
        bool is_short = i % 4 >= 2;
        if (is_short && i / 4 > 2)
            continue;
        scene_begin(i % 2 == 0 ? "retention.ms=-1"
                               : "remote.log.delete.on.disable=true remote.storage.enable=false");
        fill(1);
        for (struct simulated_object *object = NULL;
             (object = simulated_store_next(scene.store, kinds[i / 4], object)) != NULL;) {
            object->size -= is_short;
            object->bytes[10] ^= !is_short;
        }
        if (is_short)
            backup_node_run(scene.old, CHECK_MS);
        else
            assert_int_equal(save(true).error, ERROR_NONE);
        scene_end();
    }
}

TEST(test_damage_stays_named_and_a_piece_that_is_back_is_not_given_up)
{
    scene_begin("local.retention.bytes=3000");
    struct simulated_object *first = simulated_store_next(scene.store, "/pieces/", NULL);
    while (load_be64(first->bytes) != 0)
        first = simulated_store_next(scene.store, "/pieces/", first);
    simulated_store_damage(scene.store, first->key, 100);
    assert_int_equal(save(true).error, ERROR_NOT_FOUND);
    restart();
    assert_int_equal(save(false).error, ERROR_NOT_FOUND);
    simulated_store_damage(scene.store, first->key, 100);
    assert_int_equal(give_up("t", 0), ERROR_NONE);
    scene_end();
}

TEST(test_giving_up_outlives_failed_requests_and_allocations_and_stops)
{
    for (int nth = 0; nth < 45; nth++) {
        scene_begin_older();
        assert_int_equal(save(false).error, ERROR_NOT_FOUND);
        assert_int_equal(give_up("t", 0), ERROR_NONE);
        simulated_store_faults(scene.store)->latency_ms = 40;
        if (nth % 3 == 0)
            simulated_store_fail(scene.store, 1 + (uint64_t)nth / 2, ERROR_NETWORK, nth % 2 == 0);
        if (nth % 3 == 1)
            memory_fault_arm(7L * nth);
        backup_node_run(scene.old, nth % 3 == 2 ? 30L * nth : 5000);
        memory_fault_arm(-1);
        simulated_store_fail(scene.store, 0, ERROR_NONE, false);
        if (nth % 3 == 2)
            restart();
        scene_end();
    }
}

static enum error refuse_puts(void *context, const struct bucket_request *request)
{
    (void)context;
    return request->verb == BUCKET_PUT && strstr(request->key, "/pieces/") == NULL ? ERROR_DISK_FULL
                                                                                   : ERROR_NONE;
}

TEST(test_a_full_bucket_is_pruned_and_keeps_pieces_on_their_way)
{
    scene_begin("local.retention.bytes=3000");
    backup_node_delete_records(scene.old, "t", 0, 20);
    fill(1);
    simulated_store_watcher(scene.store)->refuse = refuse_puts;
    fill(10);
    size_t pieces = simulated_store_count(scene.store, "/pieces/");
    struct collector_prune mild = {0}, prune = {.before_ms = INT64_MAX};
    collector_prune_start(backup_node_enter(scene.old), &mild);
    backup_node_run(scene.old, 1000);
    assert_true(!mild.is_running && mild.failure.code == ERROR_NONE && mild.checkpoints == 0);
    assert_int_equal(simulated_store_count(scene.store, "/pieces/"), pieces);
    collector_prune_start(backup_node_enter(scene.old), &prune);
    backup_node_run(scene.old, 1000);
    assert_true(!prune.is_running && prune.failure.code == ERROR_NONE && prune.bytes > 4000);
    assert_int_equal(simulated_store_count(scene.store, "/checkpoints/"), 1);
    assert_true(simulated_store_count(scene.store, "/pieces/") < pieces);
    simulated_store_watcher(scene.store)->refuse = NULL;
    backup_node_run(scene.old, CHECK_MS);
    assert_null(strstr(scene.old->reports, "job=check "));
    scene_end();
}

TEST(test_many_ranges_are_merged_at_the_old_end)
{
    struct loss loss = {0};
    for (int64_t i = 0; i <= LOSS_RANGES_MAX; i++) {
        loss_add(&loss, 10 * i, 10 * i + 2);
        loss_add(&loss, 10 * i + 2, 10 * i + 4);
    }
    assert_int_equal(loss.flags, LOSS_MERGED);
    assert_int_equal(loss_next(&loss, 5), 5);
    assert_int_equal(loss_next(&loss, 14), 20);
    assert_int_equal(loss_next(&loss, 10 * LOSS_RANGES_MAX + 4), INT64_MAX);
}

int main(void)
{
    int failed = tests_run(NULL, NULL);
    free(all);
    return failed;
}
