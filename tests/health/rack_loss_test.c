/* SPDX-License-Identifier: Apache-2.0 */
/* Health names a rack only while moves will help; the table always tells all. */
#include "health/rack_loss.h"

#include "handle/broker_fixture.h"
#include "handle/cluster/quorum_describe.h"
#include "health/lines_text.h"
#include "tests/test.h"

#define HEADER "rack\tnodes\tvoters\tmajority\tread_only\toffline\n"
#define MOVING "; they move to other racks automatically, see .cluster/racks\n"

enum { FIRST_ID = 11 }; /* The fixture's own node has no rack and no replica. */

static uint32_t first_three_vote(struct quorum_describe *quorum, struct quorum_voter *ret_voters,
                                 uint32_t capacity)
{
    (void)quorum;
    assert_true(capacity >= 3);
    for (int32_t i = 0; i < 3; i++)
        ret_voters[i] = (struct quorum_voter){.node_id = FIRST_ID + i};
    return 3;
}

static void add_in_racks(struct broker_fixture *f, const char *layout)
{
    for (int32_t i = 0; layout[i] != '\0'; i++) {
        struct catalog_command command = {
            .kind = CATALOG_NODE_REGISTER,
            .clean = true,
            .node = {.id = FIRST_ID + i, .port = 1 + i, .host = "h", .rack = {layout[i]}}};
        assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    }
}

/* One partition on the first nodes, with min.insync.replicas=2. */
static void add_topic(struct broker_fixture *f, const char *name, uint32_t replicas, bool placed)
{
    struct catalog_assignment assignment = {.replicas = {FIRST_ID, FIRST_ID + 1, FIRST_ID + 2},
                                            .replica_count = replicas};
    struct catalog_pair pair = {slice_of("min.insync.replicas"), slice_of("2")};
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of(name),
                                      .topic_id = uuid_random(f->broker.executor),
                                      .assignments = &assignment,
                                      .assignment_count = 1,
                                      .pairs = &pair,
                                      .pair_count = 1,
                                      .placed = placed};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

static void write_health(struct text *text, const struct broker *broker)
{
    lines_text(rack_loss_write_health, text, broker);
}

static void expect(struct broker_fixture *f, void (*writer)(struct text *, const struct broker *),
                   const char *expected)
{
    struct text text = {0};
    writer(&text, &f->broker);
    assert_string_equal(text.size == 0 ? "" : text.bytes, expected);
    text_done(&text);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_rack_is_named_while_moves_will_help)
{
    static const struct quorum_describe_ops ops = {.voters = first_three_vote};
    static struct quorum_describe quorum = {&ops};
    struct broker_fixture *f = *state;
    f->broker.quorum_describe = &quorum;
    add_in_racks(f, "aaabc");
    add_topic(f, "orders", 3, false);
    fixture_raise_level(f);
    expect(f, write_health,
           "rack a cannot be lost yet: it has 3 of 3 voters and too many replicas of 1 "
           "partition" MOVING);
    expect(f, rack_loss_write_table,
           HEADER "a\t3\t3\tlost\t0\t1\nb\t1\t0\tkept\t0\t0\nc\t1\t0\tkept\t0\t0\n");
    add_in_racks(f, "abcbc");
    expect(f, write_health, "");
}

TEST(with_two_racks_a_copy_in_each_is_enough)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    add_in_racks(f, "aaaa");
    add_topic(f, "orders", 3, false);
    expect(f, write_health, "");
    add_in_racks(f, "aaab");
    expect(f, write_health,
           "rack a cannot be lost yet: it has too many replicas of 1 partition" MOVING);
    add_in_racks(f, "aabb");
    expect(f, write_health, "");
    expect(f, rack_loss_write_table, HEADER "a\t2\t0\tkept\t1\t0\nb\t2\t0\tkept\t0\t0\n");
}

TEST(what_will_not_move_is_in_the_table_only)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    add_in_racks(f, "aaabc");
    add_topic(f, "placed", 3, true);
    add_topic(f, "single", 1, false);
    expect(f, write_health, "");
    struct catalog_pair pair = {slice_of("topicfs.balance.enable"), slice_of("false")};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = &pair,
                                      .pair_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    add_topic(f, "orders", 3, false);
    expect(f, write_health, "");
    expect(f, rack_loss_write_table,
           HEADER "a\t3\t0\tkept\t0\t3\nb\t1\t0\tkept\t0\t0\nc\t1\t0\tkept\t0\t0\n");
}
