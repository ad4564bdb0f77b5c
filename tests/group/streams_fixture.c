/* SPDX-License-Identifier: Apache-2.0 */
/* Members of a streams group that remember their answers. */
#include "group/streams_fixture.h"

#include "base/memory.h"
#include "group/topology_text.h"

#include <stdio.h>

enum { ARENA_BYTES = 1 << 20, SETTLE_ROUNDS = 5, TASKS_MAX = 32 };

static bool create(struct streams_creator *creator, const struct streams_new_topic *topics,
                   uint32_t count, struct slice *detail)
{
    struct stream_thread *thread = container_of(creator, struct stream_thread, creator);
    assert_true(count > 0 && detail->size > 0);
    for (uint32_t i = 0; i < count; i++) {
        size_t used = strlen(thread->created);
        (void)snprintf(thread->created + used, sizeof thread->created - used, "%s%.*s:%u",
                       i == 0 ? "" : " ", SLICE_PRINT(topics[i].info->name),
                       topics[i].partition_count);
    }
    return !thread->may_not_create;
}

void thread_init(struct stream_thread *thread, struct node *node, const char *id,
                 const char *process_id, const char *topology)
{
    *thread = (struct stream_thread){
        .node = node, .creator.create = create, .topology = topology, .required_tags = ""};
    arena_init(&thread->arena, ARENA_BYTES);
    streams_group_heartbeat_request_init(&thread->request);
    thread->request.group_id = group_name();
    thread->request.member_id = slice_of(id);
    thread->request.process_id = slice_of(process_id);
    thread->request.rebalance_timeout_ms = REBALANCE_MS;
}

void thread_done(struct stream_thread *thread)
{
    arena_done(&thread->arena);
}

static struct streams_group_heartbeat_request_task_ids *
list_bits(struct arena *arena, const uint32_t *bits, uint32_t *ret_count)
{
    struct streams_group_heartbeat_request_task_ids *list =
        arena_allocate_array(arena, THREAD_SUBTOPOLOGIES, sizeof *list);
    *ret_count = 0;
    for (int i = 0; i < THREAD_SUBTOPOLOGIES; i++) {
        if (bits[i] == 0)
            continue;
        struct streams_group_heartbeat_request_task_ids *ids = &list[(*ret_count)++];
        ids->subtopology_id = arena_format(arena, "%d", i);
        ids->partitions = arena_allocate_array(arena, TASKS_MAX, sizeof *ids->partitions);
        for (int32_t task = 0; task < TASKS_MAX; task++)
            if (bits[i] >> task & 1)
                ids->partitions[ids->partitions_count++] = task;
    }
    return list;
}

static void read_bits(const struct streams_group_heartbeat_response_task_ids *list, uint32_t count,
                      uint32_t *bits)
{
    memset(bits, 0, THREAD_SUBTOPOLOGIES * sizeof *bits);
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t p = 0; p < list[i].partitions_count; p++)
            bits[list[i].subtopology_id.data[0] - '0'] |= 1U << list[i].partitions[p];
}

struct streams_group_heartbeat_request thread_request(struct stream_thread *thread)
{
    long countdown = memory_fault_pause();
    struct arena *arena = &thread->arena;
    struct streams_group_heartbeat_request request = thread->request;
    arena_done(arena);
    request.member_epoch = thread->epoch;
    request.endpoint_information_epoch = thread->endpoints_epoch;
    if (thread->epoch == 0) {
        thread->owned = (struct task_bits){0};
        request.topology = topology_from_text(arena, thread->topology);
        request.topology->epoch = thread->topology_epoch;
    }
    request.active_tasks = list_bits(arena, thread->owned.active, &request.active_tasks_count);
    request.standby_tasks = list_bits(arena, thread->owned.standby, &request.standby_tasks_count);
    request.warmup_tasks = WIRE_EMPTY;
    memory_fault_resume(countdown);
    return request;
}

static bool may_describe(struct group_call *call, struct slice topic)
{
    return !slice_equals_text(topic, container_of(call, struct stream_thread, call)->denied);
}

static void answered(struct group_call *call)
{
    container_of(call, struct stream_thread, call)->answers++;
}

static struct group_call *begin(struct stream_thread *thread)
{
    thread->answers = 0;
    thread->call = (struct group_call){.arena = &thread->arena,
                                       .client_id = slice_of("client"),
                                       .client_host = slice_of("/127.0.0.1"),
                                       .may_describe = may_describe,
                                       .done = answered};
    return &thread->call;
}

static enum error await(struct stream_thread *thread)
{
    assert_int_equal(thread->answers, 0);
    simulated_executor_run_until_idle(thread->node->disk.time);
    if (thread->answers == 0)
        node_run(thread->node, COMMIT_TIMEOUT_MS + 1);
    assert_int_equal(thread->answers, 1);
    return thread->call.error;
}

enum error thread_ask(struct stream_thread *thread,
                      const struct streams_group_heartbeat_request *request)
{
    const struct streams_group_heartbeat_response *response = &thread->response;
    thread->created[0] = '\0';
    streams_heartbeat_start(thread->node->coordinator, begin(thread), request,
                            thread->required_tags, &thread->creator, &thread->response);
    if (await(thread) != ERROR_NONE)
        return thread->call.error;
    thread->epoch = response->member_epoch;
    thread->endpoints_epoch = response->endpoint_information_epoch;
    assert_int_equal(response->active_tasks == NULL, response->standby_tasks == NULL);
    assert_int_equal(response->active_tasks == NULL, response->warmup_tasks == NULL);
    if (response->active_tasks != NULL) {
        read_bits(response->active_tasks, response->active_tasks_count, thread->assigned.active);
        read_bits(response->standby_tasks, response->standby_tasks_count, thread->assigned.standby);
    }
    return ERROR_NONE;
}

enum error thread_send(struct stream_thread *thread)
{
    struct streams_group_heartbeat_request request = thread_request(thread);
    return thread_ask(thread, &request);
}

void thread_follow(struct stream_thread *thread)
{
    thread->owned = thread->assigned;
    assert_error(thread_send(thread), ERROR_NONE);
}

void threads_settle(struct stream_thread *threads, int count)
{
    for (int round = 0; round < SETTLE_ROUNDS; round++)
        for (int i = 0; i < count; i++)
            thread_follow(&threads[i]);
    assert_state(threads->node, "Stable");
}

enum error thread_describe(struct stream_thread *thread)
{
    streams_group_describe_response_described_group_init(&thread->described);
    streams_describe_start(thread->node->coordinator, begin(thread), group_name(),
                           &thread->described);
    return await(thread);
}

void assert_statuses(const struct stream_thread *thread, const char *codes)
{
    char found[16] = "";
    assert_non_null(thread->response.status);
    for (size_t i = 0; i < thread->response.status_count; i++) {
        found[2 * i] = (char)('0' + thread->response.status[i].status_code);
        found[2 * i + 1] = i + 1 < thread->response.status_count ? ' ' : '\0';
        assert_true(thread->response.status[i].status_detail.size > 0);
    }
    assert_string_equal(found, codes);
}

void assert_state(struct node *node, const char *state)
{
    struct group_view view;
    assert_error(group_describe(node->coordinator, group_name(), &view), ERROR_NONE);
    assert_string_equal(view.state, state);
}
