/* SPDX-License-Identifier: Apache-2.0 */
/* DeleteTopics by name and by id. */
#include "handle/broker_fixture.h"
#include "handle/cluster/cluster_view.h"
#include "handle/security/access.h"
#include "tests/test.h"
#include "wire/api_delete_topics.h"

static struct delete_topics_request *by_names(struct broker_fixture *f, struct exchange *exchange,
                                              int16_t version, const char *const *names,
                                              uint32_t count)
{
    struct delete_topics_request *body = exchange_begin(f, exchange, API_DELETE_TOPICS, version);
    body->timeout_ms = 1000;
    body->topic_names = arena_allocate_array(&exchange->arena, count, sizeof *body->topic_names);
    body->topics = arena_allocate_array(&exchange->arena, count, sizeof *body->topics);
    for (uint32_t i = 0; i < count; i++) {
        body->topic_names[i] = slice_of(names[i]);
        body->topics[i].name = slice_of(names[i]);
    }
    body->topic_names_count = body->topics_count = count;
    return body;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* In every version, by name: gone from the catalog and from the node. */
TEST(topics_are_deleted_by_name)
{
    struct broker_fixture *f = *state;
    for (int16_t version = 1; version <= 6; version++) {
        static const char *const names[] = {"orders", "missing"};
        struct exchange exchange;
        fixture_topic(f, "orders", 2);
        by_names(f, &exchange, version, names, 2);
        const struct delete_topics_response *answer = exchange_run(f, &exchange);
        assert_int_equal(answer->responses_count, 2);
        assert_kafka_error(answer->responses[0].error_code, ERROR_NONE);
        assert_slice(answer->responses[0].name, "orders");
        assert_kafka_error(answer->responses[1].error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        assert_null(catalog_topic_find(f->broker.catalog, slice_of("orders")));
        assert_null(partition_table_find(f->broker.partitions, slice_of("orders"), 0));
        exchange_done(&exchange);
    }
}

/* By id the answer names the topic; an unknown id is told as one. */
TEST(topics_are_deleted_by_id)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    struct uuid id = fixture_topic(f, "orders", 1)->id;
    struct uuid unknown = uuid_random(f->broker.executor);
    static const char *const none[] = {NULL, NULL};
    struct delete_topics_request *body = by_names(f, &exchange, 6, none, 2);
    body->topics[0].topic_id = id;
    body->topics[1].topic_id = unknown;
    const struct delete_topics_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->responses[0].error_code, ERROR_NONE);
    assert_slice(answer->responses[0].name, "orders");
    assert_kafka_error(answer->responses[1].error_code, ERROR_UNKNOWN_TOPIC_ID);
    assert_true(uuid_equals(&answer->responses[1].topic_id, &unknown));
    exchange_done(&exchange);
}

/* A topic named twice, in whatever way, or in no way or both ways, is not deleted. */
TEST(ambiguous_requests_are_refused)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    struct uuid id = fixture_topic(f, "orders", 1)->id;
    static const char *const names[] = {"orders", NULL, NULL};
    struct delete_topics_request *body = by_names(f, &exchange, 6, names, 3);
    body->topics[1].topic_id = id;
    const struct delete_topics_response *answer = exchange_run(f, &exchange);
    for (uint32_t i = 0; i < 3; i++)
        assert_kafka_error(answer->responses[i].error_code, ERROR_INVALID_REQUEST);
    exchange_done(&exchange);

    body = by_names(f, &exchange, 6, names, 1);
    body->topics[0].topic_id = id;
    answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->responses[0].error_code, ERROR_INVALID_REQUEST);
    exchange_done(&exchange);
    assert_int_equal(catalog_topic_count(f->broker.catalog), 1);
}

/* delete.topic.enable=false, as old and new clients hear of it. */
TEST(deletion_may_be_disabled)
{
    struct broker_fixture *f = *state;
    static const char *const names[] = {"orders"};
    fixture_topic(f, "orders", 1);
    fixture_set(f, "delete.topic.enable", "false");
    for (int16_t version = 2; version <= 3; version++) {
        struct exchange exchange;
        by_names(f, &exchange, version, names, 1);
        const struct delete_topics_response *answer = exchange_run(f, &exchange);
        assert_kafka_error(answer->responses[0].error_code,
                           version < 3 ? ERROR_INVALID_REQUEST : ERROR_TOPIC_DELETION_DISABLED);
        exchange_done(&exchange);
    }
    assert_int_equal(f->proposal_count, 3); /* The fixture's own. */
}

/* Somebody else deletes it between check and quorum: told as unknown by the name it was asked. */
TEST(a_lost_race_is_told_by_name)
{
    struct broker_fixture *f = *state;
    static const char *const names[] = {"orders"};
    struct exchange exchange;
    fixture_topic(f, "orders", 1);
    f->proposer_error = ERROR_UNKNOWN_TOPIC_ID;
    by_names(f, &exchange, 5, names, 1);
    const struct delete_topics_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->responses[0].error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    exchange_done(&exchange);
}

static void keep_last(void *context, const struct cluster_event *event)
{
    (void)snprintf(context, CLUSTER_EVENT_BYTES, "%s", event->text);
}

/* The events say who deleted it: a client by its id and address, which are escaped, or a program on
 * the mount. */
TEST(a_deletion_is_an_event)
{
    struct broker_fixture *f = *state;
    static const char *const names[] = {"orders"};
    static const struct {
        const char *client_id, *program, *event;
    } rows[] = {
        {"up\033load", NULL,
         "topic orders deleted by DeleteTopics of client \"up\\x1bload\" at /10.0.0.7"},
        {"topicfs-mount", "rmdir of uid 0, pid 12 (rm)",
         "topic orders deleted by rmdir of uid 0, pid 12 (rm)"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct exchange exchange;
        char last[CLUSTER_EVENT_BYTES] = "";
        fixture_topic(f, "orders", 1);
        by_names(f, &exchange, 6, names, 1);
        exchange.request.requester.client_id = slice_of(rows[i].client_id);
        exchange.request.requester.client_host = slice_of("/10.0.0.7");
        if (rows[i].program != NULL)
            exchange.request.requester.program = slice_of(rows[i].program);
        (void)exchange_run(f, &exchange);
        cluster_view_event_each(f->broker.cluster_view, keep_last, last);
        assert_string_equal(last, rows[i].event);
        exchange_done(&exchange);
    }
}

TEST(a_deletion_tells_absent_from_forbidden)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_raise_level(f);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "super.users", "User:root");
    fixture_allow_ann(f, ACL_TOPIC, "absent", ACL_DESCRIBE);
    struct uuid id = fixture_topic(f, "hidden", 1)->id;
    struct delete_topics_request *body = exchange_begin(f, &exchange, API_DELETE_TOPICS, 6);
    body->topics = arena_allocate_array(&exchange.arena, 3, sizeof *body->topics);
    body->topics[0].name = slice_of("absent");
    body->topics[1].name = slice_of("other");
    body->topics[2].topic_id = id;
    body->topics_count = 3;
    body->timeout_ms = 1000;
    exchange.request.requester.principal = slice_of("User:ann");
    exchange.request.requester.listener_name = "OUTSIDE";
    const struct delete_topics_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->responses[0].error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_kafka_error(answer->responses[1].error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_kafka_error(answer->responses[2].error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_true(slice_is_null(answer->responses[2].name));
    exchange_done(&exchange);
}
