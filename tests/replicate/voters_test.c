/* SPDX-License-Identifier: Apache-2.0 */
/* The next change of the quorum's members, for each way they can differ from what they should be.
 */
#include "replicate/core/voters.h"

#include "catalog/lost_nodes.h"
#include "catalog/roles.h"
#include "replicate/cluster_fixture.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

enum { REPLACE_MS = 300000, NODES = 10 };

struct fixture {
    struct cluster_fixture cluster;
    int32_t self;
    int64_t away_ms[NODES];
    struct quorum_member members[NODES];
    uint32_t count;
    struct quorum_change change;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof *f);
    cluster_setup(&f->cluster, 1);
    f->self = 1;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    cluster_teardown(&f->cluster);
    test_free(f);
    return 0;
}

FIXTURE(setup, teardown);

static int64_t away_ms(void *context, int32_t node_id)
{
    return ((struct fixture *)context)->away_ms[node_id];
}

/* "1v 2s 3-": voter, standby, spare. */
static void members(struct fixture *f, const char *text)
{
    f->count = 0;
    for (; *text != '\0'; text += text[2] == ' ' ? 3 : 2) {
        enum quorum_role role = text[1] == 'v'   ? QUORUM_VOTER
                                : text[1] == 's' ? QUORUM_STANDBY
                                                 : QUORUM_SPARE;
        f->members[f->count++] = (struct quorum_member){text[0] - '0', role};
    }
}

/* "add 4", "voter 3", "" for none. */
static const char *planned(struct fixture *f)
{
    static const char *const words[] = {"add", "standby", "voter", "remove", "transfer"};
    static char text[40];
    struct voters_options options = {.catalog = f->cluster.nodes[0].catalog,
                                     .self = f->self,
                                     .away_ms = away_ms,
                                     .context = f,
                                     .replace_ms = REPLACE_MS};
    text[0] = '\0';
    if (voters_plan(&options, f->members, f->count, &f->change))
        snprintf(text, sizeof text, "%s %d", words[f->change.kind], f->change.node_id);
    return text;
}

static void add_nodes(struct fixture *f, int32_t first, int32_t last)
{
    for (int32_t id = first; id <= last; id++)
        (void)cluster_register(&f->cluster, id, false);
}

static void fence(struct fixture *f, int32_t id, int64_t for_ms)
{
    struct catalog_command command = {.kind = CATALOG_NODE_FENCE, .node_id = id, .fenced = true};
    assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
    f->away_ms[id] = for_ms;
}

static void set_drain(struct fixture *f, int32_t id)
{
    struct catalog_command command = {.kind = CATALOG_NODE_DRAIN, .node_id = id, .draining = true};
    assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
}

/* Registers `id` at the address of another. */
static void register_at(struct fixture *f, int32_t id, int32_t address_of)
{
    struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                      .node = {.id = id, .port = 9092, .fenced = true}};
    snprintf(command.node.host, sizeof command.node.host, "node%d", address_of);
    assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
}

/* Carries changes out until there is none; how many votes there are on the way never matters to a
 * majority that is alive. */
static void settle(struct fixture *f)
{
    for (int i = 0; planned(f)[0] != '\0'; i++) {
        assert_true(i < 50);
        uint32_t at = 0;
        while (at < f->count && f->members[at].node_id != f->change.node_id)
            at++;
        switch (f->change.kind) {
        case QUORUM_ADD_SPARE:
            assert_int_equal(at, f->count);
            f->members[f->count++] = (struct quorum_member){f->change.node_id, QUORUM_SPARE};
            break;
        case QUORUM_REMOVE:
            f->members[at] = f->members[--f->count];
            break;
        case QUORUM_TRANSFER:
            f->self = f->change.node_id;
            break;
        default:
            f->members[at].role =
                f->change.kind == QUORUM_ASSIGN_VOTER ? QUORUM_VOTER : QUORUM_STANDBY;
        }
    }
}

static uint32_t voter_count(struct fixture *f)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < f->count; i++)
        count += f->members[i].role == QUORUM_VOTER;
    return count;
}

