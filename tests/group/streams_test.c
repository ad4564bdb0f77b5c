/* SPDX-License-Identifier: Apache-2.0 */
/* Streams groups at the coordinator: statuses, tasks, endpoints, offsets, refusals and reloads. */
#include "group/streams_fixture.h"

#include "base/memory.h"
#include "group/topology_text.h"
#include "tests/test.h"

static const char counting[] = "0 <lines >words; 1 ~words $counts";

static void make_topics(struct node *node, uint32_t partitions)
{
    node_set_topic(node, "lines", partitions);
    node_set_topic(node, "words", partitions);
    node_set_topic(node, "counts", partitions);
}

static void threads_done(struct stream_thread *threads, int count)
{
    for (int i = 0; i < count; i++)
        thread_done(&threads[i]);
}

FIXTURE(node_setup, node_teardown);

TEST(the_group_waits_for_its_topics)
{
    struct node *node = *state;
    struct stream_thread a;
    thread_init(&a, node, "a", "p", counting);
    thread_follow(&a);
    assert_statuses(&a, "1");
    assert_int_equal(a.response.heartbeat_interval_ms, HEARTBEAT_MS);
    assert_state(node, "NotReady");

    node_set_topic(node, "lines", 2);
    a.may_not_create = true;
    thread_follow(&a);
    a.may_not_create = false;
    thread_follow(&a);
    assert_statuses(&a, "3");
    assert_string_equal(a.created, "counts:2 words:2");
    thread_follow(&a);
    assert_string_equal(a.created, "");
    node_set_topic(node, "words", 2);
    node_run(node, HEARTBEAT_MS);
    thread_follow(&a);
    assert_string_equal(a.created, "counts:2");
    assert_int_equal(a.assigned.active[0], 0);

    node_set_topic(node, "counts", 2);
    threads_settle(&a, 1);
    assert_statuses(&a, "");
    assert_int_equal(a.assigned.active[0] & a.assigned.active[1], 3);
    assert_null(a.response.active_tasks);

    node_set_topic(node, "lines", 3);
    thread_follow(&a);
    assert_statuses(&a, "2");
    assert_int_equal(a.assigned.active[0] | a.assigned.active[1], 0);
    node_restart(node);
    assert_state(node, "NotReady");
    make_topics(node, 3);
    threads_settle(&a, 1);
    assert_int_equal(a.assigned.active[0] & a.assigned.active[1], 7);
    thread_done(&a);
}

TEST(the_first_assignment_is_delayed)
{
    struct node *node = *state;
    struct stream_thread both[2];
    make_topics(node, 2);
    node->settings.initial_rebalance_delay_ms = 3000;
    node->settings.assignment_interval_ms = 1000;
    thread_init(&both[0], node, "a", "p", counting);
    thread_init(&both[1], node, "b", "q", counting);
    thread_follow(&both[0]);
    assert_int_equal(both[0].epoch, 1);
    node_run(node, 2900);
    thread_follow(&both[1]);
    assert_statuses(&both[1], "5");
    assert_state(node, "Assigning");
    node_run(node, 100);
    for (int i = 0; i < 2; i++) {
        thread_follow(&both[i]);
        assert_statuses(&both[i], "");
        assert_int_equal(both[i].epoch, 3);
        assert_int_equal(both[i].assigned.active[0], 1U << i);
    }
    both[1].epoch = -1;
    thread_follow(&both[1]);
    thread_follow(&both[0]);
    assert_statuses(&both[0], "5");
    node_run(node, 1000);
    thread_follow(&both[0]);
    assert_int_equal(both[0].assigned.active[0], 3);
    threads_done(both, 2);
}

TEST(a_lost_answer_is_repeated)
{
    struct node *node = *state;
    struct stream_thread a;
    make_topics(node, 1);
    thread_init(&a, node, "a", "p", counting);
    threads_settle(&a, 1);
    make_topics(node, 2);
    int32_t epoch = a.epoch;
    thread_follow(&a);
    a.epoch = epoch;
    a.assigned = a.owned;
    node_restart(node);
    thread_follow(&a);
    assert_int_equal(a.epoch, epoch + 1);
    assert_int_equal(a.assigned.active[1], 3);
    a.epoch += 1;
    assert_error(thread_send(&a), ERROR_FENCED_MEMBER_EPOCH);
    thread_done(&a);
}

