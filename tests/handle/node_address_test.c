/* SPDX-License-Identifier: Apache-2.0 */
/* Clients are told the addresses of the listener they came in by, in every answer that names a
 * node. */
#include "handle/cluster/node_address.h"

#include "handle/broker_fixture.h"
#include "handle/records/leader_hint.h"
#include "tests/test.h"
#include "wire/api_describe_cluster.h"
#include "wire/api_describe_topic_partitions.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_metadata.h"

#include <stdio.h>

/* Nodes 2 and 3 are inside and outside; node 4 is inside only. */
static void tell_listeners(struct broker_fixture *f)
{
    fixture_raise_level(f);
    for (int32_t id = 2; id <= 4; id++) {
        struct catalog_command tell = {
            .kind = CATALOG_NODE_LISTENERS,
            .node_id = id,
            .node = {.listener_count = id == 4 ? 1 : 2,
                     .listeners = {{"INSIDE", "inside", 9000 + id}, {"OUTSIDE", "outside", id}}}};
        assert_int_equal(fixture_propose(f, &tell).error, ERROR_NONE);
    }
}

static void make_cluster(struct broker_fixture *f)
{
    (void)fixture_replicated_topic(f, "orders");
    fixture_add_node(f, 4);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Before the nodes have told anything, as in a cluster that is being upgraded, a node is where the
 * others reach it. */
TEST(without_listeners_a_node_has_one_address)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    struct node_address address;
    make_cluster(f);
    (void)exchange_begin(f, &exchange, API_METADATA, 12);
    exchange.request.requester.listener_name = "OUTSIDE";
    assert_true(
        node_address_find(&exchange.request, catalog_node_find(f->broker.catalog, 2), &address));
    assert_string_equal(address.host, "node2");
    assert_int_equal(address.port, 9092);
    (void)exchange_run(f, &exchange);
    exchange_done(&exchange);
}

static void metadata_names(struct broker_fixture *f, int16_t version, const char *listener,
                           const char *host, uint32_t nodes, enum error of_node_4)
{
    struct exchange exchange;
    struct metadata_request *body = exchange_begin(f, &exchange, API_METADATA, version);
    exchange.request.requester.listener_name = listener;
    if (version > 0)
        body->topics = NULL;
    const struct metadata_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->brokers_count, nodes);
    assert_slice(answer->brokers[0].host, "127.0.0.1"); /* This node: where it was asked. */
    for (uint32_t i = 1; i < nodes; i++) {
        assert_slice(answer->brokers[i].host, host);
        assert_int_equal(answer->brokers[i].port % 9000, answer->brokers[i].node_id);
    }
    const struct metadata_response_partition *away = &answer->topics[0].partitions[0];
    assert_slice(answer->topics[0].name, "away");
    assert_kafka_error(away->error_code, of_node_4);
    assert_int_equal(away->leader_id, of_node_4 == ERROR_NONE ? 4 : -1);
    if (version >= 5)
        assert_int_equal(away->offline_replicas_count, of_node_4 == ERROR_NONE ? 0 : 1);
    exchange_done(&exchange);
}

/* A node without such a listener is not there for these clients (Kafka's KRaftMetadataCache). */
TEST(metadata_tells_of_the_listener_asked)
{
    struct broker_fixture *f = *state;
    make_cluster(f);
    tell_listeners(f);
    struct catalog_assignment assignment = {.replicas = {4}, .replica_count = 1};
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of("away"),
                                      .topic_id = uuid_random(f->broker.executor),
                                      .assignments = &assignment,
                                      .assignment_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    metadata_names(f, 12, "INSIDE", "inside", 4, ERROR_NONE);
    metadata_names(f, 12, "OUTSIDE", "outside", 3, ERROR_LISTENER_NOT_FOUND);
    metadata_names(f, 5, "OUTSIDE", "outside", 3, ERROR_LEADER_NOT_AVAILABLE);
    metadata_names(f, 12, "ELSEWHERE", "", 1, ERROR_LISTENER_NOT_FOUND);
}

TEST(the_cluster_and_its_partitions_too)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    make_cluster(f);
    tell_listeners(f);
    (void)exchange_begin(f, &exchange, API_DESCRIBE_CLUSTER, 1);
    exchange.request.requester.listener_name = "OUTSIDE";
    const struct describe_cluster_response *cluster = exchange_run(f, &exchange);
    assert_int_equal(cluster->brokers_count, 3);
    assert_slice(cluster->brokers[2].host, "outside");
    assert_int_equal(cluster->brokers[2].port, 3);
    exchange_done(&exchange);

    (void)exchange_begin(f, &exchange, API_DESCRIBE_TOPIC_PARTITIONS, 0);
    exchange.request.requester.listener_name = "ELSEWHERE";
    const struct describe_topic_partitions_response *topics = exchange_run(f, &exchange);
    assert_kafka_error(topics->topics[0].partitions[0].error_code, ERROR_NONE);
    assert_kafka_error(topics->topics[0].partitions[1].error_code, ERROR_LISTENER_NOT_FOUND);
    assert_int_equal(topics->topics[0].partitions[1].leader_id, -1);
    exchange_done(&exchange);
}

/* Hints of Produce and Fetch (KIP-951) come from one place. */
TEST(a_leader_is_hinted_at_there)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    struct slice host;
    struct slice rack;
    int32_t port;
    make_cluster(f);
    tell_listeners(f);
    (void)exchange_begin(f, &exchange, API_METADATA, 12);
    exchange.request.requester.listener_name = "OUTSIDE";
    assert_true(leader_hint_endpoint(&exchange.request, 3, &host, &port, &rack));
    assert_slice(host, "outside");
    assert_int_equal(port, 3);
    assert_false(leader_hint_endpoint(&exchange.request, 4, &host, &port, &rack));
    (void)exchange_run(f, &exchange);
    exchange_done(&exchange);
}

/* The partitions of __consumer_offsets are led by node 3. */
TEST(a_coordinator_is_found_there)
{
    struct broker_fixture *f = *state;
    make_cluster(f);
    tell_listeners(f);
    struct catalog_assignment assignment = {.replicas = {3}, .replica_count = 1};
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of("__consumer_offsets"),
                                      .topic_id = uuid_random(f->broker.executor),
                                      .assignments = &assignment,
                                      .assignment_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    static const char *const names[] = {"OUTSIDE", "ELSEWHERE"};
    for (int i = 0; i < 2; i++) {
        struct exchange exchange;
        struct find_coordinator_request *body =
            exchange_begin(f, &exchange, API_FIND_COORDINATOR, 3);
        exchange.request.requester.listener_name = names[i];
        body->key = slice_of("group");
        const struct find_coordinator_response *answer = exchange_run(f, &exchange);
        assert_kafka_error(answer->error_code,
                           i == 0 ? ERROR_NONE : ERROR_COORDINATOR_NOT_AVAILABLE);
        assert_int_equal(answer->node_id, i == 0 ? 3 : -1);
        assert_slice(answer->host, i == 0 ? "outside" : "");
        exchange_done(&exchange);
    }
}