static void make_only_brokers(struct fixture *f, int32_t first, int32_t last)
{
    for (int32_t id = first; id <= last; id++) {
        char name[ROLES_NOTE_BYTES];
        struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                          .feature = roles_note(id, name),
                                          .feature_level = ROLES_BROKER_ONLY};
        assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
    }
}

/* Node 1 is the first controller, nodes 2 to 6 are brokers, and controllers 7 and 8 come later. */
TEST(brokers_vote_only_while_controllers_are_too_few)
{
    struct fixture *f = *state;
    make_only_brokers(f, 2, 6);
    add_nodes(f, 1, 6);
    members(f, "1v");
    settle(f);
    assert_int_equal(voter_count(f), 3);
    add_nodes(f, 7, 8);
    settle(f);
    for (uint32_t i = 0; i < f->count; i++)
        assert_int_equal(f->members[i].role == QUORUM_VOTER,
                         f->members[i].node_id == 1 || f->members[i].node_id >= 7);
    fence(f, 8, REPLACE_MS);
    assert_string_equal(planned(f), "");
}

/* A cluster of one is content; the second follows and does not vote; the third makes three voters.
 */
TEST(voters_grow_with_the_nodes)
{
    struct fixture *f = *state;
    static const uint32_t votes[] = {0, 1, 1, 3, 3, 5, 5, 5};
    members(f, "1v");
    for (int32_t id = 1; id <= 7; id++) {
        add_nodes(f, id, id);
        settle(f);
        assert_int_equal(f->count, id);
        assert_int_equal(voter_count(f), votes[id]);
    }
}

/* A new node is added with its address, follows at once, votes when it serves. */
TEST(a_newcomer_goes_step_by_step)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 2);
    (void)cluster_register(&f->cluster, 3, true);
    members(f, "1v 2s");
    assert_string_equal(planned(f), "add 3");
    assert_string_equal(f->change.host, "node3");
    assert_int_equal(f->change.port, 9092);
    members(f, "1v 2s 3-");
    assert_string_equal(planned(f), "standby 3");
    members(f, "1v 2s 3s");
    assert_string_equal(planned(f), "voter 2");
    members(f, "1v 2v 3s");
    assert_string_equal(planned(f), "");
    add_nodes(f, 3, 3);
    assert_string_equal(planned(f), "voter 3");
}

/* Founders vote before they have registered: nobody takes that from them while they come up. */
TEST(founders_keep_their_votes)
{
    struct fixture *f = *state;
    members(f, "1v 2v 3v 4v 5v");
    assert_string_equal(planned(f), "");
    for (int32_t id = 1; id <= 5; id++) {
        add_nodes(f, id, id);
        assert_string_equal(planned(f), "");
    }
    members(f, "1v 2v");
    assert_string_equal(planned(f), "add 3");
}

/* One that never comes up is removed at last; one that was unregistered at once. */
TEST(an_unregistered_member_is_removed)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 2);
    members(f, "1v 2v 3v");
    f->away_ms[3] = REPLACE_MS - 1;
    assert_string_equal(planned(f), "");
    f->away_ms[3] = REPLACE_MS;
    assert_string_equal(planned(f), "remove 3");
    f->away_ms[3] = INT64_MAX;
    assert_string_equal(planned(f), "remove 3");
}

/* The leader does not remove itself: the next one does. */
TEST(a_leader_that_is_unregistered_hands_on)
{
    struct fixture *f = *state;
    add_nodes(f, 2, 3);
    members(f, "1v 2v 3v");
    f->away_ms[1] = INT64_MAX;
    assert_string_equal(planned(f), "transfer 2");
    fence(f, 2, 5);
    assert_string_equal(planned(f), "transfer 3");
    fence(f, 3, 5);
    assert_string_equal(planned(f), "");
}

/* A voter away for long gives its vote to a standby, its own first; back, it stays a standby. */
TEST(a_silent_voter_is_replaced)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 4);
    members(f, "1v 2v 3v 4s");
    fence(f, 2, REPLACE_MS - 1);
    assert_string_equal(planned(f), "");
    f->away_ms[2] = REPLACE_MS;
    assert_string_equal(planned(f), "standby 2");
    members(f, "1v 2s 3v 4s");
    assert_string_equal(planned(f), "voter 4");
    members(f, "1v 2s 3v 4v");
    assert_string_equal(planned(f), "");
}