/* ---- random histories ---- */

enum { THREADS = 6, THREADS_OF_PROCESS = 2 };

/* A thread may run a task from the answer that gives it to the request that leaves it out. */
static void assert_copies_are_apart(const struct stream_thread *threads)
{
    for (int s = 0; s < THREAD_SUBTOPOLOGIES; s++) {
        uint32_t all_active = 0, of_process[THREADS] = {0};
        for (int i = 0; i < THREADS; i++) {
            uint32_t active = threads[i].assigned.active[s] | threads[i].owned.active[s];
            uint32_t standby = threads[i].assigned.standby[s] | threads[i].owned.standby[s];
            assert_int_equal(active & (all_active | standby), 0);
            assert_int_equal((active | standby) & of_process[i / THREADS_OF_PROCESS], 0);
            all_active |= active;
            of_process[i / THREADS_OF_PROCESS] |= active | standby;
        }
    }
}

TEST(a_process_never_has_two_copies)
{
    static const char *const ids[THREADS] = {"a", "b", "c", "d", "e", "f"};
    struct node *node = *state;
    struct stream_thread threads[THREADS];
    node->settings.max_size = THREADS;
    node->settings.session_timeout_ms = INT32_MAX;
    make_topics(node, 5);
    for (int i = 0; i < THREADS; i++) {
        thread_init(&threads[i], node, ids[i], ids[i / THREADS_OF_PROCESS], counting);
        threads[i].request.rebalance_timeout_ms = INT32_MAX;
    }
    uint32_t seed = 1;
    for (int step = 0; step < 3000; step++) {
        seed = seed * 1103515245 + 12345;
        struct stream_thread *thread = &threads[(seed >> 8) % THREADS];
        uint32_t choice = (seed >> 16) % 200;
        if (choice == 0) {
            node_restart(node);
        } else if (choice < 5) {
            node->settings.standby_replicas = (int32_t)choice % 3;
        } else if (choice < 20 && thread->epoch > 0) {
            thread->epoch = -1;
            thread_follow(thread);
            thread->epoch = 0;
            thread->assigned = thread->owned = (struct task_bits){0};
        } else {
            thread_follow(thread);
        }
        assert_copies_are_apart(threads);
    }
    node->settings.standby_replicas = 1;
    threads_settle(threads, THREADS);
    uint32_t stateless = 0, standbys = 0;
    for (int i = 0; i < THREADS; i++) {
        stateless += threads[i].assigned.active[0];
        standbys += threads[i].assigned.standby[1];
        assert_int_equal(threads[i].assigned.standby[0], 0);
    }
    assert_int_equal(stateless, 31);
    assert_int_equal(standbys, 31);
    threads_done(threads, THREADS);
}

/* ---- offsets ---- */

static void commit_answered(struct group_commit *commit)
{
    commit->group_id = SLICE_NULL;
}

static enum error commit_at(const struct stream_thread *thread, int32_t epoch, const char *topic,
                            int32_t partition, bool is_transactional)
{
    struct group_offset offset = {
        .topic = slice_of(topic), .partition = partition, .offset = 7, .metadata = SLICE_EMPTY};
    struct group_commit commit = {.group_id = group_name(),
                                  .member_id = thread->request.member_id,
                                  .generation_id = epoch,
                                  .knows_epochs = !is_transactional,
                                  .is_transactional = is_transactional,
                                  .producer_id = 5,
                                  .offsets = &offset,
                                  .offset_count = 1,
                                  .done = commit_answered};
    group_commit_start(thread->node->coordinator, &commit);
    simulated_executor_run_until_idle(thread->node->disk.time);
    assert_true(slice_is_null(commit.group_id));
    return offset.error;
}

