/* SPDX-License-Identifier: Apache-2.0 */
/* Groups of the newer types are described in the form of a classic group. */
#include "client/group_types.h"

#include "client/groups.h"
#include "client/peer_fixture.h"
#include "group/group.h"
#include "page/commit_fixture.h"
#include "tests/test.h"
#include "wire/api_consumer_group_heartbeat.h"
#include "wire/api_streams_group_describe.h"
#include "wire/consumer_protocol.h"
#include "wire/reader.h"

static struct consumer_protocol_assignment assignment_of(struct arena *arena,
                                                         const group_description *group)
{
    struct consumer_protocol_assignment assignment;
    struct reader reader;
    assert_int_equal(group->members_count, 1);
    reader_init(&reader, group->members[0].member_assignment);
    int16_t version = read_int16(&reader);
    assert_int_equal(consumer_protocol_assignment_decode(&reader, version, arena, &assignment),
                     ERROR_NONE);
    return assignment;
}

static void join(struct broker_fixture *f, const char *group, struct slice topic)
{
    struct exchange exchange;
    struct consumer_group_heartbeat_request *body =
        exchange_begin(f, &exchange, API_CONSUMER_GROUP_HEARTBEAT, 1);
    body->group_id = slice_of(group);
    body->member_id = slice_of("ann");
    body->rebalance_timeout_ms = 60000;
    body->subscribed_topic_names = &topic;
    body->subscribed_topic_names_count = 1;
    body->topic_partitions = WIRE_EMPTY;
    const struct consumer_group_heartbeat_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    exchange_done(&exchange);
}

static enum error describe(struct broker_fixture *f, struct client_request *request,
                           const char *group)
{
    int done = 0;
    assert_true(client_group_describe_fill(request, slice_of(group)));
    request->done = count_done;
    request->context = &done;
    client_request_start(request, 1000);
    simulated_executor_run_for(f->executor, 1);
    request->context = NULL;
    assert_int_equal(done, 1);
    return request->error;
}

/* No back-off lies between the requests for the types. */
TEST_WITH(one_request_finds_a_group_of_any_type, broker_fixture_setup, broker_fixture_teardown)
{
    struct broker_fixture *f = *state;
    struct client_request request;
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    (void)fixture_topic(f, "orders", 2);
    commit_offset(f, slice_of("old"), "orders", 1, 5);
    join(f, "new", slice_of("orders"));
    client_request_init(&request, &f->broker, SLICE_NULL, API_DESCRIBE_GROUPS,
                        DESCRIBE_GROUPS_VERSION);
    assert_int_equal(describe(f, &request, "new"), ERROR_NONE);
    assert_int_equal(client_group_type(&request), GROUP_CONSUMER);
    const group_description *group = client_group_description(&request);
    assert_slice(group->group_state, "Stable");
    assert_slice(group->protocol_data, "uniform");
    assert_slice(group->members[0].member_id, "ann");
    struct consumer_protocol_assignment assignment = assignment_of(&request.arena, group);
    assert_slice(assignment.assigned_partitions[0].topic, "orders");
    assert_int_equal(assignment.assigned_partitions[0].partitions_count, 2);
    assert_int_equal(describe(f, &request, "old"), ERROR_NONE);
    assert_int_equal(client_group_type(&request), GROUP_CLASSIC);
    assert_int_equal(describe(f, &request, "missing"), ERROR_GROUP_ID_NOT_FOUND);
    client_request_done(&request);
}

TEST(a_streams_member_has_the_inputs_of_its_active_tasks)
{
    struct slice source = slice_of("orders");
    struct streams_group_describe_response_topic_info repartition = {.name = slice_of("by-user")};
    struct streams_group_describe_response_subtopology parts[] = {
        {.subtopology_id = slice_of("0"), .source_topics = &source, .source_topics_count = 1},
        {.subtopology_id = slice_of("1"),
         .source_topics = &source,
         .source_topics_count = 1,
         .repartition_source_topics = &repartition,
         .repartition_source_topics_count = 1}};
    struct streams_group_describe_response_topology topology = {.subtopologies = parts,
                                                                .subtopologies_count = 2};
    struct streams_group_describe_response_task_ids tasks[] = {
        {slice_of("1"), (int32_t[]){4}, 1},
        {slice_of("unknown"), (int32_t[]){5}, 1},
        {slice_of("0"), (int32_t[]){6}, 1}};
    struct streams_group_describe_response_member member = {
        .assignment = {.active_tasks = tasks,
                       .active_tasks_count = 2,
                       .standby_tasks = &tasks[2],
                       .standby_tasks_count = 1}};
    struct streams_group_describe_response_described_group told = {
        .topology = &topology, .members = &member, .members_count = 1};
    struct streams_group_describe_response response = {.groups = &told, .groups_count = 1};
    struct client_request request = {.api = api_find(API_STREAMS_GROUP_DESCRIBE),
                                     .response = &response};
    group_description group;
    enum error error = ERROR_OUT_OF_MEMORY;
    for (size_t limit = 1; error == ERROR_OUT_OF_MEMORY; limit += 8) {
        arena_done(&request.arena);
        arena_init(&request.arena, limit);
        error = client_described_at(&request, 0, &group);
    }
    assert_int_equal(error, ERROR_NONE);
    struct arena arena;
    arena_init(&arena, 4096);
    struct consumer_protocol_assignment assignment = assignment_of(&arena, &group);
    assert_int_equal(assignment.assigned_partitions_count, 2);
    assert_slice(assignment.assigned_partitions[1].topic, "by-user");
    assert_int_equal(assignment.assigned_partitions[1].partitions[0], 4);
    assert_int_equal(client_described_at(&request, 1, &group), ERROR_NETWORK);
    arena_done(&arena);
    arena_done(&request.arena);
}
