/* SPDX-License-Identifier: Apache-2.0 */
/* TextStat: how far a partition reaches, where places are, and waiting for stable storage. */
#include "handle/broker_fixture.h"
#include "secure/acl.h"
#include "tests/test.h"
#include "wire/api_text_read.h"
#include "wire/api_text_stat.h"

enum { PLACES = 5 };

struct asking {
    struct exchange exchange;
    struct text_stat_request_topic topic;
    struct text_stat_request_partition partition;
    struct text_stat_request_place places[PLACES];
};

/* orders 0 without places; more may be filled in before it is run. */
static struct text_stat_request *begin(struct broker_fixture *f, struct asking *asking)
{
    *asking = (struct asking){0};
    struct text_stat_request *body = exchange_begin(f, &asking->exchange, API_TEXT_STAT, 0);
    asking->exchange.request.requester.peer_node_id = 2;
    asking->topic.topic_id = catalog_topic_find(f->broker.catalog, slice_of("orders"))->id;
    asking->partition.places = asking->places;
    asking->topic.partitions = &asking->partition;
    asking->topic.partitions_count = 1;
    body->topics = &asking->topic;
    body->topics_count = 1;
    return body;
}

static const struct text_stat_response_partition_answer *run(struct broker_fixture *f,
                                                             struct asking *asking)
{
    const struct text_stat_response *answer = exchange_run(f, &asking->exchange);
    assert_non_null(answer);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    return &answer->topics[0].partitions[0];
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Offsets, text and size; nothing of a partition that nothing was stored in. */
TEST(a_partition_is_measured)
{
    struct asking asking;
    fixture_topic(*state, "orders", 1);
    begin(*state, &asking);
    const struct text_stat_response_partition_answer *answer = run(*state, &asking);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    assert_int_equal(answer->text_end, 0);
    assert_int_equal(answer->max_timestamp, -1);
    exchange_done(&asking.exchange);
    fixture_append(*state, "orders", 0, 3, -1);
    begin(*state, &asking);
    answer = run(*state, &asking);
    assert_int_equal(answer->high_watermark, 3);
    assert_int_equal(answer->log_end_offset, 3);
    assert_true(answer->text_end > 0);
    assert_true(answer->log_size_bytes > 61);
    assert_true(answer->max_timestamp > 0);
    exchange_done(&asking.exchange);
}

/* Places outside are the nearest inside; a kind there is not is refused. */
TEST(places_are_found)
{
    struct asking asking;
    static const struct text_stat_request_place places[PLACES] = {
        {0, 1}, {0, 99}, {1, 2}, {2, INT64_MAX}, {3, 0}};
    static const int64_t offsets[PLACES] = {1, 3, 1, 3, 0};
    fixture_topic(*state, "orders", 1);
    fixture_append(*state, "orders", 0, 3, -1);
    begin(*state, &asking);
    memcpy(asking.places, places, sizeof places);
    asking.partition.places_count = PLACES;
    const struct text_stat_response_partition_answer *answer = run(*state, &asking);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    for (size_t i = 0; i < PLACES; i++)
        assert_int_equal(answer->places[i].offset, offsets[i]);
    assert_int_equal(answer->places[1].position, answer->text_end);
    assert_true(answer->places[0].position > 0 && answer->places[0].position < answer->text_end);
    exchange_done(&asking.exchange);
    begin(*state, &asking);
    asking.places[0].kind = 9;
    asking.partition.places_count = 1;
    assert_kafka_error(run(*state, &asking)->error_code, ERROR_INVALID_REQUEST);
    exchange_done(&asking.exchange);
}

/* With Sync the answer comes once everything is on stable storage. */
TEST(a_sync_is_waited_for)
{
    struct asking asking;
    fixture_topic(*state, "orders", 1);
    fixture_append(*state, "orders", 0, 3, -1);
    struct text_stat_request *body = begin(*state, &asking);
    body->sync = true;
    body->max_wait_ms = 1000;
    (void)run(*state, &asking);
    exchange_done(&asking.exchange);
    begin(*state, &asking)->sync = true; /* Of two partitions, or none, it is refused. */
    struct text_stat_request *none = asking.exchange.body;
    none->topics_count = 0;
    const struct text_stat_response *answer = exchange_run(*state, &asking.exchange);
    assert_kafka_error(answer->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    exchange_done(&asking.exchange);
}

static void as_ann(struct exchange *exchange)
{
    exchange->request.requester.principal = slice_of("User:ann");
    exchange->request.requester.client_host = slice_of("/10.0.0.7");
    exchange->request.requester.listener_name = "OUTSIDE";
    exchange->request.requester.peer_node_id = PEER_CLIENT;
}

/* The answer to a client that looks for `count` places of one kind, with the value 1. */
static struct text_stat_response_place_answer ann_looks(struct broker_fixture *f, int8_t kind,
                                                        uint32_t count, enum error expected)
{
    struct asking asking;
    begin(f, &asking);
    as_ann(&asking.exchange);
    asking.partition.places_count = count;
    for (uint32_t i = 0; i < count; i++)
        asking.places[i] = (struct text_stat_request_place){kind, 1};
    const struct text_stat_response_partition_answer *answer = run(f, &asking);
    assert_kafka_error(answer->error_code, expected);
    struct text_stat_response_place_answer place = answer->places[0];
    exchange_done(&asking.exchange);
    return place;
}

static void ann_reads(struct broker_fixture *f, struct uuid topic_id, enum error expected)
{
    struct exchange exchange;
    struct text_read_request *body = exchange_begin(f, &exchange, API_TEXT_READ, 0);
    as_ann(&exchange);
    body->topic_id = topic_id;
    body->leader_epoch = -1;
    body->max_bytes = 1000;
    const struct text_read_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->error_code, expected);
    assert_int_equal(answer->records.data.size > 0, expected == ERROR_NONE);
    exchange_done(&exchange);
}

TEST(a_client_gets_what_its_rights_allow)
{
    struct broker_fixture *f = *state;
    struct asking asking;
    fixture_raise_level(f);
    struct uuid id = fixture_topic(f, "orders", 1)->id;
    fixture_append(f, "orders", 0, 3, -1);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "super.users", "User:root");
    ann_looks(f, 0, 1, ERROR_TOPIC_AUTHORIZATION_FAILED);

