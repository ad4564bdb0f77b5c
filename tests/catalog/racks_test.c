/* SPDX-License-Identifier: Apache-2.0 */
/* How far voters and replicas can be spread over the racks that there are. */
#include "catalog/racks.h"

#include "catalog_fixture.h"
#include "tests/test.h"

/* A letter for each node from 1 on; '-': no rack. */
static void read_layout(struct catalog_fixture *f, const char *layout, struct racks *ret_racks)
{
    for (int32_t id = 1; layout[id - 1] != '\0'; id++) {
        struct catalog_command command = node_command(id);
        command.node.rack[0] = (char)(layout[id - 1] == '-' ? '\0' : layout[id - 1]);
        command.node.rack[1] = '\0';
        assert_int_equal(apply(f, &command).error, ERROR_NONE);
    }
    racks_read(f->catalog, ret_racks);
}

FIXTURE(catalog_fixture_setup, catalog_fixture_teardown);

TEST(layouts_are_judged)
{
    static const struct {
        const char *layout; /* None is shorter than the one before: nodes register again. */
        uint32_t share_of_three;
        bool fits_three, fits_five, lopsided;
    } cases[] = {
        {"---", 3, true, false, false},     {"aaa", 3, false, false, false},
        {"aab", 2, false, false, false},    {"abc", 1, true, false, true},
        {"aaabc", 1, true, false, true},    {"aabbc", 1, true, true, false},
        {"aaa--", 3, true, false, false},   {"-----", 3, true, true, false},
        {"aaabbb", 2, false, false, false}, {"aaabcd", 1, true, true, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct racks racks;
        read_layout(*state, cases[i].layout, &racks);
        assert_int_equal(racks_least_share(&racks, 3), cases[i].share_of_three);
        assert_int_equal(racks_fit_voters(&racks, 3), cases[i].fits_three);
        assert_int_equal(racks_fit_voters(&racks, 5), cases[i].fits_five);
        assert_int_equal(racks_are_lopsided(&racks), cases[i].lopsided);
    }
}

TEST(a_draining_node_has_a_rack_and_no_room)
{
    struct catalog_fixture *f = *state;
    struct racks racks;
    struct catalog_command drain = {.kind = CATALOG_NODE_DRAIN, .node_id = 4, .draining = true};
    read_layout(f, "aabc-", &racks);
    assert_int_equal(apply(f, &drain).error, ERROR_NONE);
    racks_read(f->catalog, &racks);
    assert_int_equal(racks_index_of(&racks, f->catalog, 4), 2);
    assert_int_equal(racks_index_of(&racks, f->catalog, 5), -1);
    assert_int_equal(racks_index_of(&racks, f->catalog, 6), -1);
    assert_int_equal(racks_least_share(&racks, 3), 2);
}