/* With nobody to take it over, a silent voter keeps its vote. */
TEST(a_silent_voter_without_a_substitute_stays)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 4);
    members(f, "1v 2v 3v 4s");
    fence(f, 2, REPLACE_MS);
    fence(f, 4, 10);
    assert_string_equal(planned(f), "");
    members(f, "1v 2v 3v");
    f->away_ms[4] = 0;
    assert_string_equal(planned(f), "add 4");
}

/* A draining voter is replaced, the leader after it has handed on. */
TEST(a_draining_voter_is_replaced)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 4);
    members(f, "1v 2v 3v 4s");
    set_drain(f, 1);
    assert_string_equal(planned(f), "voter 4"); /* One may fail at any time. */
    members(f, "1v 2v 3v 4v");
    assert_string_equal(planned(f), "transfer 2");
    f->self = 2;
    assert_string_equal(planned(f), "standby 1");
    settle(f);
    assert_int_equal(voter_count(f), 3);
    assert_int_equal(f->members[0].role, QUORUM_STANDBY);
}

TEST(of_two_voters_the_one_that_stays_leads)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 2);
    members(f, "1v 2v");
    set_drain(f, 1);
    assert_string_equal(planned(f), "transfer 2");
    f->self = 2;
    assert_string_equal(planned(f), "");
    set_drain(f, 2);
    assert_string_equal(planned(f), "");
}

/* With another voter away the rest might be no majority, and the change never committed. */
TEST(a_draining_voter_stays_while_another_is_away)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 4);
    members(f, "1v 2v 3v 4s");
    set_drain(f, 3);
    fence(f, 2, REPLACE_MS);
    assert_string_equal(planned(f), "standby 2");
    members(f, "1v 2s 3v 4s"); /* Nor is one voter left alone for a moment. */
    assert_string_equal(planned(f), "voter 4");
    members(f, "1v 2s 3v 4v");
    assert_string_equal(planned(f), "");
}

/* The fourth of four votes would count before its node knows of it: with one of three away, the two
 * others were no majority, and a power cut the end. The one away comes back or is replaced first.
 */
TEST(nobody_gets_a_vote_while_the_living_would_be_no_majority)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 5);
    members(f, "1v 2v 3v 4s 5s");
    fence(f, 2, 10);
    assert_string_equal(planned(f), "");
    set_drain(f, 3);
    assert_string_equal(planned(f), "");
    f->away_ms[2] = REPLACE_MS;
    assert_string_equal(planned(f), "standby 2");
    members(f, "1v 2s 3v 4s 5s");
    assert_string_equal(planned(f), "voter 4");
    members(f, "1v 2s 3v 4v 5s");
    assert_string_equal(planned(f), "voter 5");
}

/* A node whose disk was lost came back as another, at its address: the old one leaves before the
 * new one comes, since no two members may have one address. */
TEST(a_superseded_member_leaves_first)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 3);
    members(f, "1v 2v 3v");
    fence(f, 2, 10);
    register_at(f, 4, 2);
    assert_int_equal(lost_node_successor(f->cluster.nodes[0].catalog, 2), -1);
    set_drain(f, 2);
    assert_int_equal(lost_node_successor(f->cluster.nodes[0].catalog, 2), 4);
    assert_int_equal(lost_node_successor(f->cluster.nodes[0].catalog, 4), -1);
    assert_string_equal(planned(f), "remove 2");
    members(f, "1v 3v");
    assert_string_equal(planned(f), "add 4");
    members(f, "1v 3v 4-");
    assert_string_equal(planned(f), "standby 4");
    members(f, "1v 3v 4s");
    assert_string_equal(planned(f), "");
    struct catalog_command serves = {.kind = CATALOG_NODE_FENCE, .node_id = 4, .fenced = false};
    assert_int_equal(cluster_apply(&f->cluster, &serves).error, ERROR_NONE);
    assert_string_equal(planned(f), "voter 4");
}

/* Nodes that trade addresses are not taken for dead ones. */
TEST(a_traded_address_supersedes_nobody)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 3);
    members(f, "1v 2v 3v");
    fence(f, 2, 10);
    register_at(f, 3, 2);
    assert_string_equal(planned(f), "");
}

