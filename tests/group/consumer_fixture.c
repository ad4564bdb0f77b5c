/* SPDX-License-Identifier: Apache-2.0 */
/* Members of a consumer group that remember their answers. */
#include "group/consumer_fixture.h"

#include "base/memory.h"
#include "group/epochs/runs.h"

enum { ARENA_BYTES = 1 << 20, SETTLE_ROUNDS = 4 };

void consumer_subscribe(struct consumer *consumer, const char *topics)
{
    uint32_t count = 0;
    for (const char *at = topics; *at != '\0';) {
        size_t size = strcspn(at, " ");
        consumer->topics[count++] = slice_from(at, size);
        at += size + (at[size] == ' ');
    }
    consumer->request.subscribed_topic_names = consumer->topics;
    consumer->request.subscribed_topic_names_count = count;
}

void consumer_init(struct consumer *consumer, struct node *node, const char *id, const char *topics)
{
    *consumer = (struct consumer){.node = node};
    arena_init(&consumer->arena, ARENA_BYTES);
    consumer_group_heartbeat_request_init(&consumer->request);
    consumer->request.group_id = group_name();
    consumer->request.member_id = slice_of(id);
    consumer->request.rebalance_timeout_ms = REBALANCE_MS;
    consumer_subscribe(consumer, topics);
}

void consumer_done(struct consumer *consumer)
{
    arena_done(&consumer->arena);
    units_free(&consumer->assigned);
    units_free(&consumer->owned);
}

static bool may_describe(struct group_call *call, struct slice topic)
{
    return !slice_equals_text(topic, container_of(call, struct consumer, call)->denied);
}

static void answered(struct group_call *call)
{
    struct consumer *consumer = container_of(call, struct consumer, call);
    consumer->answers++;
    if (call->error != ERROR_NONE)
        return;
    consumer->epoch = consumer->response.member_epoch;
    if (consumer->response.assignment == NULL)
        return;
    long countdown = memory_fault_pause();
    units_free(&consumer->assigned);
    assert_true(
        UNITS_FROM_RUNS(consumer->response.assignment->topic_partitions, &consumer->assigned));
    memory_fault_resume(countdown);
}

void consumer_start(struct consumer *consumer)
{
    long countdown = memory_fault_pause();
    arena_done(&consumer->arena);
    struct consumer_group_heartbeat_request request = consumer->request;
    assert_true(UNITS_TO_RUNS(&consumer->owned, &consumer->arena, request.topic_partitions));
    memory_fault_resume(countdown);
    if (consumer->is_brief) {
        consumer_group_heartbeat_request_init(&request);
        request.group_id = consumer->request.group_id;
        request.member_id = consumer->request.member_id;
    }
    request.member_epoch = consumer->epoch;
    consumer_group_heartbeat_response_init(&consumer->response);
    consumer->call = (struct group_call){.arena = &consumer->arena,
                                         .client_id = slice_of("client"),
                                         .client_host = slice_of("/127.0.0.1"),
                                         .version = 1,
                                         .may_describe = may_describe,
                                         .done = answered};
    consumer_heartbeat_start(consumer->node->coordinator, &consumer->call, &request,
                             &consumer->response);
}

enum error consumer_send(struct consumer *consumer)
{
    int before = consumer->answers;
    consumer_start(consumer);
    assert_int_equal(consumer->answers, before);
    simulated_executor_run_until_idle(consumer->node->disk.time);
    if (consumer->answers == before)
        node_run(consumer->node, COMMIT_TIMEOUT_MS + 1);
    assert_int_equal(consumer->answers, before + 1);
    return consumer->call.error;
}

void consumer_follow(struct consumer *consumer)
{
    units_free(&consumer->owned);
    assert_true(units_copy(&consumer->assigned, &consumer->owned));
    assert_error(consumer_send(consumer), ERROR_NONE);
}

enum error consumer_leave(struct consumer *consumer, int32_t epoch)
{
    consumer->epoch = epoch;
    return consumer_send(consumer);
}

void consumers_settle(struct consumer *consumers, int count)
{
    for (int round = 0; round < SETTLE_ROUNDS; round++) {
        for (int i = 0; i < count; i++)
            consumer_follow(&consumers[i]);
    }
    struct group_view view;
    assert_error(group_describe(consumers->node->coordinator, group_name(), &view), ERROR_NONE);
    assert_string_equal(view.state, "Stable");
}

static void commit_answered(struct group_commit *commit)
{
    commit->group_id = SLICE_NULL;
}

enum error consumer_commit(const struct consumer *consumer, int32_t epoch, const char *topic,
                           int32_t partition, bool is_transactional)
{
    struct group_offset offset = {
        .topic = slice_of(topic), .partition = partition, .offset = 7, .metadata = SLICE_EMPTY};
    struct group_commit commit = {.group_id = group_name(),
                                  .member_id = consumer->request.member_id,
                                  .generation_id = epoch,
                                  .knows_epochs = !is_transactional,
                                  .is_transactional = is_transactional,
                                  .producer_id = 5,
                                  .offsets = &offset,
                                  .offset_count = 1,
                                  .done = commit_answered};
    group_commit_start(consumer->node->coordinator, &commit);
    simulated_executor_run_until_idle(consumer->node->disk.time);
    assert_true(slice_is_null(commit.group_id));
    return offset.error;
}
