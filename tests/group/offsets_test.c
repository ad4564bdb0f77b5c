/* SPDX-License-Identifier: Apache-2.0 */
/* Committing, reading and removing offsets, and deleting groups. */
#include "group/group_fixture.h"
#include "tests/test.h"

FIXTURE(node_setup, node_teardown);

/* A consumer that assigns itself commits without a membership; nothing else is there. */
TEST(a_commit_outside_of_a_group_is_kept)
{
    struct node *node = *state;
    struct group_offset found;
    assert_int_equal(committed(node, "orders"), -1);
    assert_error(commit(node, NULL, 42, "note"), ERROR_NONE);
    assert_error(group_offset_find(node->coordinator, group_name(), slice_of("orders"), 0, &found),
                 ERROR_NONE);
    assert_int_equal(found.offset, 42);
    assert_int_equal(found.leader_epoch, 3);
    assert_text(found.metadata, "note");
    assert_int_equal(committed(node, "other"), -1);
    assert_group(node, "Empty", 0, 0);
}

/* A commit of nothing makes the group; it stays when its offsets go, until it is deleted. */
TEST(a_commit_of_nothing_makes_a_group)
{
    struct node *node = *state;
    struct group_view view;
    assert_error(commit_nothing(node), ERROR_NONE);
    assert_group(node, "Empty", 0, 0);
    assert_error(commit(node, NULL, 42, "note"), ERROR_NONE);
    assert_error(commit_remove(node, "orders"), ERROR_NONE);
    assert_group(node, "Empty", 0, 0);
    assert_error(delete_group(node), ERROR_NONE);
    assert_error(group_describe(node->coordinator, group_name(), &view), ERROR_GROUP_ID_NOT_FOUND);
}

