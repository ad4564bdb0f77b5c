/* SPDX-License-Identifier: Apache-2.0 */
/* All clients together hold no more memory than their budget. */
#include "net/budget.h"

#include "base/memory.h"
#include "node.h"
#include "tests/test.h"

#include <sys/socket.h>
#include <unistd.h>

enum { BUDGET = 1 << 20, LARGE = 600 << 10 };

static void start(struct node *node)
{
    struct net_limits limits = node_limits();
    limits.clients_bytes_max = BUDGET;
    node_start(node, &limits);
}

static int held(struct node *node)
{
    return (int)atomic_load(&node->net->held_bytes);
}

static int large_held(struct node *node)
{
    return held(node) / LARGE;
}

/* A client that sends all of a large request but its last byte. It may be closed meanwhile. */
static int hoard(const struct node *node)
{
    uint8_t *frame = memory_allocate(BUDGET);
    size_t size = frame_produce(1, 1, 1, LARGE, frame, BUDGET);
    int client = client_connect(node);
    (void)send(client, frame, size - 1, MSG_NOSIGNAL);
    memory_free(frame);
    return client;
}

static int few_are_left(struct node *node)
{
    return node_connections(node) <= 3 && held(node) <= BUDGET;
}

TEST(the_largest_are_closed)
{
    enum { HOARDERS = 8 };
    struct node node;
    start(&node);
    int modest = client_connect(&node);
    client_heartbeat(modest, 1, -1);
    node_wait(&node, node_parked, 1);
    int hoarders[HOARDERS];
    for (int i = 0; i < HOARDERS; i++)
        hoarders[i] = hoard(&node);
    int last = client_connect(&node); /* When it is served all the others were accepted. */
    client_heartbeat(last, 1, 1);
    client_expect_heartbeat(last, 1, 1);
    node_wait(&node, few_are_left, 1);
    assert_int_equal(node_cancelled(&node), 0);
    for (int i = 0; i < HOARDERS; i++)
        (void)close(hoarders[i]);
    (void)close(modest);
    (void)close(last);
    node_wait(&node, node_connections, 0);
    assert_int_equal(held(&node), 0);
    node_stop(&node);
}

TEST(a_tight_budget_takes_one_request_at_a_time)
{
    enum { REQUESTS = 5 };
    struct node node;
    start(&node);
    int hoarder = hoard(&node);
    node_wait(&node, large_held, 1);
    uint8_t frames[REQUESTS * 64];
    size_t used = 0;
    for (int32_t i = 0; i < REQUESTS; i++)
        used += frame_heartbeat(i, -1, frames + used, sizeof frames - used);
    int client = client_connect(&node);
    client_send(client, frames, used);
    node_wait(&node, node_parked, 1);
    node_answer_parked(&node);
    node_wait(&node, node_parked, 1);
    (void)close(hoarder);
    node_wait(&node, large_held, 0);
    node_answer_parked(&node);
    node_wait(&node, node_parked, REQUESTS - 2);
    node_answer_parked(&node);
    node_wait(&node, held, 0);
    (void)close(client);
    node_stop(&node);
}

static void produce_send(int client, int32_t number, size_t size)
{
    uint8_t *frame = memory_allocate(size + 1000);
    client_send(client, frame, frame_produce(number, 0, number, size, frame, size + 1000));
    memory_free(frame);
}

static void others_are_served(const struct node *node)
{
    for (int i = 0; i < 4; i++) { /* On each loop, twice. */
        int other = client_connect(node);
        client_heartbeat(other, 1, 1);
        client_expect_heartbeat(other, 1, 1);
        (void)close(other);
    }
}

TEST(a_connection_is_not_read_while_its_produce_waits_for_room)
{
    struct node node;
    start(&node);
    node.parks_produce = true;
    int client = client_connect(&node);
    produce_send(client, NODE_CONGESTED_NUMBER, 10);
    node_wait(&node, node_parked, 1);
    produce_send(client, 1, 10);
    produce_send(client, 2, 10);

    others_are_served(&node);
    assert_int_equal(node_produced(&node), 1);

    node_answer_parked(&node);
    node_wait(&node, node_parked, 2);
    node_answer_parked(&node);
    (void)close(client);
    node_stop(&node);
}

static int answers_all(struct node *node)
{
    node_answer_parked(node);
    return node_produced(node);
}

/* Together they exceed the budget. With acks=0 a closed connection would lose its record. */
TEST(large_requests_wait_for_the_writes_under_way)
{
    enum { CLIENTS = 9, SIZE = 120 << 10, ADMITTED = 5 };
    struct node node;
    int clients[CLIENTS];
    start(&node);
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = client_connect(&node);
        produce_send(clients[i], i, SIZE);
        node_wait(&node, node_produced, i + 1);
    }
    monitor_enter(node.monitor);
    node.parks_produce = true;
    monitor_leave(node.monitor);
    for (int i = 0; i < CLIENTS; i++) {
        int room = 4 * SIZE; /* The system takes the request that the node does not read. */
        assert_int_equal(setsockopt(clients[i], SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
        produce_send(clients[i], i, SIZE);
        if (i < ADMITTED)
            node_wait(&node, node_parked, i + 1);
        others_are_served(&node);
    }
    assert_in_range(node_parked(&node), ADMITTED, CLIENTS - 2);

    node_wait(&node, answers_all, 2 * CLIENTS);
    node_answer_parked(&node);
    for (int i = 0; i < CLIENTS; i++) {
        client_heartbeat(clients[i], 1, 1);
        client_expect_heartbeat(clients[i], 1, 1);
        (void)close(clients[i]);
    }
    node_stop(&node);
}

TEST(ranges_of_files_are_not_counted)
{
    enum { SIZE = 12 * BUDGET };
    struct node node;
    start(&node);
    node_file_make(&node, SIZE);
    uint8_t frame[256];
    int client = client_connect(&node);
    client_send(client, frame, frame_fetch(1, SIZE, 0, frame, sizeof frame));
    client_expect_fetch(client, 1, SIZE, 0);
    (void)close(client);
    node_stop(&node);
}