TEST(an_older_epoch_commits_only_for_its_active_tasks)
{
    struct node *node = *state;
    struct stream_thread both[2], *a = &both[0];
    node->settings.standby_replicas = 1;
    make_topics(node, 2);
    thread_init(&both[0], node, "a", "p", counting);
    thread_init(&both[1], node, "b", "q", counting);
    threads_settle(both, 1);
    int32_t first = a->epoch;
    threads_settle(both, 2);
    assert_int_equal(a->assigned.active[1], 1);
    assert_int_equal(a->assigned.standby[1], 2);
    for (int round = 0; round < 2; round++) {
        assert_error(commit_at(a, first, "lines", 0, false), ERROR_NONE);
        assert_error(commit_at(a, first, "words", 0, true), ERROR_NONE);
        assert_error(commit_at(a, first, "words", 1, false), ERROR_STALE_MEMBER_EPOCH);
        assert_error(commit_at(a, first, "words", 1, true), ERROR_ILLEGAL_GENERATION);
        assert_error(commit_at(a, first, "counts", 0, false), ERROR_STALE_MEMBER_EPOCH);
        assert_error(commit_at(&both[1], first, "words", 1, false), ERROR_STALE_MEMBER_EPOCH);
        assert_error(commit_at(a, a->epoch + 1, "lines", 0, false), ERROR_STALE_MEMBER_EPOCH);
        assert_error(commit_at(a, a->epoch, "words", 1, false), ERROR_NONE);
        node_restart(node);
    }
    assert_error(commit_remove(node, "lines"), ERROR_GROUP_SUBSCRIBED_TO_TOPIC);
    assert_error(delete_group(node), ERROR_NON_EMPTY_GROUP);
    node_run(node, SESSION_MS + 1);
    assert_state(node, "Empty");
    assert_error(commit_remove(node, "lines"), ERROR_NONE);
    threads_done(both, 2);
}

/* ---- endpoints, shutdown, describe ---- */

TEST(members_learn_the_endpoints)
{
    struct node *node = *state;
    struct stream_thread both[2], *b = &both[1];
    struct streams_group_heartbeat_request_endpoint endpoint = {slice_of("a.example.org"), 65000};
    node->settings.standby_replicas = 1;
    make_topics(node, 2);
    node_set_topic(node, "narrow", 1);
    thread_init(&both[0], node, "a", "p", "0 <lines <narrow $counts");
    thread_init(b, node, "b", "q", both[0].topology);
    both[0].request.user_endpoint = &endpoint;
    threads_settle(both, 2);
    assert_null(b->response.partitions_by_user_endpoint);
    node_restart(node);
    thread_follow(b);
    const struct streams_group_heartbeat_response_endpoint_to_partitions *listed =
        b->response.partitions_by_user_endpoint;
    assert_int_equal(b->response.partitions_by_user_endpoint_count, 1);
    assert_text(listed->user_endpoint.host, "a.example.org");
    assert_int_equal(listed->user_endpoint.port, 65000);
    assert_int_equal(listed->active_partitions_count, 2);
    assert_text(listed->active_partitions[1].topic, "narrow");
    assert_int_equal(listed->active_partitions[1].partitions[0], 0);
    assert_int_equal(listed->standby_partitions_count, 1);
    assert_text(listed->standby_partitions[0].topic, "lines");
    assert_int_equal(listed->standby_partitions[0].partitions[0], 1);
    both[0].epoch = -1;
    thread_follow(&both[0]);
    thread_follow(b);
    assert_non_null(b->response.partitions_by_user_endpoint);
    assert_int_equal(b->response.partitions_by_user_endpoint_count, 0);
    threads_done(both, 2);
}

TEST(a_shutdown_lasts_until_the_group_is_empty)
{
    struct node *node = *state;
    struct stream_thread both[2];
    make_topics(node, 2);
    thread_init(&both[0], node, "a", "p", counting);
    thread_init(&both[1], node, "b", "q", counting);
    threads_settle(both, 2);
    both[0].request.shutdown_application = true;
    both[0].epoch = -1;
    thread_follow(&both[0]);
    assert_int_equal(both[0].epoch, -1);
    thread_follow(&both[1]);
    assert_statuses(&both[1], "4");
    both[1].request.shutdown_application = true;
    thread_follow(&both[1]);
    assert_text(both[1].response.status[0].status_detail,
                "Member a asked the application to shut down.");
    both[1].epoch = -1;
    thread_follow(&both[1]);
    both[0].request.shutdown_application = false;
    both[0].epoch = 0;
    thread_follow(&both[0]);
    assert_statuses(&both[0], "");
    threads_done(both, 2);
}

