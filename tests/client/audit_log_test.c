/* SPDX-License-Identifier: Apache-2.0 */
/* The audit: what is in its topic after refusals and changes, and who cannot touch it. */
#include "client/audit_log.h"

#include "handle/fetch_fixture.h"
#include "handle/security/audit_request.h"
#include "tests/test.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_records.h"
#include "wire/api_delete_topics.h"
#include "wire/api_heartbeat.h"

static int audited_setup(void **state)
{
    int result = broker_fixture_setup(state);
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    fixture_set(f, "topicfs.audit", "true");
    f->broker.audit = audit_log_new(&f->broker);
    return result;
}

static void audit_end(struct broker_fixture *f)
{
    audit_log_stop(f->broker.audit);
    simulated_executor_run_until_idle(f->executor);
    audit_log_free(f->broker.audit);
    f->broker.audit = NULL;
}

static int audited_teardown(void **state)
{
    audit_end(*state);
    return broker_fixture_teardown(state);
}

FIXTURE(audited_setup, audited_teardown);

static void *ask(struct broker_fixture *f, struct exchange *exchange, const char *user)
{
    exchange->request.requester.principal = slice_of(user);
    exchange->request.requester.client_host = slice_of("/10.0.0.7");
    exchange->request.requester.listener_name = "OUTSIDE";
    return exchange_run(f, exchange);
}

static int16_t create(struct broker_fixture *f, const char *name)
{
    struct exchange exchange;
    struct create_topics_request *body = exchange_begin(f, &exchange, API_CREATE_TOPICS, 7);
    body->topics = arena_allocate(&exchange.arena, sizeof *body->topics);
    create_topics_request_creatable_topic_init(&body->topics[0]);
    body->topics[0].name = slice_of(name);
    body->topics[0].num_partitions = 2;
    body->topics[0].replication_factor = 1;
    body->topics_count = 1;
    body->timeout_ms = 1000;
    const struct create_topics_response *answer = ask(f, &exchange, "User:ann");
    int16_t code = answer->topics[0].error_code;
    exchange_done(&exchange);
    return code;
}

/* Whether a record has that text. */
static bool records_tell(struct broker_fixture *f, const char *text)
{
    struct fetching fetching;
    simulated_executor_run_for(f->executor, 5000);
    if (catalog_topic_find(f->broker.catalog, slice_of(AUDIT_TOPIC)) == NULL)
        return false;
    fetching_begin(f, &fetching, 12);
    (void)fetching_add(&fetching, AUDIT_TOPIC, 0, 0);
    (void)fetching_run(&fetching);
    struct slice bytes = fetching.exchange.answer_bytes;
    bool found = memmem(bytes.data, bytes.size, text, strlen(text)) != NULL;
    fetching_done(&fetching);
    return found;
}

TEST(a_change_is_a_record_that_says_who_made_it)
{
    struct broker_fixture *f = *state;
    assert_int_equal(create(f, "orders"), 0);
    assert_true(records_tell(
        f, "\"node\":1,\"principal\":\"User:ann\",\"host\":\"10.0.0.7\",\"operation\":"
           "\"CreateTopics\",\"resource_type\":\"TOPIC\",\"resource\":\"orders\",\"change\":"
           "\"partitions=2\",\"outcome\":\"DONE\",\"count\":1}"));
    const struct catalog_topic *topic =
        catalog_topic_find(f->broker.catalog, slice_of(AUDIT_TOPIC));
    assert_true(topic->internal);
    assert_string_equal(config_set_get(topic->config, "retention.ms"), "7776000000");
}

TEST(deleted_records_are_told)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    assert_int_equal(create(f, "orders"), 0);
    fixture_append(f, "orders", 0, 10, -1);
    struct delete_records_request *records = exchange_begin(f, &exchange, API_DELETE_RECORDS, 2);
    struct delete_records_request_delete_records_partition asked[] = {{0, 4}, {1, 4}};
    struct delete_records_request_delete_records_topic topic = {slice_of("orders"), asked, 2};
    records->topics = &topic;
    records->topics_count = 1;
    (void)ask(f, &exchange, "User:ann");
    exchange_done(&exchange);
    assert_true(records_tell(f, "\"operation\":\"DeleteRecords\",\"resource_type\":\"TOPIC\","
                                "\"resource\":\"orders\",\"change\":\"partitions=1\","
                                "\"outcome\":\"DONE\",\"count\":1}"));
}

