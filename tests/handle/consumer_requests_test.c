/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of consumer groups at the handlers: the feature, access rules, short memory. */
#include "group/group.h"
#include "handle/memory_sweep.h"
#include "handle/security/access.h"
#include "tests/test.h"
#include "wire/api_consumer_group_describe.h"
#include "wire/api_consumer_group_heartbeat.h"

static bool coordinates(void *context)
{
    struct broker_fixture *f = context;
    return group_coordinator_check(f->broker.groups, slice_of("g")) == ERROR_NONE;
}

static void coordinator(struct broker_fixture *f)
{
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_topic(f, "orders", 2);
    assert_true(simulated_executor_run_until(f->executor, coordinates, f, 10000));
}

static struct slice *list_of(struct arena *arena, const char *text)
{
    struct slice *list = arena_allocate(arena, sizeof *list);
    *list = slice_of(text);
    return list;
}

static void fill_join(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct consumer_group_heartbeat_request *join = body;
    (void)f;
    join->group_id = slice_of("g");
    join->member_id = slice_of("member");
    join->rebalance_timeout_ms = 10000;
    join->subscribed_topic_names = list_of(arena, "orders");
    join->subscribed_topic_names_count = 1;
    join->topic_partitions = WIRE_EMPTY;
}

static void fill_describe(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct consumer_group_describe_request *describe = body;
    (void)f;
    describe->group_ids = list_of(arena, "g");
    describe->group_ids_count = 1;
}

static int16_t join_error(const void *answer)
{
    return ((const struct consumer_group_heartbeat_response *)answer)->error_code;
}

static int16_t describe_error(const void *answer)
{
    const struct consumer_group_describe_response_described_group *group =
        ((const struct consumer_group_describe_response *)answer)->groups;
    assert_slice(group->group_id, "g");
    assert_int_equal(group->members_count, group->error_code == 0);
    if (group->error_code == 0) {
        assert_slice(group->group_state, "Stable");
        assert_slice(group->members->assignment.topic_partitions->topic_name, "orders");
        assert_int_equal(group->members->assignment.topic_partitions->partitions_count, 2);
    }
    return group->error_code;
}

static int16_t ask(struct broker_fixture *f, enum api_key key, const char *principal)
{
    struct exchange exchange;
    bool joins = key == API_CONSUMER_GROUP_HEARTBEAT;
    void *body = exchange_begin(f, &exchange, (int16_t)key, 1);
    (joins ? fill_join : fill_describe)(f, &exchange.arena, body);
    exchange.request.requester.principal = slice_of(principal);
    exchange.request.requester.listener_name = "OUTSIDE";
    exchange.request.requester.peer_node_id = PEER_CLIENT;
    int16_t code = (joins ? join_error : describe_error)(exchange_run(f, &exchange));
    exchange_done(&exchange);
    return code;
}

static void assert_both(struct broker_fixture *f, enum error error)
{
    assert_kafka_error(ask(f, API_CONSUMER_GROUP_HEARTBEAT, "User:ann"), error);
    assert_kafka_error(ask(f, API_CONSUMER_GROUP_DESCRIBE, "User:ann"), error);
}

static void with_group(struct broker_fixture *f)
{
    coordinator(f);
    assert_kafka_error(ask(f, API_CONSUMER_GROUP_HEARTBEAT, "User:root"), ERROR_NONE);
}

TEST_WITH(a_member_needs_the_feature_the_group_and_its_topics, broker_fixture_setup,
          broker_fixture_teardown)
{
    struct broker_fixture *f = *state;
    fixture_set(f, "group.coordinator.rebalance.protocols", "classic");
    assert_both(f, ERROR_UNSUPPORTED_VERSION);
    fixture_set(f, "group.coordinator.rebalance.protocols", "classic,consumer");
    with_group(f);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "super.users", "User:root");
    assert_both(f, ERROR_GROUP_AUTHORIZATION_FAILED);
    fixture_allow_ann(f, ACL_GROUP, "g", ACL_READ);
    assert_both(f, ERROR_TOPIC_AUTHORIZATION_FAILED);
    fixture_allow_ann(f, ACL_TOPIC, "orders", ACL_DESCRIBE);
    assert_both(f, ERROR_NONE);
}

TEST(both_requests_survive_short_memory)
{
    sweep_handler(&(struct swept){.key = API_CONSUMER_GROUP_HEARTBEAT,
                                  .version = 1,
                                  .prepare = coordinator,
                                  .fill = fill_join,
                                  .error = join_error});
    sweep_handler(&(struct swept){.key = API_CONSUMER_GROUP_DESCRIBE,
                                  .version = 1,
                                  .prepare = with_group,
                                  .fill = fill_describe,
                                  .error = describe_error});
}
