/* SPDX-License-Identifier: Apache-2.0 */
/* When a node counts as gone, and when its partitions are given up. */
#include "catalog/lost_nodes.h"

#include "catalog_fixture.h"
#include "tests/test.h"

static void make_single(struct catalog_fixture *f)
{
    static const struct catalog_assignment only = {{2}, 1};
    struct catalog_command command = topic_command("t", 1, 1);
    command.assignments = &only;
    apply_expecting(f, &command, ERROR_NONE);
}

static bool is_given_up(const struct catalog_fixture *f)
{
    struct catalog_partition partition = partition_of(f, "t", 0);
    return lost_node_partition_is_given_up(
        f->catalog, catalog_topic_find(f->catalog, slice_of("t")), &partition);
}

static bool has_lost_last_copy(const struct catalog_fixture *f)
{
    struct catalog_partition partition = partition_of(f, "t", 0);
    return lost_node_had_last_copy(f->catalog, &partition);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(only_a_replaced_or_removed_node_is_gone)
{
    struct catalog_fixture *f = *state;
    make_single(f);
    fence_node(f, 2, true);
    drain_node(f, 2, true);
    assert_false(has_lost_last_copy(f));
    struct catalog_command command = node_command(2);
    command.node.id = command.node_id = 4;
    command.node.directory_id = id_of(44);
    apply_expecting(f, &command, ERROR_NONE);
    assert_int_equal(lost_node_successor(f->catalog, 2), 4);
    assert_true(has_lost_last_copy(f));
    assert_false(lost_node_is_gone(f->catalog, 4));
    assert_true(lost_node_is_gone(f->catalog, 9));
}

TEST(giving_up_needs_a_drained_node_that_is_down_and_unclean_elections)
{
    struct catalog_fixture *f = *state;
    make_single(f);
    configure(f, "t", "unclean.leader.election.enable", "true");
    drain_node(f, 2, true);
    assert_false(is_given_up(f));
    fence_node(f, 2, true);
    assert_true(is_given_up(f));
    configure(f, "t", "unclean.leader.election.enable", "false");
    assert_false(is_given_up(f));
    configure(f, "t", "unclean.leader.election.enable", "true");
    drain_node(f, 2, false);
    assert_false(is_given_up(f));
}