/* More voters than the nodes left call for: away ones first, never the leader. */
TEST(surplus_voters_lose_their_vote)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 4);
    members(f, "1v 2v 3v 4v");
    assert_string_equal(planned(f), "standby 4");
    fence(f, 2, 10);
    assert_string_equal(planned(f), "standby 2");
    f->self = 4;
    fence(f, 3, 10);
    members(f, "1v 3v 4v 2v");
    settle(f);
    assert_int_equal(voter_count(f), 3);
}

/* Two founders both vote: with one voter fewer the wrong loss would be the end. */
TEST(two_voters_stay_two)
{
    struct fixture *f = *state;
    add_nodes(f, 1, 2);
    members(f, "1v 2v");
    assert_string_equal(planned(f), "");
}

/* Votes are spread over racks. */
TEST(voters_stand_in_different_racks)
{
    struct fixture *f = *state;
    static const char *const racks[] = {"a", "a", "a", "b", "b"};
    for (int32_t id = 1; id <= 5; id++) {
        struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                          .node = {.id = id, .port = id, .host = "h"}};
        snprintf(command.node.rack, sizeof command.node.rack, "%s", racks[id - 1]);
        assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
    }
    members(f, "1v 2s 3s 4s 5s");
    assert_string_equal(planned(f), "voter 4");
    members(f, "1v 2s 3s 4v 5s");
    assert_string_equal(planned(f), "voter 2");
}

/* A letter for each node from 1 on. */
static void add_in_racks(struct fixture *f, const char *layout)
{
    for (int32_t id = 1; layout[id - 1] != '\0'; id++) {
        struct catalog_command command = {
            .kind = CATALOG_NODE_REGISTER,
            .node = {.id = id, .port = id, .host = "h", .rack = {layout[id - 1]}}};
        assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
    }
}

/* The racks of the voters once nothing changes any more: "aabbc". */
static const char *settled_racks(struct fixture *f)
{
    static char text[NODES + 1];
    size_t size = 0;
    settle(f);
    for (uint32_t i = 0; i < f->count; i++)
        if (f->members[i].role == QUORUM_VOTER)
            text[size++] = cluster_node_known(&f->cluster, f->members[i].node_id)->rack[0];
    text[size] = '\0';
    return text;
}

/* The new vote comes before the old one goes, and the controller keeps its own. */
TEST(votes_follow_a_cluster_into_new_racks)
{
    struct fixture *f = *state;
    f->self = 3;
    add_in_racks(f, "aaabbb");
    members(f, "1v 2v 3v");
    assert_string_equal(settled_racks(f), "aaabb");
    add_in_racks(f, "aaabbbccc");
    members(f, "1v 2v 3v 4v 5v 6s 7s 8s 9s");
    assert_string_equal(planned(f), "voter 7");
    members(f, "1v 2v 3v 4v 5v 6s 7v 8s 9s");
    assert_string_equal(planned(f), "standby 2");
    assert_string_equal(settled_racks(f), "aabbc");
}

TEST(three_vote_where_five_would_depend_on_one_rack)
{
    struct fixture *f = *state;
    add_in_racks(f, "aaabc");
    members(f, "1v 2v 3v 4v 5v");
    assert_string_equal(settled_racks(f), "abc");
    add_in_racks(f, "aaabcc");
    assert_string_equal(settled_racks(f), "aabcc");
}

/* Four voters are left, and a rack has two of them. */
TEST(a_draining_node_makes_no_room_for_five_votes)
{
    struct fixture *f = *state;
    add_in_racks(f, "aaabc");
    set_drain(f, 3);
    members(f, "1v 2v 3s 4v 5v");
    assert_string_equal(settled_racks(f), "abc");
}

TEST(no_vote_moves_for_racks_while_a_voter_is_down)
{
    struct fixture *f = *state;
    add_in_racks(f, "aabc");
    members(f, "1v 2v 3v 4s");
    assert_string_equal(planned(f), "voter 4");
    fence(f, 3, 1000);
    assert_string_equal(planned(f), "");
}
