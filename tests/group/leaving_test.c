/* SPDX-License-Identifier: Apache-2.0 */
/* Groups stored where the old rule had them are found and taken over; what is left expires. */
#include "group/group_fixture.h"

#include "base/memory.h"
#include "tests/test.h"

/* Of four partitions: 3 by the old rule, 1 by Kafka's. */
static const char moving[] = "billing";

static void commit_done(struct group_commit *request)
{
    request->generation_id = INT32_MIN;
}

static enum error commit_to(struct node *node, const char *group, int64_t offset, bool taken_over)
{
    struct group_offset entry = {
        .topic = slice_of("orders"), .offset = offset, .metadata = slice_of("note")};
    struct group_commit request = {.group_id = slice_of(group),
                                   .generation_id = -1,
                                   .offsets = &entry,
                                   .offset_count = 1,
                                   .taken_over = taken_over,
                                   .done = commit_done};
    group_commit_start(node->coordinator, &request);
    simulated_executor_run_until_idle(node->disk.time);
    assert_int_equal(request.generation_id, INT32_MIN);
    return request.error;
}

static enum error offset_of(struct node *node, const char *group, int64_t *ret_offset)
{
    struct group_offset found;
    enum error error =
        group_offset_find(node->coordinator, slice_of(group), slice_of("orders"), 0, &found);
    *ret_offset = error == ERROR_NONE ? found.offset : -2;
    return error;
}

static void change_over(struct node *node)
{
    node->rule = GROUP_RULE_MOVING;
    assert_true(group_coordinator_change_over(node->coordinator));
    node_load(node);
}

static enum error list(struct node *node, int32_t partition, const char *after,
                       struct group_leaving *ret_group, struct arena *arena, uint32_t *ret_count)
{
    return group_leaving_list(node->coordinator, partition, slice_of(after), arena, ret_group, 1,
                              ret_count);
}

static uint32_t left(struct node *node, int32_t partition, const char *after,
                     struct group_leaving *ret_group, struct arena *arena)
{
    uint32_t count;
    assert_error(list(node, partition, after, ret_group, arena, &count), ERROR_NONE);
    return count;
}

static int32_t home_of(const char *group)
{
    return group_partition_of(slice_of(group), OFFSETS_PARTITIONS, GROUP_RULE_KAFKA);
}

FIXTURE(node_setup, node_teardown);