/* Members commit; strangers beside them and other generations do not. */
TEST(only_members_of_this_generation_commit)
{
    struct node *node = *state;
    struct joiner member;
    struct joiner other;
    joiner_init(&member, "", "range=");
    assert_error(commit(node, NULL, 1, ""), ERROR_NONE);
    become_stable(node, &member);
    assert_error(commit(node, &member, 7, ""), ERROR_NONE);
    assert_error(commit(node, NULL, 8, ""), ERROR_UNKNOWN_MEMBER_ID);
    other = member;
    other.join.generation_id = 2;
    assert_error(commit(node, &other, 8, ""), ERROR_ILLEGAL_GENERATION);
    other = member;
    other.join.joined_member_id = slice_of("nobody");
    assert_error(commit(node, &other, 8, ""), ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(committed(node, "orders"), 7);
    joiner_done(&member);
}

/* A generation in a group that nobody ever joined is not one. */
TEST(a_commit_with_a_generation_of_no_group_is_refused)
{
    struct node *node = *state;
    struct joiner stranger;
    joiner_init(&stranger, "", "range=");
    stranger.join.generation_id = 5;
    stranger.join.joined_member_id = slice_of("nobody");
    assert_error(commit(node, &stranger, 1, ""), ERROR_ILLEGAL_GENERATION);
    assert_group(node, NULL, 0, 0);
    joiner_done(&stranger);
}

/* Metadata longer than offset.metadata.max.bytes is refused, the longest allowed is not. */
TEST(metadata_too_large_is_refused)
{
    struct node *node = *state;
    assert_error(commit(node, NULL, 1, "0123456789abcdefg"), ERROR_OFFSET_METADATA_TOO_LARGE);
    assert_int_equal(committed(node, "orders"), -1);
    assert_error(commit(node, NULL, 1, "0123456789abcdef"), ERROR_NONE);
    assert_int_equal(committed(node, "orders"), 1);
}

/* Between joining and the leader's assignment nobody owns anything to commit. */
TEST(a_commit_while_completing_is_told_to_rebalance)
{
    struct node *node = *state;
    struct joiner member;
    joiner_init(&member, "", "range=");
    joiner_send(node, &member);
    node_run(node, INITIAL_DELAY_MS);
    assert_group(node, "CompletingRebalance", 1, 1);
    assert_error(commit(node, &member, 7, ""), ERROR_REBALANCE_IN_PROGRESS);
    joiner_done(&member);
}

/* OffsetDelete: not what a member subscribes to, but what none does, and all when it is empty. */
TEST(offsets_of_a_subscribed_topic_are_not_removed)
{
    struct node *node = *state;
    /* ConsumerProtocolSubscription version 0: topics ["orders"], no user data. */
    static const char subscription[] = "\0\0\0\0\0\1\0\6orders\xff\xff\xff\xff";
    struct joiner member;
    assert_error(commit_remove(node, "orders"), ERROR_GROUP_ID_NOT_FOUND);
    joiner_init(&member, "", "range=");
    member.protocols[0].metadata = slice_from(subscription, sizeof subscription - 1);
    become_stable(node, &member);
    assert_error(commit(node, &member, 7, ""), ERROR_NONE);
    assert_error(commit_remove(node, "orders"), ERROR_GROUP_SUBSCRIBED_TO_TOPIC);
    assert_error(commit_remove(node, "other"), ERROR_NONE);
    assert_int_equal(committed(node, "orders"), 7);
    assert_error(leave(node, &member), ERROR_NONE);
    assert_error(commit_remove(node, "orders"), ERROR_NONE);
    assert_int_equal(committed(node, "orders"), -1);
    joiner_done(&member);
}

static void answered(struct group_commit *request)
{
    request->generation_id = INT32_MIN;
}

static void count(void *context, const struct group_view *group)
{
    assert_text(group->group_id, "");
    ++*(int *)context;
}

/* Clients that were given no group commit to one without a name (Kafka:
 * GroupCoordinatorService.commitOffsets). It is one group, whoever commits how often. */
TEST(a_group_needs_no_name)
{
    struct node *node = *state;
    for (int64_t offset = 7; offset < 10; offset++) {
        struct group_offset entry = {.topic = slice_of("orders"), .offset = offset};
        struct group_commit request = {.group_id = SLICE_EMPTY,
                                       .generation_id = -1,
                                       .offsets = &entry,
                                       .offset_count = 1,
                                       .done = answered};
        group_commit_start(node->coordinator, &request);
        simulated_executor_run_until_idle(node->disk.time);
        assert_int_equal(request.generation_id, INT32_MIN);
        assert_error(entry.error, ERROR_NONE);
        if (offset == 8)
            node_restart(node);
        struct group_offset found;
        int groups = 0;
        assert_error(
            group_offset_find(node->coordinator, SLICE_EMPTY, slice_of("orders"), 0, &found),
            ERROR_NONE);
        assert_int_equal(found.offset, offset);
        group_each(node->coordinator, count, &groups);
        assert_int_equal(groups, 1);
    }
}

/* A client that counts the zero behind its group id has a group of its own, in the log too. */
TEST(a_zero_in_a_name_counts)
{
    struct node *node = *state;
    static const char name[] = "readers";
    struct group_offset entry = {.topic = slice_of("orders"), .offset = 5};
    struct group_commit request = {.group_id = slice_from(name, sizeof name),
                                   .generation_id = -1,
                                   .offsets = &entry,
                                   .offset_count = 1,
                                   .done = answered};
    assert_error(commit(node, NULL, 7, ""), ERROR_NONE);
    group_commit_start(node->coordinator, &request);
    simulated_executor_run_until_idle(node->disk.time);
    assert_error(entry.error, ERROR_NONE);
    for (int round = 0; round < 2; round++) {
        struct group_offset found;
        assert_int_equal(committed(node, "orders"), 7);
        assert_error(group_offset_find(node->coordinator, slice_from(name, sizeof name),
                                       slice_of("orders"), 0, &found),
                     ERROR_NONE);
        assert_int_equal(found.offset, 5);
        node_restart(node);
    }
}

/* DeleteGroups: unknown and with members refused; an empty one goes, and stays gone. */
TEST(only_an_empty_group_is_deleted)
{
    struct node *node = *state;
    struct joiner member;
    assert_error(delete_group(node), ERROR_GROUP_ID_NOT_FOUND);
    joiner_init(&member, "", "range=");
    become_stable(node, &member);
    assert_error(commit(node, &member, 7, ""), ERROR_NONE);
    assert_error(delete_group(node), ERROR_NON_EMPTY_GROUP);
    assert_error(leave(node, &member), ERROR_NONE);
    assert_group(node, "Empty", 2, 0);
    assert_error(delete_group(node), ERROR_NONE);
    assert_group(node, NULL, 0, 0);
    assert_int_equal(committed(node, "orders"), -1);
    node_restart(node);
    assert_group(node, NULL, 0, 0);
    assert_int_equal(committed(node, "orders"), -1);
    joiner_done(&member);
}

static void deleted(struct group_delete *deletion)
{
    deletion->group_id = SLICE_NULL;
}

/* The deletion removes a commit that came before it and is still under way. It leaves a commit and
 * a member that come behind it. A restart changes nothing of that. */
TEST(a_deletion_leaves_what_the_log_has)
{
    struct node *node = *state;
    struct joiner member;
    struct group_offset entry = {.topic = slice_of("other"), .offset = 5};
    struct group_commit request = {.group_id = group_name(),
                                   .generation_id = -1,
                                   .offsets = &entry,
                                   .offset_count = 1,
                                   .done = answered};
    struct group_offset later_entry = {.topic = slice_of("later"), .offset = 6};
    struct group_commit later = request;
    later.offsets = &later_entry;
    struct group_delete deletion = {.group_id = group_name(), .done = deleted};
    assert_error(commit(node, NULL, 7, ""), ERROR_NONE);
    group_commit_start(node->coordinator, &request);
    group_delete_start(node->coordinator, &deletion);
    group_commit_start(node->coordinator, &later);
    joiner_init(&member, "", "range=");
    become_stable(node, &member);
    assert_true(slice_is_null(deletion.group_id));
    assert_error(deletion.error, ERROR_NONE);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(committed(node, "orders"), -1);
        assert_int_equal(committed(node, "other"), -1);
        assert_int_equal(committed(node, "later"), 6);
        node_restart(node);
    }
    joiner_done(&member);
}
