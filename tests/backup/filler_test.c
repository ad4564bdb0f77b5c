/* SPDX-License-Identifier: Apache-2.0 */
/* A single node fills the holes of its logs from its backup. Real nodes are in filled_holes.sh. */
#include "backup/old_disks.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "catalog/mirroring.h"
#include "health/lines_text.h"
#include "log/repair/sieve.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { REPAIR_MS = 15000, FILES_MAX = 400 };

#define SEGMENTS "internal.segment.bytes=2400 "
#define COMPACTED                                                                                  \
    SEGMENTS "cleanup.policy=compact delete.retention.ms=1000 min.cleanable.dirty.ratio=0"

static struct scene scene;
static struct backup_node *node;
static char *all; /* The committed records that a reader must get. */
static char files[FILES_MAX][64];
static int file_count;

static void scene_begin(const char *piece_bytes, const char *config)
{
    const struct node_setting settings[] = {{"topicfs.backup.piece.bytes", piece_bytes},
                                            {"topicfs.backup.interval.ms", "500"},
                                            {"log.cleaner.backoff.ms", "1000"},
                                            {"offsets.topic.num.partitions", "1"},
                                            {0}};
    scene = scene_new(settings);
    node = scene.old;
    backup_node_topic(node, "t", 1, config);
}

static void fill(int batches)
{
    backup_node_fill(node, "t", 0, batches);
    backup_node_run(node, 3000);
}

static void stop(void)
{
    free(all);
    all = strdup(backup_node_read(node, "t", 0, true));
    backup_node_stop(node);
}

static const char *read_after_repair(void)
{
    (void)backup_node_read(node, "t", 0, true);
    backup_node_run(node, REPAIR_MS);
    return backup_node_read(node, "t", 0, true);
}

static bool health_says(const char *words)
{
    struct text text = {0};
    health_write(&text, backup_node_enter(node)->broker, 10);
    bool has = strstr(text.bytes, words) != NULL;
    text_done(&text);
    return has;
}

static void scene_end(void)
{
    assert_string_equal(read_after_repair(), all);
    assert_non_null(strstr(node->reports, "replica_repaired"));
    assert_false(health_says("damaged"));
    assert_null(strstr(node->reports, "backup_ahead"));
    assert_null(strstr(node->reports, "backup_diverged"));
    scene_free(&scene);
}

static void file_add(void *suffix, const struct storage_entry *entry)
{
    assert_true(file_count < FILES_MAX);
    if (strstr(entry->name, suffix) != NULL && strstr(entry->name, ".deleted") == NULL)
        (void)snprintf(files[file_count++], sizeof *files, "t-0/%.50s", entry->name);
}

static int file_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

static struct storage *files_list(const char *suffix)
{
    struct storage *storage = simulated_storage_seam(node->node.disk);
    char wanted[16];
    (void)snprintf(wanted, sizeof wanted, "%s", suffix);
    file_count = 0;
    assert_int_equal(storage_list(storage, "t-0", file_add, wanted), ERROR_NONE);
    qsort(files, (size_t)file_count, sizeof *files, file_compare);
    return storage;
}

static void segment_lose(int index)
{
    struct storage *storage = files_list(".log");
    assert_int_equal(storage_remove(storage, files[index < 0 ? file_count - 1 : index]),
                     ERROR_NONE);
}

static void transact(struct backup_producer *producer, const char *words, bool commits)
{
    (void)backup_node_produce_in(node, producer, "t", 0, words);
    backup_node_fill(node, "t", 0, 9);
    backup_node_end(node, producer, commits);
    backup_node_run(node, 1000);
}

