/* SPDX-License-Identifier: Apache-2.0 */
/* Which requests of a connection wait for the earlier ones, and which run beside them. */
#include "node.h"

#include <cmocka.h>
#include <sys/socket.h>
#include <unistd.h>

struct run {
    struct node node;
    int client;
    int32_t answered;
};

enum { END = -1 };

/* One write, so the node reads the requests together, and starts in one stay in the monitor all
 * that it may. Every request waits in its handler. */
static void begin(struct run *run, const char *client_id, const int *keys)
{
    struct net_limits limits = node_limits();
    node_start(&run->node, &limits);
    monitor_enter(run->node.monitor);
    run->node.parks_produce = true;
    monitor_leave(run->node.monitor);
    run->client = client_connect(&run->node);
    run->answered = 0;
    uint8_t frames[1024];
    size_t size = 0;
    for (int32_t i = 0; keys[i] != END; i++) {
        uint8_t *at = frames + size;
        size_t room = sizeof frames - size;
        if (keys[i] == API_HEARTBEAT)
            size += frame_heartbeat(i, -1, at, room);
        else if (keys[i] == API_PRODUCE)
            size += frame_produce(i, -1, 1, 1, at, room);
        else
            size += frame_empty((int16_t)keys[i], i, client_id, at, room);
    }
    client_send(run->client, frames, size);
}

static int any_parked(struct node *node)
{
    return node_parked(node) > 0;
}

/* Exactly so many run now. They are answered. */
static void expect_together(struct run *run, int count)
{
    node_wait(&run->node, any_parked, true);
    assert_int_equal(node_parked(&run->node), count);
    node_answer_parked(&run->node);
    for (int i = 0; i < count; i++)
        client_expect_answer(run->client, run->answered++);
}

static void end(struct run *run)
{
    (void)close(run->client);
    node_wait(&run->node, node_connections, 0);
    node_stop(&run->node);
}

static void a_request_starts_when_the_change_before_it_is_done(void **state)
{
    struct run *run = *state;
    begin(run, "test",
          (const int[]){API_DELETE_RECORDS, API_DELETE_RECORDS, API_PRODUCE, API_HEARTBEAT, END});
    for (int i = 0; i < 4; i++)
        expect_together(run, 1);
    end(run);
}

static void appends_overlap_only_with_their_own_kind(void **state)
{
    struct run *run = *state;
    begin(run, "test",
          (const int[]){API_PRODUCE, API_PRODUCE, API_PRODUCE, API_OFFSET_COMMIT, API_OFFSET_COMMIT,
                        API_PRODUCE, END});
    expect_together(run, 3);
    expect_together(run, 2);
    expect_together(run, 1);
    end(run);
}

/* The last Produce must not overtake the requests that wait for the first. */
static void a_request_that_changes_nothing_holds_nothing_back(void **state)
{
    struct run *run = *state;
    begin(run, "test", (const int[]){API_PRODUCE, API_HEARTBEAT, API_HEARTBEAT, API_PRODUCE, END});
    expect_together(run, 1);
    expect_together(run, 3);
    end(run);
}

static void the_requests_of_a_mount_run_side_by_side(void **state)
{
    struct run *run = *state;
    begin(run, "topicfs-mount",
          (const int[]){API_OFFSET_COMMIT, API_DELETE_RECORDS, API_OFFSET_COMMIT, END});
    expect_together(run, 3);
    end(run);
}

/* The Heartbeat starts only after the client has gone silent, and must not wait for news then. */
static void a_held_request_is_cancelled_with_the_others(void **state)
{
    struct run *run = *state;
    begin(run, "test", (const int[]){API_DELETE_RECORDS, API_HEARTBEAT, API_PRODUCE, END});
    assert_int_equal(shutdown(run->client, SHUT_WR), 0);
    client_expect_answer(run->client, run->answered++);
    client_expect_heartbeat(run->client, run->answered++, NODE_CANCELLED_CODE);
    expect_together(run, 1);
    assert_true(client_is_closed(run->client));
    end(run);
}

static void a_reset_drops_the_held_requests(void **state)
{
    struct run *run = *state;
    begin(run, "test", (const int[]){API_PRODUCE, API_DELETE_RECORDS, API_HEARTBEAT, END});
    node_wait(&run->node, any_parked, true);
    struct linger reset = {.l_onoff = 1};
    assert_int_equal(setsockopt(run->client, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    (void)close(run->client);
    node_wait(&run->node, node_connections, 0);
    assert_int_equal(node_cancelled(&run->node), 1);
    node_stop(&run->node);
}

int main(void)
{
    static struct run run;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(a_request_starts_when_the_change_before_it_is_done, &run),
        cmocka_unit_test_prestate(appends_overlap_only_with_their_own_kind, &run),
        cmocka_unit_test_prestate(a_request_that_changes_nothing_holds_nothing_back, &run),
        cmocka_unit_test_prestate(the_requests_of_a_mount_run_side_by_side, &run),
        cmocka_unit_test_prestate(a_held_request_is_cancelled_with_the_others, &run),
        cmocka_unit_test_prestate(a_reset_drops_the_held_requests, &run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
