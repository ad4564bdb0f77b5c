/* SPDX-License-Identifier: Apache-2.0 */
/* Lanes of replication on threads of their own, over real sockets and TLS. */
#include "replicate/peer/lane_threads.h"

#include "base/memory.h"
#include "tests/test.h"
#include "tests/transport/peer_fixture.h"

#include <stdio.h>

enum { LANES = 4, CALLS = 40, BYTES = 200000 };

struct world {
    struct answerer answerer;
    struct asker asker;
    struct lane_threads threads;
    atomic_int held;
    atomic_bool released;
};

struct reading {
    struct asked asked;
    struct world *world;
    char thread[16];
};

static int setup(void **state)
{
    struct world *world = *state = memory_allocate(sizeof *world);
    assert_non_null(world);
    answerer_init(&world->answerer);
    answerer_start(&world->answerer);
    asker_init(&world->asker, world->answerer.port);
    asker_start(&world->asker);
    assert_int_equal(lane_threads_open(&world->threads, &world->asker.options, NULL), ERROR_NONE);
    return 0;
}

static void threads_close(struct world *world)
{
    if (world->threads.closed == NULL)
        lane_threads_close(&world->threads, asker_closed, &world->asker);
    wait_flag(&world->asker.closed);
}

static int teardown(void **state)
{
    struct world *world = *state;
    threads_close(world);
    lane_threads_done(&world->threads);
    asker_stop(&world->asker);
    answerer_stop(&world->answerer);
    memory_free(world);
    return 0;
}

FIXTURE(setup, teardown);

/* Holds a lane's thread, as a long stream of records does. */
static void arrived(struct call *call)
{
    struct reading *reading = container_of(call, struct reading, asked.call);
    (void)pthread_getname_np(pthread_self(), reading->thread, sizeof reading->thread);
    if (call->lane == 0)
        return;
    reading->world->held++;
    wait_flag(&reading->world->released);
}

static void read_start(struct world *world, struct reading *reading, uint32_t lane)
{
    struct call *call = &reading->asked.call;
    *reading = (struct reading){.world = world};
    call_init(call, &world->threads.caller, api_find(API_TEXT_READ), 2,
              lane == 0 ? CALL_CONTROL : CALL_REPLICA, 60000);
    text_read_request_init(&reading->asked.body.text_read);
    reading->asked.body.text_read.max_bytes = BYTES;
    call->body = &reading->asked.body;
    call->lane = lane;
    call->arrived = arrived;
    asked_begin(&world->asker, &reading->asked);
}

TEST(lanes_run_side_by_side_and_hold_no_heartbeat_up)
{
    struct world *world = *state;
    struct reading bulk[CALLS], heartbeat;
    assert_int_equal(world->threads.open_count, 1);
    for (uint32_t i = 0; i < CALLS; i++)
        read_start(world, &bulk[i], 1 + i % LANES);
    wait_for(&world->held, LANES);
    read_start(world, &heartbeat, 0);
    assert_int_equal(asked_wait(&heartbeat.asked), ERROR_NONE);
    assert_string_equal(heartbeat.thread, "peers");
    world->released = true;
    for (uint32_t i = 0; i < CALLS; i++) {
        char name[24];
        (void)snprintf(name, sizeof name, "replica-%u", 1 + i % LANES);
        assert_int_equal(asked_wait(&bulk[i].asked), ERROR_NONE);
        assert_string_equal(bulk[i].thread, name);
    }
    assert_int_equal(world->threads.open_count, 1 + LANES);
}

TEST(a_call_is_cancelled_in_its_lane)
{
    struct world *world = *state;
    struct reading first, second;
    read_start(world, &first, 1);
    wait_for(&world->held, 1);
    read_start(world, &second, 1);
    asked_cancel(&second.asked);
    assert_int_equal(asked_wait(&second.asked), ERROR_INTERRUPTED);
    world->released = true;
    assert_int_equal(asked_wait(&first.asked), ERROR_NONE);
}

TEST(closing_ends_every_call_and_starts_no_thread)
{
    struct world *world = *state;
    struct reading bulk[CALLS];
    world->released = true;
    for (uint32_t i = 0; i < CALLS; i++)
        read_start(world, &bulk[i], i % LANES);
    threads_close(world);
    for (uint32_t i = 0; i < CALLS; i++) {
        enum error error = asked_wait(&bulk[i].asked);
        assert_true(error == ERROR_NONE || error == ERROR_CLOSING);
    }
    read_start(world, &bulk[0], LANES);
    assert_int_equal(asked_wait(&bulk[0].asked), ERROR_CLOSING);
    assert_null(world->threads.peers[LANES]);
}

TEST(a_refused_thread_is_tried_again)
{
    struct world *world = *state;
    struct reading reading;
    world->released = true;
    memory_fault_arm(0);
    read_start(world, &reading, 1);
    memory_fault_arm(-1);
    assert_int_equal(asked_wait(&reading.asked), ERROR_OUT_OF_MEMORY);
    read_start(world, &reading, 1);
    assert_int_equal(asked_wait(&reading.asked), ERROR_NONE);
}