static void assert_described(struct stream_thread *thread, int32_t changelog_partitions)
{
    assert_error(thread_describe(thread), ERROR_NONE);
    const struct streams_group_describe_response_described_group *group = &thread->described;
    const struct streams_group_describe_response_subtopology *second =
        &group->topology->subtopologies[1];
    const struct streams_group_describe_response_member *member = group->members;
    assert_text(group->group_state, "Stable");
    assert_int_equal(group->group_epoch, 2);
    assert_int_equal(group->assignment_epoch, 2);
    assert_int_equal(group->topology->epoch, 4);
    assert_text(group->topology->subtopologies[0].source_topics[0], "lines");
    assert_text(second->repartition_source_topics[0].name, "words");
    assert_int_equal(second->state_changelog_topics[0].partitions, changelog_partitions);
    assert_text(second->state_changelog_topics[0].topic_configs[0].value, "compact");
    assert_int_equal(group->members_count, 1);
    assert_int_equal(member->member_epoch, 2);
    assert_int_equal(member->topology_epoch, 4);
    assert_text(member->process_id, "p");
    assert_text(member->rack_id, "east");
    assert_text(member->client_host, "/127.0.0.1");
    assert_null(member->user_endpoint);
    assert_int_equal(member->client_tags_count, 2);
    assert_text(member->client_tags[1].value, "large");
    assert_text(member->assignment.active_tasks[1].subtopology_id, "1");
    assert_int_equal(member->target_assignment.active_tasks[1].partitions_count, 2);
}

TEST(a_reload_changes_nothing)
{
    struct node *node = *state;
    struct stream_thread a;
    struct streams_group_heartbeat_request_key_value tags[] = {
        {slice_of("zone"), SLICE_EMPTY}, {slice_of("size"), slice_of("large")}};
    make_topics(node, 2);
    node->settings.standby_replicas = 2;
    thread_init(&a, node, "a", "p", "1 ~words $counts; 0 <lines >words");
    a.topology_epoch = 4;
    a.request.rack_id = slice_of("east");
    a.request.client_tags = tags;
    a.request.client_tags_count = 2;
    assert_error(thread_describe(&a), ERROR_GROUP_ID_NOT_FOUND);
    threads_settle(&a, 1);
    assert_described(&a, 2);
    node_restart(node);
    assert_described(&a, 0);
    struct streams_group_heartbeat_request brief;
    streams_group_heartbeat_request_init(&brief);
    brief.group_id = group_name();
    brief.member_id = a.request.member_id;
    brief.member_epoch = a.epoch;
    assert_error(thread_ask(&a, &brief), ERROR_NONE);
    assert_null(a.response.active_tasks);
    assert_described(&a, 2);
    a.denied = "counts";
    assert_error(thread_describe(&a), ERROR_TOPIC_AUTHORIZATION_FAILED);
    thread_done(&a);
}

/* ---- refusals ---- */

TEST(the_first_topology_stays_until_the_group_is_deleted)
{
    struct node *node = *state;
    struct stream_thread a;
    make_topics(node, 2);
    thread_init(&a, node, "a", "p", counting);
    a.topology_epoch = 1;
    thread_follow(&a);
    a.epoch = 0;
    a.topology_epoch = 2;
    assert_error(thread_send(&a), ERROR_INVALID_REQUEST);
    a.topology = "0 <lines";
    a.topology_epoch = 1;
    assert_error(thread_send(&a), ERROR_INVALID_REQUEST);
    a.topology_epoch = 0;
    thread_follow(&a);
    assert_statuses(&a, "0");
    node_run(node, SESSION_MS + 1);
    assert_error(thread_send(&a), ERROR_UNKNOWN_MEMBER_ID);
    a.epoch = 0;
    a.topology_epoch = 1;
    assert_error(thread_send(&a), ERROR_INVALID_REQUEST);
    assert_error(delete_group(node), ERROR_NONE);
    node_restart(node);
    assert_group(node, NULL, 0, 0);
    threads_settle(&a, 1);
    assert_int_equal(a.assigned.active[1], 0);
    thread_done(&a);
}