TEST(test_pieces_and_tails_fill_each_kind_of_hole)
{
    for (int i = 0; i < 12; i++) {
        scene_begin(i % 2 == 0 ? "1024" : "1000000", SEGMENTS);
        struct backup_producer producer = backup_node_producer(node, "writer");
        transact(&producer, "aborted", false);
        transact(&producer, "committed", true);
        stop();
        backup_node_start(node);
        fill(14);
        stop();
        struct storage *storage = files_list(i / 2 >= 4 ? "" : ".log");
        if (i / 2 < 3)
            segment_lose(i / 2 - 1);
        if (i / 2 == 3)
            simulated_storage_rot(node->node.disk, files[1], 1000, 1);
        for (int k = 0; i / 2 >= 4 && k < file_count; k++)
            assert_int_equal(storage_remove(storage, files[k]), ERROR_NONE);
        if (i / 2 == 5)
            assert_int_equal(storage_remove_empty(storage, "t-0"), ERROR_NONE);
        backup_node_start(node);
        backup_node_run(node, REPAIR_MS);
        scene_end();
    }
}

/* The lasting keys keep the log large, so the backup keeps its pieces from before the compaction.
 */
TEST(test_no_deleted_key_returns_and_no_transaction_stays_open)
{
    for (int segment = 0; segment < 3; segment++) {
        char words[1100];
        scene_begin("1024", COMPACTED " min.compaction.lag.ms=3600000");
        struct backup_producer producer = backup_node_producer(node, "writer");
        const char *const steps[] = {"gone=old kept=yes both=1", "kept=aborted", "gone=", "both=2",
                                     "last=1"};
        for (int i = 0; i < 20; i++) {
            if (i < 5)
                (void)backup_node_produce_in(node, &producer, "t", 0, steps[i]);
            for (int k = 0; k < 2; k++) {
                (void)snprintf(words, sizeof words, "lasting%d.%d=%01000d", i, k, 0);
                (void)backup_node_produce(node, "t", 0, words);
            }
            if (i < 5)
                backup_node_end(node, &producer, i != 1);
            if (i == 8)
                backup_node_configure(node, "t", "min.compaction.lag.ms=0");
            backup_node_run(node, 2000);
        }
        stop();
        assert_null(strstr(all, "gone"));
        segment_lose(segment);
        backup_node_start(node);
        const char *read = read_after_repair();
        assert_null(strstr(read, "gone=old"));
        assert_null(strstr(read, "aborted"));
        assert_null(strstr(read, "both=1"));
        assert_non_null(strstr(read, "kept=yes"));
        assert_non_null(strstr(read, "lasting19.1"));
        if (strstr(read, "gone= ") != NULL) /* The tombstone is back until it expires again. */
            scene_free(&scene);
        else
            scene_end();
    }
}

TEST(test_a_full_sieve_reaches_less_far_and_follows_its_keys)
{
    scene_begin("7000", "");
    fill(120);
    const struct catalog_topic *topic = catalog_topic_find(node->node.catalog, slice_of("t"));
    struct manifest *manifest =
        backup_node_manifest(node, manifest_head_of(node->node.catalog, &topic->id, 0));
    const struct log_piece *piece = manifest->pieces;
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_PIECE, &piece->generation, &piece->id, key);
    const struct simulated_object *object = simulated_store_find(scene.store, key);
    struct slice payload = slice_from(object->bytes, object->size - OBJECT_TRAILER_BYTES);
    struct sieve sieve;
    struct batch_header first;
    struct buffer *left;
    sieve_init(&sieve, (struct key_hash){1, 2}, 0, piece->end_offset, (size_t)4 * KEY_ENTRY_BYTES);
    assert_int_equal(sieve_learn(&sieve, piece, payload), ERROR_NONE);
    assert_in_range(sieve.end_offset, 3, 6);
    assert_int_equal(batch_header_read(payload.data, payload.size, &first), ERROR_NONE);
    assert_int_equal(sieve_sift(&sieve, piece, payload, slice_from(first.bytes, first.size), &left),
                     ERROR_NONE);
    assert_int_equal(left->size, BATCH_HEADER_BYTES);
    buffer_unref(left);
    sieve_done(&sieve);

    /* The next piece stands for a newer copy of this one, which has nothing left of a key. */
    sieve_init(&sieve, (struct key_hash){1, 2}, 0, piece->end_offset + 1, 4096);
    object_key(OBJECT_PIECE, &piece[1].generation, &piece[1].id, key);
    object = simulated_store_find(scene.store, key);
    assert_int_equal(sieve_learn(&sieve, &piece[1],
                                 slice_from(object->bytes, object->size - OBJECT_TRAILER_BYTES)),
                     ERROR_NONE);
    assert_int_not_equal(piece->end_offset % 10, 0); /* So it has learnt another key. */
    assert_int_equal(sieve_sift(&sieve, piece, payload, slice_from(first.bytes, first.size), &left),
                     ERROR_NONE);
    assert_int_equal(left->size, BATCH_HEADER_BYTES);
    buffer_unref(left);
    sieve_done(&sieve);
    manifest_free(manifest);
    scene_free(&scene);
}

