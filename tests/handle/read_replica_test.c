/* SPDX-License-Identifier: Apache-2.0 */
/* KIP-392: consumers read in their rack where a replica there is good enough. */
#include "handle/records/read_replica.h"

#include "handle/broker_fixture.h"
#include "tests/test.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"

#include <stdio.h>

/* Node 1, which leads `orders` 0 and follows `orders` 1, is in rack a, node 2 in b, node 3 in c. */
static void three_racks(struct broker_fixture *f)
{
    for (int32_t id = 1; id <= 3; id++) {
        struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                          .node = {.id = id, .port = 9092}};
        snprintf(command.node.host, sizeof command.node.host, "node%d", id);
        command.node.rack[0] = (char)('a' + id - 1);
        assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    }
    (void)fixture_replicated_topic(f, "orders");
    fixture_produce_one(f, "orders", 0, 1);
}

static void follower_has(struct broker_fixture *f, int32_t id, int64_t end)
{
    struct partition *partition = partition_table_find(f->broker.partitions, slice_of("orders"), 0);
    partition_replica_progress(partition, id, catalog_node_find(f->broker.catalog, id)->epoch, end,
                               end, 0);
}

/* The node that a consumer in that rack is sent to, at offset 0. NULL stands for a node's own
 * reader. */
static int32_t sent_to(struct broker_fixture *f, const char *rack, int32_t index,
                       enum error expected)
{
    struct exchange exchange;
    struct fetch_request *body = exchange_begin(f, &exchange, API_FETCH, 12);
    struct fetch_request_fetch_partition partition = {.partition = index,
                                                      .current_leader_epoch = -1,
                                                      .last_fetched_epoch = -1,
                                                      .partition_max_bytes = 1000};
    struct fetch_request_fetch_topic topic = {
        .topic = slice_of("orders"), .partitions = &partition, .partitions_count = 1};
    body->max_bytes = 10000;
    body->topics = &topic;
    body->topics_count = 1;
    body->rack_id = slice_of(rack == NULL ? "" : rack);
    if (rack != NULL && rack[0] == '\0')
        exchange.request.requester.listener_name = "PLAINTEXT";
    const struct fetch_response *answer = exchange_run(f, &exchange);
    const struct fetch_response_partition_data *got = &answer->responses[0].partitions[0];
    assert_kafka_error(got->error_code, expected);
    int32_t node_id = got->preferred_read_replica;
    assert_true(node_id < 0 || got->records.data.size == 0);
    exchange_done(&exchange);
    return node_id;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_consumer_is_sent_to_its_rack)
{
    struct broker_fixture *f = *state;
    fixture_set(f, "replica.selector.class",
                "org.apache.kafka.common.replica.RackAwareReplicaSelector");
    three_racks(f);
    assert_int_equal(sent_to(f, "b", 0, ERROR_NONE), -1); /* Node 2 has not fetched. */
    follower_has(f, 2, 1);
    follower_has(f, 3, 1);
    assert_int_equal(sent_to(f, "b", 0, ERROR_NONE), 2);
    assert_int_equal(sent_to(f, "c", 0, ERROR_NONE), 3);
    assert_int_equal(sent_to(f, "a", 0, ERROR_NONE), -1); /* The leader's. */
    assert_int_equal(sent_to(f, "d", 0, ERROR_NONE), -1);
    assert_int_equal(sent_to(f, "", 0, ERROR_NONE), -1);
    fixture_fence(f, 2, true);
    assert_int_equal(sent_to(f, "b", 0, ERROR_NONE), -1);
}

TEST(without_a_selector_the_leader_serves)
{
    struct broker_fixture *f = *state;
    three_racks(f);
    follower_has(f, 2, 1);
    assert_int_equal(sent_to(f, "b", 0, ERROR_NONE), -1);
}

/* A follower that left the in-sync replicas sends its consumers back. */
TEST(a_follower_serves_while_it_is_in_sync)
{
    struct broker_fixture *f = *state;
    three_racks(f);
    assert_int_equal(sent_to(f, "a", 1, ERROR_NONE), -1);
    assert_int_equal(sent_to(f, "", 1, ERROR_NONE), -1);
    assert_int_equal(sent_to(f, NULL, 1, ERROR_NOT_LEADER_OR_FOLLOWER), -1);
    struct catalog_partition known = fixture_partition(f, "orders", 1);
    struct catalog_command shrink = {
        .kind = CATALOG_ISR_CHANGE,
        .topic_id = catalog_topic_find(f->broker.catalog, slice_of("orders"))->id,
        .node_id = known.leader,
        .partition = known,
        .isr_epochs = {catalog_node_find(f->broker.catalog, known.leader)->epoch}};
    shrink.partition.isr_count = 1;
    shrink.partition.isr[0] = known.leader;
    assert_int_equal(fixture_propose(f, &shrink).error, ERROR_NONE);
    assert_int_equal(sent_to(f, "a", 1, ERROR_NOT_LEADER_OR_FOLLOWER), -1);
}

TEST(every_replica_tells_a_debugging_tool_its_log_end)
{
    struct broker_fixture *f = *state;
    struct list_offsets_request_list_offsets_partition partitions[] = {
        {.partition_index = 0, .timestamp = -1}, {.partition_index = 1, .timestamp = -1}};
    struct list_offsets_request_list_offsets_topic topic = {
        .name = slice_of("orders"), .partitions = partitions, .partitions_count = 2};
    three_racks(f);
    for (int32_t id = -2; id <= -1; id++) {
        struct exchange exchange;
        struct list_offsets_request *body = exchange_begin(f, &exchange, API_LIST_OFFSETS, 2);
        body->replica_id = id;
        body->topics = &topic;
        body->topics_count = 1;
        const struct list_offsets_response *answer = exchange_run(f, &exchange);
        assert_int_equal(answer->topics->partitions[0].offset, id == -2 ? 1 : 0);
        assert_kafka_error(answer->topics->partitions[1].error_code,
                           id == -2 ? ERROR_NONE : ERROR_NOT_LEADER_OR_FOLLOWER);
        exchange_done(&exchange);
    }
}
