/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of streams groups at the handlers: internal topics are created as the member's user,
 * under access rules, quotas and the audit. */
#include "group/group.h"
#include "group/topology_text.h"
#include "handle/memory_sweep.h"
#include "handle/operations.h"
#include "handle/security/access.h"
#include "handle/security/audit.h"
#include "tests/test.h"
#include "wire/api_alter_client_quotas.h"
#include "wire/api_streams_group_describe.h"

#include <stdio.h>

enum { INTERVAL_MS = 5000, MISSING_INTERNAL_TOPICS = 3 };

static const char counting[] = "0 <lines >words; 1 ~words:20 $counts";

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
    fixture_set(f, "group.streams.initial.rebalance.delay.ms", "0");
    fixture_set(f, "group.streams.assignment.interval.ms", "0");
    fixture_topic(f, "lines", 2);
    assert_true(simulated_executor_run_until(f->executor, coordinates, f, 10000));
}

static void fill_join(struct arena *arena, struct streams_group_heartbeat_request *body,
                      const char *topology)
{
    static struct streams_group_heartbeat_request_endpoint endpoint = {{(const uint8_t *)"h", 1},
                                                                       1};
    body->group_id = slice_of("g");
    body->member_id = body->process_id = slice_of("member");
    body->rebalance_timeout_ms = 10000;
    body->active_tasks = body->standby_tasks = body->warmup_tasks = WIRE_EMPTY;
    body->user_endpoint = &endpoint;
    body->topology = topology_from_text(arena, topology);
}

static bool is_answered(void *context)
{
    return ((const struct exchange *)context)->done > 0;
}

static void *ask_as_ann(struct broker_fixture *f, struct exchange *exchange)
{
    exchange->request.requester.principal = slice_of("User:ann");
    exchange->request.requester.client_id = slice_of("client");
    exchange->request.requester.client_host = slice_of("/10.0.0.7");
    exchange->request.requester.listener_name = "OUTSIDE";
    exchange->request.requester.peer_node_id = PEER_CLIENT;
    exchange->request.started_ns = 1;
    exchange_start(f, exchange);
    assert_true(simulated_executor_run_until(f->executor, is_answered, exchange, INTERVAL_MS / 2));
    return exchange_answer(exchange);
}

static char detail[1000]; /* The last join's status. Empty: it had none. */

/* `change` may alter the changelog of subtopology 1. */
static int16_t join_with(struct broker_fixture *f,
                         void (*change)(struct streams_group_heartbeat_request_topic_info *info))
{
    struct exchange exchange;
    struct streams_group_heartbeat_request *body =
        exchange_begin(f, &exchange, API_STREAMS_GROUP_HEARTBEAT, 0);
    fill_join(&exchange.arena, body, counting);
    if (change != NULL)
        change(body->topology->subtopologies[1].state_changelog_topics);
    const struct streams_group_heartbeat_response *answer = ask_as_ann(f, &exchange);
    int16_t code = answer->error_code;
    assert_int_equal(answer->throttle_time_ms, 0);
    detail[0] = '\0';
    if (answer->status_count > 0) {
        assert_int_equal(answer->status->status_code, MISSING_INTERNAL_TOPICS);
        (void)snprintf(detail, sizeof detail, "%.*s", SLICE_PRINT(answer->status->status_detail));
    }
    exchange_done(&exchange);
    return code;
}

static int16_t join(struct broker_fixture *f)
{
    return join_with(f, NULL);
}

