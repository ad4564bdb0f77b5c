/* SPDX-License-Identifier: Apache-2.0 */
/* A node with a malformed note says so, and takes no step that relies on the note. */
#include "backup/fixture.h"
#include "backup/restore.h"
#include "catalog/apply_mirrored.h"
#include "catalog/deletions.h"
#include "catalog/note_kinds.h"
#include "catalog/restoring.h"
#include "handle/groups/mirror_offsets.h"
#include "health/lines_text.h"
#include "mirror/missed.h"
#include "mirror/state/ledger.h"
#include "tests/test.h"

#include <stdio.h>

static struct simulated_store *store;
static struct backup_node *node;
static struct uuid topic_id;
static bool has_ended;

static int setup(void **state)
{
    static const struct node_setting hasty[] = {{"topicfs.backup.grace.ms", "10000"}, {0}};
    (void)state;
    store = simulated_store_new(1);
    node = backup_node_new(store, 1, hasty);
    topic_id = backup_node_topic(node, "orders", 1, "");
    backup_node_fill(node, "orders", 0, 12);
    (void)backup_node_checkpoint(node);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    backup_node_free(node);
    simulated_store_free(store);
    return 0;
}

FIXTURE(setup, teardown);

static void proposed(struct catalog_proposal *proposal)
{
    assert_int_equal(proposal->outcome.error, ERROR_NONE);
    has_ended = true;
}

static void propose(struct catalog_command command)
{
    struct catalog_proposal proposal = {.done = proposed};
    has_ended = false;
    catalog_propose(node->node.catalog, &command, &proposal);
    backup_node_until_set(node, &has_ended);
}

static void note_set(struct catalog_note place, const char *text)
{
    propose(catalog_note_command(place, -1, catalog_note_find(node->node.catalog, place), text));
}

