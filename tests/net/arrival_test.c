/* SPDX-License-Identifier: Apache-2.0 */
/* A connection is late if the network loses its answers, and not if the client is at fault. */
#include "node.h"
#include "tests/net/packet_loss.h"
#include "tests/test.h"

#include <sys/socket.h>
#include <unistd.h>

enum { LARGE_BYTES = 16 << 20, SMALL_PACKET_BYTES = 200 };

static int is_late(struct node *node)
{
    return node->is_late;
}

static int was_late_twice(struct node *node)
{
    return node->late_count >= 2;
}

static int begin(struct node *node)
{
    struct net_limits limits = node_limits();
    limits.io_threads = 1;
    node_start(node, &limits);
    node_file_make(node, LARGE_BYTES);
    return client_connect(node);
}

/* The Fetch makes the answers large. */
static void ask(int client, int32_t size)
{
    uint8_t frames[256];
    size_t used = frame_empty(API_SHARE_FETCH, 1, "c", frames, sizeof frames);
    used += frame_fetch(2, size, 0, frames + used, sizeof frames - used);
    client_heartbeat(client, 0, 0);
    client_expect_heartbeat(client, 0, 0);
    client_send(client, frames, used);
}

TEST(it_is_late_until_the_answers_arrive)
{
    skip_without_packet_loss();
    struct node node;
    int client = begin(&node), unused = 0;
    assert_int_equal(lose_packets_above(client, SMALL_PACKET_BYTES), 0);
    ask(client, 2000);
    node_wait(&node, is_late, 1);
    assert_int_equal(setsockopt(client, SOL_SOCKET, SO_DETACH_FILTER, &unused, sizeof unused), 0);
    client_expect_answer(client, 1);
    client_expect_fetch(client, 2, 2000, 0);
    node_wait(&node, is_late, 0);
    (void)close(client);
    node_stop(&node);
}

TEST(it_stays_late_if_the_client_gives_up)
{
    skip_without_packet_loss();
    struct node node;
    int client = begin(&node);
    assert_int_equal(lose_packets_above(client, SMALL_PACKET_BYTES), 0);
    ask(client, 2000);
    node_wait(&node, is_late, 1);
    (void)close(client);
    node_wait(&node, node_connections, 0);
    assert_true(node.is_late);
    node_stop(&node);
}

/* As a consumer does that a large record has hung, and then killed. */
TEST(a_client_that_does_not_read_and_crashes_is_not_late)
{
    skip_without_packet_loss();
    struct node node, clock;
    int client = begin(&node), bad = begin(&clock);
    ask(client, LARGE_BYTES);
    /* The other node's looks show that this one has had as many. */
    assert_int_equal(lose_packets_above(bad, SMALL_PACKET_BYTES), 0);
    ask(bad, 2000);
    node_wait(&clock, was_late_twice, 1);
    (void)close(client);
    node_wait(&node, node_connections, 0);
    assert_false(node.is_late);
    (void)close(bad);
    node_stop(&node);
    node_stop(&clock);
}
