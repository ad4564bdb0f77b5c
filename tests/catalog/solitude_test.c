/* SPDX-License-Identifier: Apache-2.0 */
/* When a node counts as alone, and what counts as a user's data. */
#include "catalog/notes.h"
#include "catalog/solitude.h"

#include "catalog_fixture.h"
#include "tests/test.h"

static void remove_node(struct catalog_fixture *f, int32_t id)
{
    struct catalog_command command = {.kind = CATALOG_NODE_UNREGISTER, .node_id = id};
    apply_expecting(f, &command, ERROR_NONE);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(a_node_is_alone_until_another_has_registered)
{
    struct catalog_fixture *f = *state;
    for (int32_t id = 0; id < 3; id++) {
        struct catalog *catalog;
        assert_int_equal(catalog_new(simulated_executor_seam(f->executor), &catalog), ERROR_NONE);
        assert_false(solitude_has_ended(catalog, id));
        struct catalog_command command = node_command(id);
        assert_int_equal(apply_to(catalog, 1, &command).error, ERROR_NONE);
        assert_false(solitude_has_ended(catalog, id));
        command = node_command(id == 0 ? 1 : 0);
        assert_int_equal(apply_to(catalog, 2, &command).error, ERROR_NONE);
        assert_true(solitude_has_ended(catalog, id));
        catalog_free(catalog);
    }
}

TEST(a_cluster_that_has_shrunk_is_no_lone_node)
{
    struct catalog_fixture *f = *state;
    remove_node(f, 2);
    remove_node(f, 3);
    assert_true(solitude_has_ended(f->catalog, 1));
}

TEST(a_topic_counts_also_in_the_trash)
{
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_NEWEST);
    make_topic(f, "__consumer_offsets", 1, 1);
    assert_true(solitude_is_unused(f->catalog));
    make_topic(f, "orders", 2, 1);
    assert_false(solitude_is_unused(f->catalog));
    struct catalog_command command = {.kind = CATALOG_TOPIC_TRASH,
                                      .topic_id = id_of(2),
                                      .deleted_by = slice_of("ann"),
                                      .wall_clock_ms = 1000};
    apply_expecting(f, &command, ERROR_NONE);
    assert_false(solitude_is_unused(f->catalog));
    command.kind = CATALOG_TOPIC_DELETE;
    apply_expecting(f, &command, ERROR_NONE);
    assert_true(solitude_is_unused(f->catalog));
    make_topic(f, "_schemas", 3, 1);
    assert_false(solitude_is_unused(f->catalog));
}

TEST(settings_users_rules_quotas_and_mirrors_count)
{
    static const enum catalog_resource resources[] = {CATALOG_RESOURCE_NODE, CATALOG_RESOURCE_GROUP,
                                                      CATALOG_RESOURCE_ACL, CATALOG_RESOURCE_USER,
                                                      CATALOG_RESOURCE_QUOTA};
    struct catalog_fixture *f = *state;
    raise_level(f, CATALOG_LEVEL_NEWEST);
    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++) {
        struct catalog_pair pair = pair_of("key", "1");
        struct catalog_command command = config_command(resources[i], "1", &pair, 1);
        apply_expecting(f, &command, ERROR_NONE);
        assert_false(solitude_is_unused(f->catalog));
        pair.value = SLICE_NULL;
        apply_expecting(f, &command, ERROR_NONE);
        assert_true(solitude_is_unused(f->catalog));
    }
    struct catalog_command command =
        catalog_note_command(catalog_cluster_note("mirror.east"), -1, NULL, "client=a");
    apply_expecting(f, &command, ERROR_NONE);
    assert_false(solitude_is_unused(f->catalog));
}