static void assert_health(const char *part)
{
    struct text text = {0};
    health_write(&text, backup_node_enter(node)->broker, 10);
    if (strstr(text.bytes, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", text.bytes, part);
    text_done(&text);
}

static void assert_stops_backup(const struct note_kind *kind)
{
    struct catalog_note place = catalog_cluster_note(kind->name);
    char sound[NOTE_SHORT_BYTES];
    if (kind->scope == NOTE_OF_PARTITION)
        place = (struct catalog_note){kind->name, topic_id, 0};
    const char *present = catalog_note_find(node->node.catalog, place);
    (void)snprintf(sound, sizeof sound, "%s", present == NULL ? "" : present);
    note_set(place, "?");
    backup_node_run(node, 1000);
    uint64_t checkpoints = simulated_store_hash(store, "/checkpoints/");
    uint64_t objects = simulated_store_count(store, "");
    if (!catalog_awaits_refill(node->node.catalog))
        backup_node_fill(node, "orders", 0, 12);
    backup_node_run(node, 60000);
    assert_health(note_stops_backup);
    assert_string_equal(catalog_note_find(node->node.catalog, place), "?");
    assert_int_equal(simulated_store_hash(store, "/checkpoints/"), checkpoints);
    assert_true(simulated_store_count(store, "") >= objects);

    note_set(place, sound[0] == '\0' ? NULL : sound);
    backup_node_run(node, 120000);
    assert_health("ok\n");
}

TEST(the_backup_waits_until_its_note_is_sound)
{
    for (const struct note_kind *kind = note_kinds; kind->name != NULL; kind++)
        if (kind->if_malformed == note_stops_backup)
            assert_stops_backup(kind);
    assert_int_equal(simulated_store_count(store, "/format"), 1);
}

static void ordered(struct restore_order *order)
{
    (void)order;
    has_ended = true;
}

TEST(no_restore_replaces_a_malformed_job)
{
    struct restore_order order = {.done = ordered};
    note_set(catalog_cluster_note(NOTE_RESTORE), "2 1 0 soon");
    assert_health(
        "metadata malformed: the note \"restore\" of the cluster has no valid started_ms");
    has_ended = false;
    restore_begin(backup_node_enter(node), &order);
    backup_node_until_set(node, &has_ended);
    assert_non_null(strstr(order.failure.where, "malformed"));
}

static enum error cancel(const char *job)
{
    struct restore_order order = {.done = ordered};
    note_set(catalog_cluster_note(NOTE_RESTORE), job);
    backup_node_run(node, 1000);
    has_ended = false;
    restore_cancel(backup_node_enter(node), &order);
    backup_node_until_set(node, &has_ended);
    backup_node_run(node, 1000);
    return order.error;
}

static void assert_backup_saves(const char *topic)
{
    uint64_t checkpoints = simulated_store_hash(store, "/checkpoints/");
    backup_node_fill(node, topic, 0, 1);
    backup_node_run(node, 120000);
    assert_int_not_equal(simulated_store_hash(store, "/checkpoints/"), checkpoints);
    assert_health("ok\n");
}

TEST(a_cancel_ends_a_malformed_job)
{
    assert_int_equal(cancel("!1 1 0 soon"), ERROR_NONE);
    assert_backup_saves("orders");
    note_set(catalog_restoring_note(&topic_id, 0), "0 0");
    assert_int_equal(cancel("+?"), ERROR_NONE);
    assert_backup_saves("orders");
}

TEST(a_cancel_of_a_malformed_job_deletes_no_topic)
{
    note_set(catalog_restoring_note(&topic_id, 0), "0 0");
    assert_int_equal(cancel("?"), ERROR_INVALID_REQUEST);
    assert_non_null(catalog_topic_find_id(node->node.catalog, &topic_id));
    backup_node_delete_topic(node, "orders", false);
    assert_int_equal(cancel("?"), ERROR_NONE);
}

TEST(a_malformed_manifest_note_goes_with_its_topic)
{
    (void)backup_node_topic(node, "payments", 1, "");
    note_set((struct catalog_note){NOTE_MANIFEST, topic_id, 0}, "?");
    backup_node_run(node, 1000);
    backup_node_delete_topic(node, "orders", false);
    assert_backup_saves("payments");
}

TEST(apply_reads_a_malformed_note_as_the_releases_do)
{
    const struct catalog *catalog = node->node.catalog;
    struct catalog_note place = mirrored_note(&topic_id, -1);
    note_set(place, "7 1 0 1");
    assert_true(apply_mirrored_is_closed(catalog, &topic_id, 0));
    note_set(mirrored_note(&topic_id, 0), "7 3 x");
    assert_false(apply_mirrored_is_closed(catalog, &topic_id, 0));

    note_set(place, "7 x");
    backup_node_delete_topic(node, "orders", true);
    char expected[MIRRORED_NOTE_BYTES];
    (void)snprintf(expected, sizeof expected, "7 1 1 1 %lld AAAAAAAAAAAAAAAAAAAAAA -",
                   (long long)catalog_held_find_id(catalog, &topic_id)->deleted_ms);
    propose((struct catalog_command){
        .kind = CATALOG_TOPIC_RESTORE, .topic_id = topic_id, .topic_name = slice_of("renamed")});
    assert_string_equal(catalog_note_find(catalog, place), expected);
}

TEST(other_readers_assume_the_worse_case)
{
    const struct catalog *catalog = node->node.catalog;
    note_set(catalog_cluster_note("of a later release"), "?");
    assert_health("ok\n");

    note_set(mirrored_note(&topic_id, 0), "1 3 x");
    assert_health("the note \"mirrored\" of orders/0 has no valid offset, so the copy is stopped");
    note_set(mirrored_note(&topic_id, -1), "1 1");
    assert_true(mirrored_is_closed(catalog, &topic_id, 0));
    assert_int_equal(mirrored_partition_of(catalog, &topic_id, 0).state, MIRRORED_STOPPED);
    note_set(mirror_missed_note(&topic_id, 0), "?");
    assert_true(mirror_missed_of(catalog, &topic_id, 0).is_avoidable);
    note_set(catalog_cluster_note("_schemas"), "?");
    assert_true(deletion_time_ms(catalog, "_schemas") > 0);
    note_set(catalog_cluster_note("passes.old"), "?");
    assert_int_equal(mirror_fence_of(catalog, slice_of("old")), -1);

    struct mirror_definition definition;
    note_set(catalog_cluster_note("mirror.old"), "state=copying");
    assert_true(mirror_definition_find(catalog, "old", &definition) && definition.is_paused);

    struct arena arena;
    struct ledger ledger;
    arena_init(&arena, SIZE_MAX);
    note_set(catalog_cluster_note("ledger.3.source"), "= 12;");
    assert_int_equal(ledger_load(catalog, "source", &arena, &ledger), ERROR_CORRUPT_MESSAGE);
    arena_done(&arena);
    assert_health("(7 notes are malformed)");
}
