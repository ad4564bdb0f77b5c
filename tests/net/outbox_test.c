/* SPDX-License-Identifier: Apache-2.0 */
/* File ranges and memory leave together, whole, and are let go of exactly once. */
#include "cold_disk.h"
#include "tests/test.h"

#include <unistd.h>

/* Ranges of all sizes arrive byte for byte between other answers. */
TEST(file_ranges_arrive_intact)
{
    static const int32_t sizes[] = {1, 100, 4096, 65536, 1000000, 3 << 20};
    struct node node;
    struct net_limits limits = node_limits();
    node_start(&node, &limits);
    node_file_make(&node, 4 << 20);
    int client = client_connect(&node);
    int32_t id = 0;
    uint8_t frame[128];
    for (int32_t i = 0; i < 6; i++) {
        client_send(client, frame, frame_fetch(id++, sizes[i], i * 1000, frame, sizeof frame));
        client_heartbeat(client, id++, 3);
    }
    id = 0;
    for (int32_t i = 0; i < 6; i++) {
        client_expect_fetch(client, id++, (size_t)sizes[i], (size_t)i * 1000);
        client_expect_heartbeat(client, id++, 3);
    }
    assert_int_equal(atomic_load(&node.holders_released), 1 + 5 * 3);
    (void)close(client);
    node_stop(&node);
}

static int holders_given(struct node *node)
{
    return atomic_load(&node->holders_given);
}

static int holders(struct node *node)
{
    return atomic_load(&node->holders_released);
}

/* A client that goes away in the middle of its answers: what they hold is let go of once. */
TEST(closing_in_the_middle_releases_every_holder)
{
    struct node node;
    struct net_limits limits = node_limits();
    limits.connection_bytes_max = (size_t)1 << 30;
    node_start(&node, &limits);
    node_file_make(&node, 16 << 20);
    int client = client_connect(&node);
    uint8_t frame[128];
    for (int32_t i = 0; i < 8; i++)
        client_send(client, frame, frame_fetch(i, 16 << 20, 0, frame, sizeof frame));
    uint8_t some[1000];
    assert_true(client_read(client, some, sizeof some));
    node_wait(&node, holders_given, 24);
    (void)close(client);
    node_wait(&node, node_connections, 0);
    node_wait(&node, holders, 24);
    node_stop(&node);
    assert_int_equal(atomic_load(&node.holders_released), 24);
}

/* A range beyond the end of the file cannot be sent: the connection closes, others go on. */
TEST(a_range_that_is_not_there_closes_the_connection)
{
    struct node node;
    struct net_limits limits = node_limits();
    node_start(&node, &limits);
    node_file_make(&node, 1000);
    int client = client_connect(&node);
    int other = client_connect(&node);
    uint8_t frame[128];
    client_send(client, frame, frame_fetch(1, 5000, 0, frame, sizeof frame));
    uint8_t byte;
    while (client_read(client, &byte, 1))
        ;
    client_heartbeat(other, 1, 4);
    client_expect_heartbeat(other, 1, 4);
    node_wait(&node, node_connections, 1);
    assert_int_equal(atomic_load(&node.holders_released), 3);
    (void)close(client);
    (void)close(other);
    node_stop(&node);
}

/* acks=0 is not answered; the next request is. When it failed the connection closes. */
TEST(unanswered_requests_leave_no_gap)
{
    struct node node;
    struct net_limits limits = node_limits();
    node_start(&node, &limits);
    int client = client_connect(&node);
    uint8_t frame[256];
    client_heartbeat(client, 1, 1);
    client_send(client, frame, frame_produce(2, 0, 1, 10, frame, sizeof frame));
    client_heartbeat(client, 3, 3);
    client_expect_heartbeat(client, 1, 1);
    client_expect_heartbeat(client, 3, 3);
    client_send(client, frame, frame_produce(4, 0, -1, 10, frame, sizeof frame));
    assert_true(client_is_closed(client));
    (void)close(client);
    node_stop(&node);
}

/* Returns a client whose fetch waits for the disk. The one loop has served others meanwhile. */
static int cold_fetch_begin(struct node *node, int32_t size)
{
    struct net_limits limits = node_limits();
    limits.io_threads = 1;
    node_start(node, &limits);
    node_file_make(node, (size_t)size);
    cold_disk_begin(node, 0);
    int client = client_connect(node), other = client_connect(node);
    uint8_t frames[256];
    size_t used = frame_heartbeat(1, 3, frames, sizeof frames);
    client_send(client, frames,
                used + frame_fetch(2, size, 0, frames + used, sizeof frames - used));
    node_wait(node, cold_disk_loads, 1);
    client_expect_heartbeat(client, 1, 3);
    client_heartbeat(other, 1, 4);
    client_expect_heartbeat(other, 1, 4);
    (void)close(other);
    node_wait(node, node_connections, 1);
    return client;
}

TEST(others_are_served_while_a_fetch_waits_for_the_disk)
{
    for (int32_t size = 5; size < 8 << 20; size *= 100) {
        struct node node;
        int client = cold_fetch_begin(&node, size);
        storage_note_cut(node.file, (uint64_t)size); /* Behind the answer's records. */
        client_heartbeat(client, 3, 5);
        cold_disk_release(ERROR_NONE);
        client_expect_fetch(client, 2, (size_t)size, 0);
        client_expect_heartbeat(client, 3, 5);
        (void)close(client);
        node_stop(&node);
    }
}

TEST(a_fault_during_a_load_leaves_the_answer_incomplete)
{
    enum { FAILS, SHRINKS, IS_REWRITTEN, FAULTS, SMALL = 3000, LARGE = 300000 };
    static uint8_t answer[LARGE];
    for (int i = 0; i < 2 * FAULTS; i++) {
        struct node node;
        size_t size = i < FAULTS ? SMALL : LARGE;
        int client = cold_fetch_begin(&node, (int32_t)size);
        if (i % FAULTS == SHRINKS)
            assert_int_equal(storage_truncate(node.file, size / 2), ERROR_NONE);
        if (i % FAULTS == IS_REWRITTEN)
            storage_note_cut(node.file, size / 2);
        cold_disk_release(i % FAULTS == FAILS ? ERROR_STORAGE : ERROR_NONE);
        assert_false(client_read(client, answer, size));
        node_wait(&node, holders, 3);
        (void)close(client);
        node_stop(&node);
    }
}

TEST(a_load_keeps_the_files_of_a_closed_connection)
{
    struct node node;
    int client = cold_fetch_begin(&node, 300000);
    client_heartbeat(client, 3, -1);
    node_wait(&node, node_parked, 1);
    (void)close(client); /* The unread start of the answer makes it a reset. */
    node_wait(&node, node_cancelled, 1);
    assert_int_equal(holders(&node), 0);
    cold_disk_release(ERROR_NONE);
    node_wait(&node, node_connections, 0);
    assert_int_equal(holders(&node), 3);
    node_stop(&node);
}
