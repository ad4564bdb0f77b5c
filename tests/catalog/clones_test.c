/* SPDX-License-Identifier: Apache-2.0 */
/* When a node at a new address is named as a clone, and when that ends. */
#include "catalog/clones.h"

#include "catalog_fixture.h"
#include "tests/test.h"

#include <stdio.h>

enum { NOW_MS = 1000 };

static struct clone_note note;

/* Stores node 2's note as the node would. False: it has none. */
static bool consider(struct catalog_fixture *f, struct clone_signs signs)
{
    char kind[CLONE_KIND_BYTES], text[CLONE_NOTE_BYTES];
    struct catalog_note place = clone_note_place(2, kind);
    bool has_note =
        clone_note_next(f->catalog, catalog_node_find(f->catalog, 2), &signs, NULL, NOW_MS, &note);
    struct catalog_command command = catalog_note_command(
        place, -1, catalog_note_find(f->catalog, place),
        has_note ? note_encode(&clone_note_format, &note, text, sizeof text) : NULL);
    apply_expecting(f, &command, ERROR_NONE);
    return has_note;
}

static bool start_at(struct catalog_fixture *f, const char *host, bool is_behind)
{
    struct catalog_node before = *catalog_node_find(f->catalog, 2);
    struct catalog_command command = node_command(2);
    (void)snprintf(command.node.host, sizeof command.node.host, "%s", host);
    apply_expecting(f, &command, ERROR_NONE);
    return consider(f, (struct clone_signs){.before = &before, .is_behind = is_behind});
}

static void twin_starts_at(struct catalog_fixture *f, const char *host)
{
    int32_t port = catalog_node_find(f->catalog, 2)->port;
    (void)consider(f, (struct clone_signs){.twin_host = host, .twin_port = port});
}

static int setup(void **state)
{
    int result = catalog_fixture_setup(state);
    struct catalog_command command = node_command(2);
    (void)snprintf(command.node.host, sizeof command.node.host, "a");
    raise_level(*state, CATALOG_LEVEL_NEWEST);
    apply_expecting(*state, &command, ERROR_NONE);
    return result;
}

FIXTURE(setup, catalog_fixture_teardown);

static void make_single(struct catalog_fixture *f)
{
    static const struct catalog_assignment only = {{2}, 1};
    struct catalog_command command = topic_command("t", 1, 1);
    command.assignments = &only;
    apply_expecting(f, &command, ERROR_NONE);
}

TEST(a_node_that_stays_is_never_named)
{
    make_single(*state);
    assert_false(start_at(*state, "a", true));
    assert_false(consider(*state, (struct clone_signs){.twin_host = "b"}));
}

TEST(a_moved_node_is_named_only_when_its_original_starts)
{
    make_single(*state);
    assert_true(start_at(*state, "b", false));
    assert_true(start_at(*state, "b", false));
    twin_starts_at(*state, "c");
    assert_false(clone_is_open(&note, NULL));
    twin_starts_at(*state, "a");
    assert_true(clone_is_open(&note, NULL));
    assert_true(note.has_met);
}

TEST(a_disk_that_is_behind_is_named_if_it_has_an_only_replica)
{
    assert_true(start_at(*state, "b", true));
    assert_false(clone_is_open(&note, NULL));
    make_single(*state);
    assert_true(start_at(*state, "c", true));
    assert_true(clone_is_open(&note, NULL));
    assert_string_equal(note.host, "b");
}

TEST(a_clone_stays_named_until_its_original_is_back)
{
    make_single(*state);
    assert_true(start_at(*state, "b", true));
    assert_true(start_at(*state, "c", false));
    assert_true(clone_is_open(&note, NULL));
    assert_string_equal(note.host, "a");
    assert_false(start_at(*state, "a", true));
}

TEST(a_new_disk_ends_it)
{
    struct catalog_fixture *f = *state;
    make_single(f);
    assert_true(start_at(f, "b", true));
    struct catalog_command command = node_command(2);
    command.node.directory_id = id_of(99);
    apply_expecting(f, &command, ERROR_NONE);
    assert_false(clone_note_find(f->catalog, catalog_node_find(f->catalog, 2), &note));
}
