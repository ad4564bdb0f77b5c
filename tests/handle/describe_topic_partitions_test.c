/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeTopicPartitions: pages through topics in name order. */
#include "handle/broker_fixture.h"
#include "tests/test.h"
#include "wire/api_describe_topic_partitions.h"

#include <stdio.h>

static struct describe_topic_partitions_request *begin(struct broker_fixture *f,
                                                       struct exchange *exchange, int32_t limit)
{
    struct describe_topic_partitions_request *body =
        exchange_begin(f, exchange, API_DESCRIBE_TOPIC_PARTITIONS, 0);
    body->response_partition_limit = limit;
    body->topics = WIRE_EMPTY;
    return body;
}

static void ask(struct exchange *exchange, struct describe_topic_partitions_request *body,
                const char *const *names, uint32_t count)
{
    body->topics = arena_allocate_array(&exchange->arena, count, sizeof *body->topics);
    body->topics_count = count;
    for (uint32_t i = 0; i < count; i++)
        body->topics[i].name = slice_of(names[i]);
}

static void set_cursor(struct exchange *exchange, struct describe_topic_partitions_request *body,
                       struct slice topic, int32_t partition)
{
    body->cursor = arena_allocate(&exchange->arena, sizeof *body->cursor);
    body->cursor->topic_name = arena_copy(&exchange->arena, topic);
    body->cursor->partition_index = partition;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Whatever the page's size, all pages together are every partition once, in order. */
TEST(pages_add_up_to_everything)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "b", 3);
    fixture_topic(f, "a", 2);
    fixture_topic(f, "c", 4);
    for (int32_t limit = 1; limit <= 10; limit++) {
        char seen[200] = "";
        char topic[32] = "";
        int32_t partition = -1;
        for (int pages = 0; pages < 20; pages++) {
            struct exchange exchange;
            struct describe_topic_partitions_request *body = begin(f, &exchange, limit);
            if (partition >= 0)
                set_cursor(&exchange, body, slice_of(topic), partition);
            const struct describe_topic_partitions_response *answer = exchange_run(f, &exchange);
            int32_t listed = 0;
            for (uint32_t i = 0; i < answer->topics_count; i++) {
                for (uint32_t j = 0; j < answer->topics[i].partitions_count; j++, listed++)
                    snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%.*s%d ",
                             SLICE_PRINT(answer->topics[i].name),
                             answer->topics[i].partitions[j].partition_index);
            }
            assert_true(listed <= limit);
            partition = answer->next_cursor == NULL ? -1 : answer->next_cursor->partition_index;
            if (answer->next_cursor != NULL)
                snprintf(topic, sizeof topic, "%.*s", SLICE_PRINT(answer->next_cursor->topic_name));
            exchange_done(&exchange);
            if (partition < 0)
                break;
        }
        assert_string_equal(seen, "a0 a1 b0 b1 b2 c0 c1 c2 c3 ");
    }
}

/* Topics that are named come sorted, once, the missing ones with their error. */
TEST(named_topics_are_described)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    static const char *const names[] = {"missing", "a", "a/b", "a"};
    struct uuid id = fixture_topic(f, "a", 1)->id;
    ask(&exchange, begin(f, &exchange, 100), names, 4);
    const struct describe_topic_partitions_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->topics_count, 3);
    assert_slice(answer->topics[0].name, "a");
    assert_kafka_error(answer->topics[0].error_code, ERROR_NONE);
    assert_true(uuid_equals(&answer->topics[0].topic_id, &id));
    assert_int_equal(answer->topics[0].partitions[0].leader_id, 1);
    assert_int_equal(answer->topics[0].partitions[0].isr_nodes_count, 1);
    assert_non_null(answer->topics[0].partitions[0].eligible_leader_replicas);
    assert_kafka_error(answer->topics[1].error_code, ERROR_INVALID_TOPIC);
    assert_kafka_error(answer->topics[2].error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_null(answer->next_cursor);
    exchange_done(&exchange);
}

/* A cursor at a topic that is gone goes on with the next; one beyond the end ends. */
TEST(a_stale_cursor_goes_on)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_topic(f, "a", 1);
    fixture_topic(f, "c", 1);
    set_cursor(&exchange, begin(f, &exchange, 10), slice_of("b"), 7);
    ((struct describe_topic_partitions_request *)exchange.body)->topics_count = 0;
    const struct describe_topic_partitions_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->topics_count, 1);
    assert_slice(answer->topics[0].name, "c");
    assert_int_equal(answer->topics[0].partitions_count, 1);
    exchange_done(&exchange);
    set_cursor(&exchange, begin(f, &exchange, 10), slice_of("z"), 0);
    answer = exchange_run(f, &exchange);
    assert_int_equal(answer->topics_count, 0);
    exchange_done(&exchange);
}

/* Limits a client makes up: at least one partition, at most the node's; a negative cursor is no
 * request. */
TEST(hostile_limits_are_bounded)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    fixture_topic(f, "a", 5);
    fixture_set(f, "max.request.partition.size.limit", "2");
    begin(f, &exchange, INT32_MIN);
    const struct describe_topic_partitions_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->topics[0].partitions_count, 1);
    exchange_done(&exchange);
    begin(f, &exchange, INT32_MAX);
    answer = exchange_run(f, &exchange);
    assert_int_equal(answer->topics[0].partitions_count, 2);
    exchange_done(&exchange);
    struct describe_topic_partitions_request *body = begin(f, &exchange, 10);
    set_cursor(&exchange, body, slice_of("a"), -1);
    body->topics = arena_allocate(&exchange.arena, sizeof *body->topics);
    body->topics[0].name = slice_of("a");
    body->topics_count = 1;
    answer = exchange_run(f, &exchange);
    assert_non_null(answer);
    assert_kafka_error(answer->topics[0].error_code, ERROR_INVALID_REQUEST);
    exchange_done(&exchange);
}

TEST(a_partition_without_a_leader_names_the_last_one)
{
    struct broker_fixture *f = *state;
    static const int32_t order[] = {3, 1, 2};
    const struct catalog_pair least = {slice_of("min.insync.replicas"), slice_of("3")};
    const struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                            .resource = CATALOG_RESOURCE_TOPIC,
                                            .resource_name = slice_of("orders"),
                                            .pairs = &least,
                                            .pair_count = 1};
    fixture_replicated_topic(f, "orders");
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    for (int i = 0; i < 3; i++) {
        struct exchange exchange;
        fixture_fence(f, order[i], true);
        begin(f, &exchange, 1);
        const struct describe_topic_partitions_response *answer = exchange_run(f, &exchange);
        assert_int_equal(answer->topics->partitions->last_known_elr_count, i == 2);
        assert_true(i < 2 || answer->topics->partitions->last_known_elr[0] == 2);
        exchange_done(&exchange);
    }
}