static void refuse(struct broker_fixture *f, const char *group)
{
    struct exchange exchange;
    struct heartbeat_request *body = exchange_begin(f, &exchange, API_HEARTBEAT, 4);
    body->group_id = slice_of(group);
    body->member_id = slice_of("m");
    const struct heartbeat_response *answer = ask(f, &exchange, "User:eve");
    assert_kafka_error(answer->error_code, ERROR_GROUP_AUTHORIZATION_FAILED);
    exchange_done(&exchange);
}

TEST(equal_refusals_are_one_record_with_their_count)
{
    struct broker_fixture *f = *state;
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    for (int i = 0; i < 100; i++)
        refuse(f, "a \"group\"\\");
    /* The first made the topic; the others came meanwhile. */
    assert_true(records_tell(f, "\"principal\":\"User:eve\",\"host\":\"10.0.0.7\",\"operation\":"
                                "\"Heartbeat\",\"resource_type\":\"GROUP\",\"resource\":\"a "
                                "\\\\x22group\\\\x22\\\\x5c\",\"outcome\":"
                                "\"GROUP_AUTHORIZATION_FAILED\",\"count\":100}"));
}

/* Without a quorum there is no topic: what is too much is counted. */
TEST(events_wait_for_a_leader_and_are_counted_beyond_the_room)
{
    struct broker_fixture *f = *state;
    struct audit_event event = {.operation = "test", .outcome = ERROR_POLICY_VIOLATION};
    char name[16];
    f->proposals_wait = true;
    for (int i = 0; i < 1500; i++) {
        (void)snprintf(name, sizeof name, "r%d", i);
        event.resource = slice_of(name);
        audit_tell(&f->broker, &event);
    }
    assert_false(records_tell(f, "\"r0\""));
    fixture_propose_waiting(f);
    assert_true(
        records_tell(f, "\"resource\":\"r0\",\"outcome\":\"POLICY_VIOLATION\",\"count\":1}"));
    assert_true(records_tell(f, "\"resource\":\"r1023\""));
    assert_true(records_tell(f, "\"outcome\":\"DROPPED\",\"count\":476}"));
}

TEST(nobody_writes_or_deletes_its_records)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    assert_int_equal(create(f, "orders"), 0);
    assert_true(records_tell(f, "orders"));

    struct buffer *batch = batch_make(1, 0);
    struct send send = send_of(batch);
    send.topic = AUDIT_TOPIC;
    send.client_id = "__admin_client"; /* May write to other internal topics. */
    assert_kafka_error(fixture_send(f, &send).error_code, ERROR_INVALID_TOPIC);
    buffer_unref(batch);

    struct delete_topics_request *body = exchange_begin(f, &exchange, API_DELETE_TOPICS, 5);
    struct slice name = slice_of(AUDIT_TOPIC);
    body->topic_names = &name;
    body->topic_names_count = 1;
    body->timeout_ms = 1000;
    const struct delete_topics_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->responses[0].error_code, ERROR_POLICY_VIOLATION);
    exchange_done(&exchange);
    assert_non_null(catalog_topic_find(f->broker.catalog, name));
}

static void event_count(void *context, struct slice event)
{
    assert_true(slice_ends_with(event, "\"count\":1}"));
    (*(int *)context)++;
}

TEST(a_stop_gives_back_the_events_that_are_not_stored)
{
    struct broker_fixture *f = *state;
    struct audit_event event = {.operation = "before"};
    int count = 0;
    f->proposals_wait = true;
    audit_tell(&f->broker, &event);
    assert_false(audit_log_drain(f->broker.audit));
    audit_log_stop(f->broker.audit);
    event.operation = "after";
    audit_tell(&f->broker, &event);
    audit_log_take_rest(f->broker.audit, event_count, &count);
    assert_int_equal(count, 2);
    assert_true(audit_log_drain(f->broker.audit));
}

/* Node 1 of the fixture is reached by its name. */
TEST(a_node_that_nobody_else_reaches_keeps_none)
{
    struct broker_fixture *f = *state;
    struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                      .node = {.id = 1, .port = 9092}};
    (void)snprintf(command.node.host, sizeof command.node.host, "127.0.0.1");
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    audit_end(f);
    fixture_set(f, "topicfs.audit", "auto");
    f->broker.audit = audit_log_new(&f->broker);
    assert_int_equal(create(f, "orders"), 0);
    assert_false(records_tell(f, "orders"));
    (void)snprintf(command.node.host, sizeof command.node.host, "node1");
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    assert_int_equal(create(f, "payments"), 0);
    assert_true(records_tell(f, "payments"));
}