/* The new place does not answer for a group before it has what the old one stored. */
TEST(a_group_is_taken_over)
{
    struct node *node = *state;
    struct group_leaving group;
    struct arena arena;
    int64_t offset;
    int32_t before = group_partition_before(home_of(moving), OFFSETS_PARTITIONS);
    assert_int_not_equal(home_of(moving), before);
    arena_init(&arena, 1 << 20);
    assert_error(commit_to(node, moving, 42, false), ERROR_NONE);
    change_over(node);
    assert_error(offset_of(node, moving, &offset), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_error(commit_to(node, moving, 43, false), ERROR_COORDINATOR_LOAD_IN_PROGRESS);

    assert_int_equal(left(node, before, "", &group, &arena), 1);
    assert_text(group.group_id, moving);
    assert_int_equal(group.offset_count, 1);
    assert_int_equal(group.offsets[0].offset, 42);
    assert_text(group.offsets[0].metadata, "note");
    assert_int_equal(left(node, before, moving, &group, &arena), 0);
    assert_int_equal(left(node, home_of(moving), "", &group, &arena), 0);
    assert_error(commit_to(node, moving, 42, true), ERROR_NONE);

    assert_error(offset_of(node, moving, &offset), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    group_coordinator_complete(node->coordinator, home_of(moving));
    assert_error(offset_of(node, moving, &offset), ERROR_NONE);
    assert_int_equal(offset, 42);
    assert_error(commit_to(node, moving, 50, false), ERROR_NONE);
    arena_done(&arena);
}

/* When all have moved, what is stored in the old place is not believed, and expires. */
TEST(left_overs_expire)
{
    struct node *node = *state;
    struct group_leaving group;
    struct arena arena;
    int64_t offset;
    int32_t before = group_partition_before(home_of(moving), OFFSETS_PARTITIONS);
    arena_init(&arena, 1 << 20);
    assert_error(commit_to(node, moving, 42, false), ERROR_NONE);
    change_over(node);
    assert_error(commit_to(node, moving, 50, true), ERROR_NONE);
    node->rule = GROUP_RULE_KAFKA;
    assert_true(group_coordinator_change_over(node->coordinator));
    node_restart(node);
    assert_error(offset_of(node, moving, &offset), ERROR_NONE);
    assert_int_equal(offset, 50);
    assert_int_equal(left(node, before, "", &group, &arena), 1);
    node_run(node, OFFSETS_RETENTION_MS + 2 * EXPIRY_CHECK_MS);
    node_restart(node);
    assert_int_equal(left(node, before, "", &group, &arena), 0);
    arena_done(&arena);
}

/* A commit that is being written by the old rule is found, or was never promised. */
TEST(a_change_waits_for_what_is_being_written)
{
    struct node *node = *state;
    struct group_leaving group;
    struct arena arena;
    struct group_offset entry = {
        .topic = slice_of("orders"), .offset = 42, .metadata = slice_of("note")};
    struct group_commit request = {.group_id = slice_of(moving),
                                   .generation_id = -1,
                                   .offsets = &entry,
                                   .offset_count = 1,
                                   .done = commit_done};
    int32_t before = group_partition_before(home_of(moving), OFFSETS_PARTITIONS);
    arena_init(&arena, 1 << 20);
    group_commit_start(node->coordinator, &request);
    node->rule = GROUP_RULE_MOVING;
    assert_false(group_coordinator_change_over(node->coordinator));
    assert_error(commit_to(node, "hello", 1, false), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(request.generation_id, INT32_MIN);
    assert_error(request.error, ERROR_NONE);
    change_over(node);
    assert_int_equal(left(node, before, "", &group, &arena), 1);
    assert_int_equal(group.offsets[0].offset, 42);
    arena_done(&arena);
}

/* A group whose place is the same goes on at once; so does one that was never stored, when its
 * partition is complete. */
TEST(others_go_on)
{
    struct node *node = *state;
    int64_t offset;
    int32_t partition = -1;
    int count = 0;
    assert_error(commit_to(node, "hello", 7, false), ERROR_NONE);
    change_over(node);
    assert_error(offset_of(node, "hello", &offset), ERROR_NONE);
    assert_int_equal(offset, 7);
    assert_int_equal(group_coordinator_incomplete(node->coordinator, 1), 2);
    assert_int_equal(group_coordinator_incomplete(node->coordinator, OFFSETS_PARTITIONS - 1), 0);
    while ((partition = group_coordinator_incomplete(node->coordinator, partition)) >= 0) {
        group_coordinator_complete(node->coordinator, partition);
        count++;
    }
    assert_int_equal(count, OFFSETS_PARTITIONS);
    assert_error(commit_to(node, "my-group", 1, false), ERROR_NONE);
}

/* Before a node has changed over itself it does not say that nothing is left. */
TEST(the_old_rule_hands_nothing_over)
{
    struct node *node = *state;
    struct group_leaving group;
    struct arena arena;
    uint32_t count;
    arena_init(&arena, 1 << 20);
    assert_error(list(node, 0, "", &group, &arena, &count), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    node->rule = GROUP_RULE_MOVING;
    assert_error(list(node, 0, "", &group, &arena, &count), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    group_coordinator_resigned(node->coordinator, 0);
    assert_error(list(node, 0, "", &group, &arena, &count), ERROR_NOT_COORDINATOR);
    arena_done(&arena);
}