    fixture_allow_ann(f, ACL_TOPIC, "orders", ACL_DESCRIBE);
    assert_int_equal(ann_looks(f, 0, 1, ERROR_NONE).offset, 1);
    assert_int_equal(ann_looks(f, 0, 1, ERROR_NONE).position, 0);
    ann_looks(f, 1, 1, ERROR_TOPIC_AUTHORIZATION_FAILED);
    ann_looks(f, 0, 3, ERROR_NONE);
    ann_looks(f, 0, 4, ERROR_INVALID_REQUEST);
    ann_reads(f, id, ERROR_TOPIC_AUTHORIZATION_FAILED);
    begin(f, &asking)->sync = true;
    as_ann(&asking.exchange);
    const struct text_stat_response *synced = exchange_run(f, &asking.exchange);
    assert_kafka_error(synced->error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    exchange_done(&asking.exchange);

    fixture_allow_ann(f, ACL_TOPIC, "orders", ACL_READ);
    assert_true(ann_looks(f, 0, 1, ERROR_NONE).position > 0);
    assert_int_equal(ann_looks(f, 1, 2, ERROR_NONE).offset, 2);
    ann_reads(f, id, ERROR_NONE);

    struct catalog_command trash = {
        .kind = CATALOG_TOPIC_TRASH, .topic_id = id, .deleted_by = slice_of("ann")};
    assert_int_equal(fixture_propose(f, &trash).error, ERROR_NONE);
    ann_reads(f, id, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

TEST(a_client_names_1024_partitions_at_most)
{
    static struct text_stat_request_partition partitions[1025];
    struct broker_fixture *f = *state;
    struct text_stat_request_topic topic = {.topic_id = fixture_topic(f, "orders", 1)->id,
                                            .partitions = partitions};
    for (topic.partitions_count = 1024; topic.partitions_count <= 1025; topic.partitions_count++) {
        struct exchange exchange;
        struct text_stat_request *body = exchange_begin(f, &exchange, API_TEXT_STAT, 0);
        bool fits = topic.partitions_count == 1024;
        as_ann(&exchange);
        body->topics = &topic;
        body->topics_count = 1;
        const struct text_stat_response *answer = exchange_run(f, &exchange);
        assert_kafka_error(answer->error_code, fits ? ERROR_NONE : ERROR_INVALID_REQUEST);
        assert_int_equal(answer->topics_count, fits);
        exchange_done(&exchange);
    }
}
