/* SPDX-License-Identifier: Apache-2.0 */
/* Notes change only from the expected value and in the given leader epoch, and go with their topic.
 */
#include "catalog/notes.h"

#include "base/memory.h"
#include "catalog_fixture.h"
#include "tests/test.h"

static void set(struct catalog_fixture *f, struct catalog_note note, int32_t leader_epoch,
                const char *expected, const char *value, enum error outcome)
{
    struct catalog_command command = catalog_note_command(note, leader_epoch, expected, value);
    apply_expecting(f, &command, outcome);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(a_note_changes_from_the_expected_value)
{
    struct catalog_fixture *f = *state;
    struct catalog_note note = catalog_cluster_note("kind"), other = catalog_cluster_note("other");
    raise_level(f, CATALOG_LEVEL_BACKUP - 1);
    set(f, note, -1, NULL, "a", ERROR_UNSUPPORTED_VERSION);
    raise_level(f, CATALOG_LEVEL_BACKUP);
    set(f, note, -1, "a", "b", ERROR_INVALID_UPDATE_VERSION);
    set(f, note, -1, NULL, "a", ERROR_NONE);
    set(f, other, -1, NULL, "", ERROR_NONE);
    set(f, other, -1, NULL, "b", ERROR_INVALID_UPDATE_VERSION);
    set(f, note, -1, "a", "b", ERROR_NONE);
    assert_string_equal(catalog_note_find(f->catalog, note), "b");
    set(f, note, -1, "b", NULL, ERROR_NONE);
    assert_null(catalog_note_find(f->catalog, note));
    assert_string_equal(catalog_note_find(f->catalog, other), "");
    set(f, catalog_cluster_note(""), -1, NULL, "a", ERROR_INVALID_REQUEST);

    struct catalog_pair pair = pair_of("kind", "forged");
    struct catalog_command forged = config_command(CATALOG_RESOURCE_NOTE, "name", &pair, 1);
    apply_expecting(f, &forged, ERROR_INVALID_REQUEST);
}

TEST(a_partitions_note_is_fenced_and_goes_with_its_topic)
{
    struct catalog_fixture *f = *state;
    struct catalog_note note = {.kind = "kind", .topic_id = id_of(7), .partition = 2};
    raise_level(f, CATALOG_LEVEL_BACKUP);
    uint64_t hash = catalog_hash(f->catalog);
    set(f, note, 0, NULL, "a", ERROR_UNKNOWN_TOPIC_ID);
    make_topic(f, "orders", 7, 2);
    set(f, note, 0, NULL, "a", ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    note.partition = 1;
    set(f, note, 1, NULL, "a", ERROR_FENCED_LEADER_EPOCH);
    set(f, note, 0, NULL, "a", ERROR_NONE);
    set(f, (struct catalog_note){"kind", id_of(7), -1}, -1, NULL, "topic", ERROR_NONE);

    struct catalog *copy;
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_snapshot(f->catalog, &bytes, &size), ERROR_NONE);
    assert_int_equal(catalog_new(simulated_executor_seam(f->executor), &copy), ERROR_NONE);
    assert_int_equal(catalog_restore(copy, bytes, size), ERROR_NONE);
    assert_string_equal(catalog_note_find(copy, note), "a");
    memory_free(bytes);
    catalog_free(copy);

    struct catalog_command deletion = {.kind = CATALOG_TOPIC_DELETE, .topic_id = id_of(7)};
    apply_expecting(f, &deletion, ERROR_NONE);
    assert_null(catalog_note_find(f->catalog, note));
    assert_int_equal(catalog_hash(f->catalog), hash);
}

static void read_name(void *context, struct slice name, const struct config_set *kept)
{
    (void)kept;
    assert_true(catalog_note_of_name(name, context));
}

TEST(a_watcher_can_tell_whose_note_changed)
{
    struct catalog_fixture *f = *state;
    struct catalog_note note = {.kind = "kind", .topic_id = id_of(7), .partition = 3}, told = {0};
    raise_level(f, CATALOG_LEVEL_BACKUP);
    make_topic(f, "orders", 7, 4);
    set(f, note, -1, NULL, "a", ERROR_NONE);
    catalog_resource_each(f->catalog, CATALOG_RESOURCE_NOTE, read_name, &told);
    assert_true(uuid_equals(&told.topic_id, &note.topic_id));
    assert_int_equal(told.partition, 3);
    assert_false(catalog_note_of_name(slice_of("orders"), &told));
}
