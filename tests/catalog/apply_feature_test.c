/* SPDX-License-Identifier: Apache-2.0 */
/* What the metadata level decides about groups, and when their move is over. */
#include "catalog_fixture.h"
#include "tests/test.h"

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

/* Groups move only where some may be stored already. */
TEST(the_level_decides_where_groups_are)
{
    struct catalog_fixture *f = *state;
    assert_int_equal(catalog_group_places(f->catalog), CATALOG_GROUPS_OLD);
    raise_level(f, CATALOG_LEVEL_PLACED);
    assert_int_equal(catalog_group_places(f->catalog), CATALOG_GROUPS_OLD);
    raise_level(f, CATALOG_LEVEL_GROUPS);
    assert_int_equal(catalog_group_places(f->catalog), CATALOG_GROUPS_AS_KAFKA);
}

TEST(stored_groups_have_to_move)
{
    struct catalog_fixture *f = *state;
    make_topic(f, "__consumer_offsets", 9, 2);
    raise_level(f, CATALOG_LEVEL_GROUPS);
    assert_int_equal(catalog_group_places(f->catalog), CATALOG_GROUPS_MOVING);
}

static void note(struct catalog_fixture *f, int32_t partition)
{
    char name[CATALOG_GROUPS_NOTE_BYTES];
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = catalog_groups_note(partition, name),
                                      .feature_level = 1};
    apply_expecting(f, &command, ERROR_NONE);
}

static int16_t noted(const struct catalog_fixture *f, int32_t partition)
{
    char name[CATALOG_GROUPS_NOTE_BYTES];
    return catalog_feature_level(f->catalog, catalog_groups_note(partition, name));
}

/* The last partition's note ends the move; a note that comes late, or twice, changes nothing. */
TEST(the_last_note_ends_the_move)
{
    struct catalog_fixture *f = *state;
    make_topic(f, "__consumer_offsets", 9, 4);
    note(f, 3);
    assert_int_equal(noted(f, 3), 0);
    raise_level(f, CATALOG_LEVEL_GROUPS);
    for (int32_t i = 3; i > 0; i--) {
        note(f, i);
        note(f, i);
        assert_int_equal(noted(f, i), 1);
        assert_int_equal(catalog_group_places(f->catalog), CATALOG_GROUPS_MOVING);
    }
    note(f, 0);
    assert_int_equal(catalog_group_places(f->catalog), CATALOG_GROUPS_AS_KAFKA);
    note(f, 0);
    for (int32_t i = 0; i < 4; i++)
        assert_int_equal(noted(f, i), 0);
}