TEST(test_a_coordinator_comes_back)
{
    scene_begin("1024", SEGMENTS);
    fill(3);
    backup_node_commit(node, NULL, "first", "t", 0, 1);
    backup_node_commit(node, NULL, "second", "t", 0, 2);
    fill(1);
    stop();
    simulated_storage_rot(node->node.disk, "__consumer_offsets-0/00000000000000000000.log", 70, 1);
    backup_node_start(node);
    backup_node_run(node, REPAIR_MS);
    assert_int_equal(backup_node_committed(node, "first", "t", 0), 1);
    scene_end();
}

TEST(test_a_hole_that_stays_costs_few_requests)
{
    scene_begin("1024", SEGMENTS);
    fill(40);
    stop();
    struct simulated_object *first = simulated_store_next(scene.store, "/pieces/", NULL);
    while (load_be64(first->bytes) != 0)
        first = simulated_store_next(scene.store, "/pieces/", first);
    simulated_store_damage(scene.store, first->key, 100);
    segment_lose(0);
    backup_node_start(node);
    assert_string_not_equal(read_after_repair(), all);
    assert_non_null(strstr(node->reports, "replica_repaired")); /* The other pieces are sound. */
    assert_true(health_says("the backup cannot put them back"));
    uint64_t requests = simulated_store_counts(scene.store)->by_verb[BUCKET_GET];
    backup_node_run(node, 200000);
    assert_in_range(simulated_store_counts(scene.store)->by_verb[BUCKET_GET] - requests, 1, 15);
    simulated_store_damage(scene.store, first->key, 100);
    backup_node_run(node, 250000);
    scene_end();
}

static int piece_reads;

static enum error piece_read_count(void *context, const struct bucket_request *request)
{
    (void)context;
    piece_reads += request->verb == BUCKET_GET && strstr(request->key, "/pieces/") != NULL;
    return ERROR_NONE;
}

static void piece_reads_watch(void)
{
    piece_reads = 0;
    simulated_store_watcher(scene.store)->refuse = piece_read_count;
}

TEST(test_a_bad_piece_behind_a_compacted_hole_is_tried_first)
{
    scene_begin("1024", COMPACTED);
    for (int i = 0; i < 30; i++) {
        char words[1100];
        (void)snprintf(words, sizeof words, "lasting%d=%01000d", i, 0);
        (void)backup_node_produce(node, "t", 0, words);
    }
    backup_node_run(node, 20000);
    stop();
    struct simulated_object *bad = simulated_store_next(scene.store, "/pieces/", NULL);
    while (load_be64(bad->bytes) != 20)
        bad = simulated_store_next(scene.store, "/pieces/", bad);
    simulated_store_damage(scene.store, bad->key, 100);
    segment_lose(1);
    backup_node_start(node);
    assert_string_not_equal(read_after_repair(), all);
    piece_reads_watch();
    backup_node_run(node, 60000);
    assert_in_range(piece_reads, 1, 4);
    simulated_store_damage(scene.store, bad->key, 100);
    backup_node_run(node, 120000);
    scene_end();
}