static void assert_detail(const char *words)
{
    if (strstr(detail, words) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", detail, words);
}

static const struct catalog_topic *topic(struct broker_fixture *f, const char *name)
{
    return catalog_topic_find(f->broker.catalog, slice_of(name));
}

static void fill_describe(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct streams_group_describe_request *describe = body;
    (void)f;
    describe->group_ids = arena_allocate(arena, sizeof *describe->group_ids);
    describe->group_ids[0] = slice_of("g");
    describe->group_ids_count = 1;
    describe->include_authorized_operations = true;
}

static int16_t describe(struct broker_fixture *f, int32_t operations)
{
    struct exchange exchange;
    fill_describe(f, &exchange.arena, exchange_begin(f, &exchange, API_STREAMS_GROUP_DESCRIBE, 0));
    const struct streams_group_describe_response *answer = ask_as_ann(f, &exchange);
    int16_t code = answer->groups->error_code;
    assert_slice(answer->groups->group_id, "g");
    assert_int_equal(answer->groups->authorized_operations, operations);
    assert_int_equal(answer->groups->topology != NULL, code == 0);
    exchange_done(&exchange);
    return code;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(nothing_is_served_without_the_feature)
{
    fixture_set(*state, "group.coordinator.rebalance.protocols", "classic,consumer");
    assert_kafka_error(join(*state), ERROR_UNSUPPORTED_VERSION);
    assert_kafka_error(describe(*state, OPERATIONS_NOT_ASKED), ERROR_UNSUPPORTED_VERSION);
}

TEST(internal_topics_get_their_counts_and_settings)
{
    struct broker_fixture *f = *state;
    coordinator(f);
    fixture_add_node(f, 2);
    fixture_set(f, "default.replication.factor", "2");
    assert_kafka_error(describe(f, OPERATIONS_NOT_ASKED), ERROR_GROUP_ID_NOT_FOUND);
    assert_int_equal(join(f), 0);
    assert_string_equal(detail, "Internal topics are missing: counts, words.");
    assert_int_equal(topic(f, "counts")->partition_count, 20);
    assert_int_equal(fixture_partition(f, "counts", 0).replica_count, 2);
    assert_string_equal(config_set_get(topic(f, "counts")->config, "cleanup.policy"), "compact");
    assert_int_equal(join(f), 0);
    assert_string_equal(detail, "");
    assert_int_equal(describe(f, GROUP_OPERATIONS), 0);
}

static void want_replicas(struct streams_group_heartbeat_request_topic_info *info)
{
    info->replication_factor = 2;
}

static void want_nonsense(struct streams_group_heartbeat_request_topic_info *info)
{
    info->topic_configs->value = slice_of("nonsense");
}

TEST(the_status_says_why_a_topic_is_missing)
{
    struct broker_fixture *f = *state;
    coordinator(f);
    assert_int_equal(join_with(f, want_replicas), 0);
    assert_detail("Topic counts cannot be created: Unable to replicate");
    fixture_add_node(f, 2);
    f->proposer_error = ERROR_REQUEST_TIMED_OUT;
    assert_int_equal(join_with(f, want_replicas), 0);
    assert_detail(error_text(ERROR_REQUEST_TIMED_OUT));
    f->proposer_error = ERROR_NONE;
    simulated_executor_run_for(f->executor, INTERVAL_MS);
    assert_int_equal(join_with(f, want_replicas), 0);
    assert_int_equal(fixture_partition(f, "counts", 0).replica_count, 2);
    assert_int_equal(fixture_partition(f, "words", 0).replica_count, 1);
}

TEST(a_bad_setting_creates_nothing)
{
    struct broker_fixture *f = *state;
    coordinator(f);
    assert_int_equal(join_with(f, want_nonsense), 0);
    assert_detail("cleanup.policy");
    assert_null(topic(f, "counts"));
}

TEST(a_slow_quorum_holds_no_heartbeat)
{
    struct broker_fixture *f = *state;
    coordinator(f);
    uint32_t before = f->proposal_count;
    f->proposals_wait = true;
    assert_int_equal(join(f), 0);
    assert_int_equal(join(f), 0);
    assert_int_equal(f->proposal_count, before + 2);
    fixture_propose_waiting(f);
    assert_int_equal(join(f), 0);
    assert_string_equal(detail, "");
}

TEST(topics_wait_for_the_quota)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    coordinator(f);
    struct alter_client_quotas_request_entity_data ann = {slice_of("user"), slice_of("ann")};
    struct alter_client_quotas_request_op_data rate = {slice_of("controller_mutation_rate"), 1, 0};
    struct alter_client_quotas_request_entry_data entry = {&ann, 1, &rate, 1};
    struct alter_client_quotas_request *body =
        exchange_begin(f, &exchange, API_ALTER_CLIENT_QUOTAS, 1);
    body->entries = &entry;
    body->entries_count = 1;
    const struct alter_client_quotas_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->entries->error_code, 0);
    exchange_done(&exchange);
    assert_int_equal(join(f), 0);
    assert_detail(error_text(ERROR_THROTTLING_QUOTA_EXCEEDED));
    assert_non_null(topic(f, "counts"));
    assert_null(topic(f, "words"));
    simulated_executor_run_for(f->executor, 10000);
    assert_int_equal(join(f), 0);
    assert_non_null(topic(f, "words"));
}