#define ASSERT_REFUSED(thread, change, error)                                                      \
    do {                                                                                           \
        struct streams_group_heartbeat_request sent = thread_request(thread);                      \
        change;                                                                                    \
        assert_error(thread_ask(thread, &sent), error);                                            \
    } while (0)
#define ASSERT_INVALID(thread, change) ASSERT_REFUSED(thread, change, ERROR_INVALID_REQUEST)

TEST(a_refused_join_leaves_no_group)
{
    static char large[(16 << 10) + 1];
    struct streams_group_heartbeat_request_key_value tag = {slice_from(large, sizeof large), {0}};
    struct streams_group_heartbeat_request_endpoint endpoint = {slice_from(large, 1025), 1};
    struct stream_thread a;
    memset(large, 'x', sizeof large);
    thread_init(&a, *state, "a", "p", counting);
    ASSERT_INVALID(&a, sent.member_id = SLICE_EMPTY);
    ASSERT_INVALID(&a, sent.group_id = slice_of(" "));
    ASSERT_INVALID(&a, sent.rack_id = SLICE_EMPTY);
    ASSERT_INVALID(&a, sent.instance_id = SLICE_EMPTY);
    ASSERT_INVALID(&a, sent.rebalance_timeout_ms = -1);
    ASSERT_INVALID(&a, sent.topology = NULL);
    ASSERT_INVALID(&a, sent.standby_tasks = NULL);
    ASSERT_INVALID(&a, sent.active_tasks_count = 1);
    ASSERT_INVALID(&a, sent.warmup_tasks_count = 1);
    ASSERT_INVALID(&a, sent.topology->subtopologies[1].source_topic_regex_count = 1);
    ASSERT_INVALID(&a, sent.member_id = endpoint.host);
    ASSERT_INVALID(&a, sent.process_id = endpoint.host);
    ASSERT_INVALID(&a, sent.user_endpoint = &endpoint);
    ASSERT_INVALID(&a, (sent.client_tags = &tag, sent.client_tags_count = 1));
    ASSERT_REFUSED(&a, sent.topology = topology_from_text(&a.arena, "0 <a $b:1"),
                   ERROR_STREAMS_INVALID_TOPOLOGY);
    ASSERT_REFUSED(&a, a.denied = "words", ERROR_TOPIC_AUTHORIZATION_FAILED);
    a.epoch = 3;
    assert_error(thread_send(&a), ERROR_GROUP_ID_NOT_FOUND);
    assert_group(*state, NULL, 0, 0);
    thread_done(&a);
}

TEST(a_refused_heartbeat_changes_nothing)
{
    struct node *node = *state;
    struct stream_thread a;
    make_topics(node, 2);
    node->settings.max_size = 1;
    thread_init(&a, node, "a", "p", counting);
    threads_settle(&a, 1);
    ASSERT_INVALID(&a, sent.member_epoch = -2);
    ASSERT_INVALID(&a, sent.member_epoch = -3);
    ASSERT_INVALID(&a, sent.topology = topology_from_text(&a.arena, counting));
    ASSERT_INVALID(&a, sent.warmup_tasks = NULL);
    ASSERT_INVALID(&a, sent.active_tasks[0].subtopology_id = slice_of("7"));
    ASSERT_INVALID(&a, sent.active_tasks[1].partitions[1] = 2);
    ASSERT_INVALID(&a, sent.active_tasks[1].partitions[0] = -1);
    ASSERT_REFUSED(&a, (sent.member_id = slice_of("b"), sent.member_epoch = -1),
                   ERROR_UNKNOWN_MEMBER_ID);
    a.epoch = 0;
    ASSERT_REFUSED(&a, sent.member_id = slice_of("b"), ERROR_GROUP_MAX_SIZE_REACHED);
    threads_settle(&a, 1);
    assert_int_equal(a.epoch, 2);
    thread_done(&a);
}