static bool is_noted;

static void noted(struct catalog_proposal *proposal)
{
    assert_int_equal(proposal->outcome.error, ERROR_NONE);
    is_noted = true;
}

static void mirror_note(int32_t partition, const char *text)
{
    struct catalog *catalog = node->node.catalog;
    struct catalog_note place =
        mirrored_note(&catalog_topic_find(catalog, slice_of("t"))->id, partition);
    struct catalog_command command =
        catalog_note_command(place, -1, catalog_note_find(catalog, place), text);
    struct catalog_proposal proposal = {.done = noted};
    is_noted = false;
    catalog_propose(catalog, &command, &proposal);
    backup_node_until_set(node, &is_noted);
}

TEST(test_nothing_is_filled_while_a_mirror_rewinds)
{
    char text[MIRRORED_NOTE_BYTES];
    scene_begin("1024", SEGMENTS);
    fill(40);
    mirrored_topic_write(&(struct mirrored_topic){.mirror = "main", .turn = 1}, text);
    mirror_note(-1, text);
    mirrored_partition_write(
        &(struct mirrored_partition){.state = MIRRORED_REWINDING, .offset = 40}, 1, text);
    mirror_note(0, text);
    stop();
    segment_lose(1);
    backup_node_start(node);
    assert_string_not_equal(read_after_repair(), all);
    assert_true(health_says("the backup cannot put them back"));
    mirror_note(0, NULL);
    backup_node_run(node, 60000);
    scene_end();
}

/* An old disk writes other records at the saved offsets, and loses them before any is saved. */
TEST(test_another_history_fills_nothing)
{
    for (int recovers = 0; recovers < 2; recovers++) {
        scene_begin("1024", SEGMENTS);
        fill(1);
        struct simulated_storage *copy = snapshot(node);
        for (int i = 0; i < 40; i++)
            (void)backup_node_produce(node, "t", 0, "other");
        fill(1);
        simulated_store_faults(scene.store)->refusal = ERROR_NETWORK;
        if (recovers) {
            recover(node, copy, false);
        } else {
            go_back(node, copy);
            backup_node_start(node);
        }
        simulated_storage_free(copy);
        fill(50);
        stop();
        segment_lose(1);
        simulated_store_faults(scene.store)->refusal = ERROR_NONE;
        backup_node_start(node);
        piece_reads_watch();
        assert_null(strstr(read_after_repair(), "other"));
        assert_int_equal(piece_reads, 0);
        assert_true(health_says("the backup cannot put them back"));
        scene_free(&scene);
    }
}

TEST(test_a_repair_outlives_failed_requests_and_allocations_and_stops)
{
    for (int nth = 0; nth < 18; nth++) {
        scene_begin("1024", nth % 2 == 0 ? SEGMENTS : COMPACTED);
        fill(25);
        stop();
        (void)files_list(".log");
        backup_node_start(node);
        backup_node_run(node, 2000);
        simulated_storage_rot(node->node.disk, files[0], 30, 1);
        simulated_store_faults(scene.store)->latency_ms = 40;
        (void)backup_node_read(node, "t", 0, true);
        if (nth % 3 == 0)
            simulated_store_fail(scene.store, 1 + (uint64_t)nth / 3, ERROR_NETWORK, false);
        if (nth % 3 == 1)
            memory_fault_arm(5L * nth);
        backup_node_run(node, nth % 3 == 2 ? 10L * nth : 2000);
        memory_fault_arm(-1);
        if (nth % 3 == 2) {
            backup_node_stop(node);
            backup_node_start(node);
        }
        scene_end();
    }
}

int main(void)
{
    int failed = tests_run(NULL, NULL);
    free(all);
    return failed;
}
