/* SPDX-License-Identifier: Apache-2.0 */
/* Members of a streams group that restart: instance ids, and the state on their disks. */
#include "group/streams_fixture.h"
#include "tests/test.h"

static void start(struct stream_thread *thread, struct node *node, const char *id, const char *pod)
{
    thread_init(thread, node, id, pod, "0 <lines $counts");
    thread->request.instance_id = slice_of(pod);
}

static void start_both(struct stream_thread both[2], struct node *node)
{
    node_set_topic(node, "lines", 2);
    node_set_topic(node, "counts", 2);
    start(&both[0], node, "a", "pod-0");
    start(&both[1], node, "b", "pod-1");
}

static void stop(struct stream_thread *thread)
{
    thread->epoch = -2;
    assert_error(thread_send(thread), ERROR_NONE);
    assert_int_equal(thread->response.member_epoch, -2);
    thread_done(thread);
}

static int32_t epoch_of_group(struct stream_thread *thread)
{
    assert_error(thread_describe(thread), ERROR_NONE);
    return thread->described.group_epoch;
}

FIXTURE(node_setup, node_teardown);

TEST(a_successor_gets_the_tasks_without_a_rebalance)
{
    struct streams_group_heartbeat_request_endpoint moved = {slice_of("elsewhere"), 1};
    struct stream_thread both[2], next;
    start_both(both, *state);
    threads_settle(both, 2);
    int32_t epoch = epoch_of_group(&both[1]);
    start(&next, *state, "c", "pod-0");
    next.request.user_endpoint = &moved;
    assert_error(thread_send(&next), ERROR_UNRELEASED_INSTANCE_ID);
    stop(&both[0]);
    node_restart(*state);
    thread_follow(&next);
    assert_int_equal(next.assigned.active[0], both[0].assigned.active[0]);
    node_restart(*state);
    thread_follow(&both[1]);
    assert_int_equal(both[1].response.partitions_by_user_endpoint_count, 1);
    assert_int_equal(epoch_of_group(&both[1]), epoch);
    both[0].epoch = epoch;
    assert_error(thread_send(&both[0]), ERROR_FENCED_INSTANCE_ID);
    thread_done(&both[0]);

    stop(&next);
    for (int i = 0; i < 3; i++) {
        node_run(*state, SESSION_MS / 2);
        thread_follow(&both[1]);
    }
    assert_int_equal(both[1].assigned.active[0], 3);
    thread_done(&both[1]);
}

TEST(another_rack_tag_or_process_rebalances)
{
    static const char *const ids[] = {"c", "d", "e"};
    struct streams_group_heartbeat_request_key_value tag = {slice_of("zone"), slice_of("west")};
    struct stream_thread both[2];
    start_both(both, *state);
    for (int change = 0; change < 3; change++) {
        threads_settle(both, 2);
        int32_t epoch = epoch_of_group(&both[1]);
        stop(&both[0]);
        start(&both[0], *state, ids[change], "pod-0");
        both[0].required_tags = "zone";
        if (change == 0) {
            both[0].request.rack_id = slice_of("rack");
        } else if (change == 1) {
            both[0].request.client_tags = &tag;
            both[0].request.client_tags_count = 1;
        } else {
            both[0].request.process_id = slice_of("new disk");
        }
        thread_follow(&both[0]);
        assert_statuses(&both[0], change == 0 ? "6" : "");
        assert_int_equal(epoch_of_group(&both[1]), epoch + 1);
    }
    stop(&both[0]);
    stop(&both[1]);
}

TEST(a_shutdown_ends_when_all_have_left)
{
    struct stream_thread both[2];
    start_both(both, *state);
    threads_settle(both, 2);
    both[0].request.shutdown_application = true;
    stop(&both[0]);
    thread_follow(&both[1]);
    assert_statuses(&both[1], "4");
    stop(&both[1]);
    start(&both[0], *state, "c", "pod-0");
    thread_follow(&both[0]);
    assert_statuses(&both[0], "");
    stop(&both[0]);
}

TEST(a_task_goes_to_the_disk_with_its_newest_state)
{
    struct node *node = *state;
    struct streams_group_heartbeat_request_task_offset offsets[2][2] = {
        {{slice_of("0"), 0, 5}, {slice_of("gone"), 0, 1}},
        {{slice_of("0"), 0, 900}, {slice_of("0"), 77, 1}}};
    struct stream_thread both[2];
    node->settings.initial_rebalance_delay_ms = HEARTBEAT_MS;
    start_both(both, node);
    for (int i = 0; i < 2; i++) {
        struct streams_group_heartbeat_request join = thread_request(&both[i]);
        join.task_offsets = offsets[i];
        join.task_offsets_count = 2;
        assert_error(thread_ask(&both[i], &join), ERROR_NONE);
    }
    node_run(node, HEARTBEAT_MS);
    threads_settle(both, 2);
    assert_int_equal(both[1].assigned.active[0], 1);
    assert_error(thread_describe(&both[0]), ERROR_NONE);
    assert_int_equal(both[0].described.members[0].task_offsets_count, 1);
    assert_int_equal(both[0].described.members[0].task_offsets[0].offset, 5);
    stop(&both[0]);
    stop(&both[1]);
}