static char audited[200]; /* The last event. */

static void add_event(struct audit *audit, const struct audit_event *event)
{
    (void)audit;
    (void)snprintf(audited, sizeof audited, "%.*s %s %.*s %s", SLICE_PRINT(event->principal),
                   event->operation, SLICE_PRINT(event->resource),
                   event->outcome == ERROR_NONE ? "done" : "refused");
}

TEST(the_user_needs_rights_and_is_audited)
{
    static struct audit audit = {add_event};
    struct broker_fixture *f = *state;
    coordinator(f);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "super.users", "User:root");
    f->broker.audit = &audit;
    assert_kafka_error(join(f), ERROR_GROUP_AUTHORIZATION_FAILED);
    assert_kafka_error(describe(f, OPERATIONS_NOT_ASKED), ERROR_GROUP_AUTHORIZATION_FAILED);
    fixture_allow_ann(f, ACL_GROUP, "g", ACL_READ);
    fixture_allow_ann(f, ACL_TOPIC, "lines", ACL_READ);
    fixture_allow_ann(f, ACL_TOPIC, "counts", ACL_ALL);
    assert_kafka_error(join(f), ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_string_equal(audited, "User:ann StreamsGroupHeartbeat words refused");
    fixture_allow_ann(f, ACL_TOPIC, "words", ACL_DESCRIBE);
    assert_int_equal(join(f), 0);
    assert_detail("Topic words cannot be created: the user has no CREATE right");
    assert_string_equal(audited, "User:ann StreamsGroupHeartbeat words refused");
    assert_null(topic(f, "counts"));
    fixture_allow_ann(f, ACL_TOPIC, "words", ACL_CREATE);
    assert_int_equal(join(f), 0);
    assert_string_equal(audited, "User:ann StreamsGroupHeartbeat words done");
    assert_int_equal(describe(f, OPERATION_READ | OPERATION_DESCRIBE), 0);
    f->broker.audit = NULL;
}

/* ---- memory ---- */

static void fill_heartbeat(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    fill_join(arena, body, "0 <lines $counts");
}

/* A status that gives the reason says an error too. */
static int16_t heartbeat_error(const void *answer)
{
    const struct streams_group_heartbeat_response *response = answer;
    if (response->error_code != 0 || response->status_count == 0)
        return response->error_code;
    struct slice text = response->status->status_detail;
    return memmem(text.data, text.size, "cannot be created", 17) != NULL;
}

static void with_topics(struct broker_fixture *f)
{
    coordinator(f);
    fixture_topic(f, "counts", 2);
}

TEST_WITH(heartbeats_survive, NULL, NULL)
{
    struct swept swept = {.key = API_STREAMS_GROUP_HEARTBEAT,
                          .prepare = coordinator,
                          .fill = fill_heartbeat,
                          .error = heartbeat_error};
    sweep_handler(&swept);
    swept.prepare = with_topics;
    sweep_handler(&swept);
}

static void with_group(struct broker_fixture *f)
{
    struct exchange exchange;
    with_topics(f);
    fill_heartbeat(f, &exchange.arena,
                   exchange_begin(f, &exchange, API_STREAMS_GROUP_HEARTBEAT, 0));
    assert_int_equal(heartbeat_error(ask_as_ann(f, &exchange)), 0);
    exchange_done(&exchange);
}

static int16_t describe_error(const void *answer)
{
    return ((const struct streams_group_describe_response *)answer)->groups->error_code;
}

TEST_WITH(describing_survives, NULL, NULL)
{
    sweep_handler(&(struct swept){.key = API_STREAMS_GROUP_DESCRIBE,
                                  .prepare = with_group,
                                  .fill = fill_describe,
                                  .error = describe_error});
}