TEST(an_empty_group_changes_its_type)
{
    struct node *node = *state;
    struct stream_thread a;
    struct joiner classic;
    make_topics(node, 2);
    thread_init(&a, node, "a", "p", counting);
    joiner_init(&classic, "", "range=");
    become_stable(node, &classic);
    assert_error(commit(node, &classic, 9, ""), ERROR_NONE);
    assert_error(thread_send(&a), ERROR_GROUP_ID_NOT_FOUND);
    assert_error(leave(node, &classic), ERROR_NONE);
    joiner_done(&classic);
    threads_settle(&a, 1);
    joiner_init(&classic, "", "range=");
    assert_error(join_error(node, &classic), ERROR_INCONSISTENT_GROUP_PROTOCOL);
    joiner_done(&classic);
    node_run(node, SESSION_MS + 1);
    joiner_init(&classic, "", "range=");
    become_stable(node, &classic);
    node_restart(node);
    assert_error(thread_describe(&a), ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(committed(node, "orders"), 9);
    joiner_done(&classic);
    thread_done(&a);
}

/* ---- memory ---- */

/* Does what a client does until the heartbeat succeeds. */
static void insist(struct stream_thread *thread)
{
    for (int tries = 0;; tries++) {
        thread->owned = thread->assigned;
        enum error error = thread_send(thread);
        if (error == ERROR_NONE)
            return;
        assert_true(tries < 5);
        if (error != ERROR_COORDINATOR_LOAD_IN_PROGRESS && error != ERROR_NOT_COORDINATOR)
            assert_error(error, ERROR_COORDINATOR_NOT_AVAILABLE);
        node_run(thread->node, 1000);
    }
}

/* Two members join, exchange tasks and are loaded again, while one allocation is refused. */
static bool live_without(long allocation)
{
    void *state;
    assert_int_equal(node_setup(&state), 0);
    struct node *node = state;
    struct stream_thread both[2];
    struct streams_group_heartbeat_request_key_value tag = {slice_of("zone"), slice_of("1")};
    struct streams_group_heartbeat_request_endpoint endpoint = {slice_of("localhost"), 1};
    node->settings.standby_replicas = 1;
    make_topics(node, 2);
    thread_init(&both[0], node, "a", "p", counting);
    thread_init(&both[1], node, "b", "q", counting);
    both[0].request.user_endpoint = &endpoint;
    both[0].request.client_tags = &tag;
    both[0].request.client_tags_count = 1;
    memory_fault_arm(allocation);
    for (int step = 0; step < 6; step++)
        insist(&both[step % 2]);
    long countdown = memory_fault_pause();
    node_stop(node, true);
    node_start(node);
    node_lead(node);
    memory_fault_resume(countdown);
    insist(&both[0]);
    bool fired = memory_fault_fired();
    memory_fault_arm(-1);
    threads_settle(both, 2);
    assert_int_equal(both[0].assigned.active[0] + both[1].assigned.active[0], 3);
    assert_int_equal(both[0].assigned.active[1], both[1].assigned.standby[1]);
    assert_int_equal(both[1].assigned.active[1], both[0].assigned.standby[1]);
    threads_done(both, 2);
    assert_int_equal(node_teardown(&state), 0);
    return fired;
}

/* The member never comes back, and no task may stay without an owner. */
TEST(a_join_without_room_for_its_answer_keeps_no_tasks)
{
    struct node *node = *state;
    struct stream_thread both[2], *b = &both[1];
    make_topics(node, 2);
    thread_init(&both[0], node, "a", "p", counting);
    threads_settle(both, 1);
    for (size_t room = 0;; room += 16) {
        thread_init(b, node, "b", "q", counting);
        struct streams_group_heartbeat_request request = thread_request(b);
        b->arena.limit_bytes = b->arena.used_bytes + room;
        enum error error = thread_ask(b, &request);
        thread_done(b);
        if (error == ERROR_NONE)
            break;
        threads_settle(both, 1);
        assert_int_equal(both[0].assigned.active[0] & both[0].assigned.active[1], 3);
    }
    thread_done(&both[0]);
}

TEST_WITH(every_allocation_may_fail, NULL, NULL)
{
    long allocation = 0;
    while (live_without(allocation))
        allocation++;
    assert_true(allocation > 100);
}
