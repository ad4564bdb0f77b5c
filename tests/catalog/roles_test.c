/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes that are only controllers get no replicas, and only they vote where there are enough. */
#include "catalog/roles.h"

#include "catalog/placement.h"
#include "catalog/racks.h"
#include "catalog_fixture.h"
#include "tests/test.h"

static void add_node(struct catalog_fixture *f, int32_t id, int16_t roles, char rack)
{
    char name[ROLES_NOTE_BYTES];
    struct catalog_command note = {
        .kind = CATALOG_FEATURE_SET, .feature = roles_note(id, name), .feature_level = roles};
    struct catalog_command node = node_command(id);
    node.node.rack[0] = rack;
    node.node.rack[1] = '\0';
    assert_int_equal(apply(f, &note).error, ERROR_NONE);
    assert_int_equal(apply(f, &node).error, ERROR_NONE);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(controllers_and_brokers_are_counted_apart)
{
    struct catalog_fixture *f = *state;
    struct racks racks;
    add_node(f, 0, ROLES_CONTROLLER_ONLY, 'a');
    add_node(f, 1, 0, 'a');
    add_node(f, 2, ROLES_BROKER_ONLY, 'b');
    add_node(f, 3, ROLES_BROKER_ONLY | ROLES_OWN_DEFAULTS, 'c');
    assert_int_equal(roles_broker_count(f->catalog), 3);
    assert_int_equal(catalog_placeable_count(f->catalog), 3);
    assert_true(roles_brokers_vote(f->catalog));
    racks_read_for_voters(f->catalog, &racks);
    assert_true(racks_fit_voters(&racks, 3));

    add_node(f, 4, ROLES_CONTROLLER_ONLY, 'a');
    assert_false(roles_brokers_vote(f->catalog));
    racks_read_for_voters(f->catalog, &racks);
    assert_false(racks_fit_voters(&racks, 3));
    racks_read(f->catalog, &racks);
    assert_int_equal(racks.each[0].nodes, 1);
}
