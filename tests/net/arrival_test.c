/* SPDX-License-Identifier: Apache-2.0 */
/* A connection is late if the network loses its answers, and not if the client is at fault. */
#include "node.h"
#include "tests/test.h"

#include <linux/filter.h>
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

/* The client's system neither takes nor acknowledges them. */
static void lose_large_packets(int client)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0),
        BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, SMALL_PACKET_BYTES, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    };
    struct sock_fprog filter = {sizeof steps / sizeof steps[0], steps};
    assert_int_equal(setsockopt(client, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter), 0);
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
    struct node node;
    int client = begin(&node), unused = 0;
    lose_large_packets(client);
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
    struct node node;
    int client = begin(&node);
    lose_large_packets(client);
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
    struct node node, clock;
    int client = begin(&node), bad = begin(&clock);
    ask(client, LARGE_BYTES);
    lose_large_packets(bad); /* The other node's looks show that this one has had as many. */
    ask(bad, 2000);
    node_wait(&clock, was_late_twice, 1);
    (void)close(client);
    node_wait(&node, node_connections, 0);
    assert_false(node.is_late);
    (void)close(bad);
    node_stop(&node);
    node_stop(&clock);
}
