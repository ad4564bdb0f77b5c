/* SPDX-License-Identifier: Apache-2.0 */
/* A pipe's offsets outlast the retention, also after a reset. */
#include "group/group_fixture.h"
#include "group/logs.h"
#include "tests/test.h"

static const char of_worker[] = "pipe dead=0 more";

static void retention_pass(struct node *node)
{
    node_run(node, (int64_t)OFFSETS_RETENTION_MS + 3 * EXPIRY_CHECK_MS);
}

static void member_commit(struct node *node, int64_t offset, const char *metadata)
{
    struct joiner member;
    joiner_init(&member, "", "range=");
    become_stable(node, &member);
    assert_error(commit(node, &member, offset, metadata), ERROR_NONE);
    assert_error(leave(node, &member), ERROR_NONE);
    joiner_done(&member);
}

FIXTURE(node_setup, node_teardown);

TEST(offsets_stay_until_the_group_is_deleted)
{
    struct node *node = *state;
    member_commit(node, 7, of_worker);
    retention_pass(node);
    node_restart(node);
    retention_pass(node);
    assert_int_equal(committed(node, "orders"), 7);
    assert_error(delete_group(node), ERROR_NONE);
    assert_int_equal(committed(node, "orders"), -1);
}

TEST(reset_offsets_stay_until_the_topic_is_deleted)
{
    struct node *node = *state;
    struct group_offset found;
    member_commit(node, 7, of_worker);
    for (int64_t offset = 3; offset <= 4; offset++) {
        assert_error(commit(node, NULL, offset, ""), ERROR_NONE);
        node_restart(node);
        retention_pass(node);
        assert_error(
            group_offset_find(node->coordinator, group_name(), slice_of("orders"), 0, &found),
            ERROR_NONE);
        assert_int_equal(found.offset, offset);
        assert_text(found.metadata, "pipe reset");
    }
    group_coordinator_topic_deleted(node->coordinator, slice_of("orders"));
    node_run(node, 3 * EXPIRY_CHECK_MS);
    assert_group(node, NULL, 0, 0);
}

/* A restore and a mirror commit the metadata to a group that no worker has joined. */
TEST(only_the_metadata_counts)
{
    struct node *node = *state;
    const char *const texts[] = {of_worker, "pipe reset", "pipeline", "pipe 3", ""};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_error(commit(node, NULL, 7, texts[i]), ERROR_NONE);
        retention_pass(node);
        assert_int_equal(committed(node, "orders"), i < 2 ? 7 : -1);
    }
}

TEST(another_consumer_makes_the_offset_ordinary)
{
    struct node *node = *state;
    member_commit(node, 7, of_worker);
    member_commit(node, 8, "");
    retention_pass(node);
    assert_group(node, NULL, 0, 0);
}

static bool has_no_topic(struct group_logs *logs, struct slice kept)
{
    (void)logs;
    assert_text(kept, "orders");
    return false;
}

TEST(offsets_expire_if_the_topics_deletion_was_missed)
{
    struct node *node = *state;
    struct group_logs logs = {.has_topic = has_no_topic};
    member_commit(node, 7, of_worker);
    group_coordinator_set_logs(node->coordinator, &logs);
    retention_pass(node);
    group_coordinator_set_logs(node->coordinator, NULL);
    assert_group(node, NULL, 0, 0);
}
