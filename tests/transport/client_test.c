/* SPDX-License-Identifier: Apache-2.0 */
/* Peers as a Kafka client: lanes, logins, and brokers that are slow, silent or move. */
#include "client_fixture.h"

#include "base/byteorder.h"
#include "base/memory.h"
#include "tests/test.h"
#include "wire/api_api_versions.h"
#include "wire/api_metadata.h"
#include "wire/frame.h"

#include <time.h>
#include <unistd.h>

TEST(a_lane_holds_up_no_other_call_and_ends_with_its_own)
{
    struct world world;
    struct beat waiting, other;
    world_start(&world, 0, 0);
    int shared = connection_make(&world);
    beat_start(&world, &waiting, 1, 5);
    int lane = connection_accept(&world);
    (void)request_read(lane, 1);
    beat_start(&world, &other, 2, 0);
    serve(shared, &other);
    asked_cancel(&waiting.asked);
    assert_int_equal(asked_wait(&waiting.asked), ERROR_INTERRUPTED);
    end_wait(lane);

    beat_start(&world, &waiting, 3, 5);
    lane = connection_accept(&world);
    serve(lane, &waiting);
    beat_init(&world, &waiting, 4, 5);
    waiting.asked.call.timeout_ms = 20;
    asked_begin(&world.asker, &waiting.asked);
    (void)request_read(lane, 4);
    assert_int_equal(asked_wait(&waiting.asked), ERROR_REQUEST_TIMED_OUT);
    end_wait(lane);
    assert_int_equal(world.troubles, 0);
    world_stop(&world);
    end_wait(shared);
}

TEST(an_idle_lane_is_closed)
{
    struct world world;
    struct beat beat;
    world_start(&world, 0, 20);
    beat_start(&world, &beat, 1, 9);
    int lane = connection_accept(&world);
    serve(lane, &beat);
    end_wait(lane);
    world_stop(&world);
}

/* The greetings all wait, so this also sees their bound, and that closing cancels them. */
TEST(the_last_call_of_a_lane_closes_its_connection)
{
    struct world world;
    struct beat beat;
    world_start(&world, 0, 0);
    for (int32_t number = 1; number <= 2; number++) { /* The lane's next user gets a new one. */
        beat_init(&world, &beat, number, 9);
        beat.asked.call.ends_lane = true;
        asked_begin(&world.asker, &beat.asked);
        int lane = connection_accept(&world);
        serve(lane, &beat);
        end_wait(lane);
    }
    assert_int_equal(world.troubles, 0);
    world_stop(&world);
}

TEST(lanes_and_greetings_are_bounded)
{
    static struct beat beats[PEER_LANES_MAX + 1];
    struct world world;
    world_start(&world, 0, 0);
    world.greeting_waits = true;
    for (uint32_t i = 0; i <= PEER_LANES_MAX; i++)
        beat_start(&world, &beats[i], 1, i + 1);
    assert_int_equal(asked_wait(&beats[PEER_LANES_MAX].asked), ERROR_TOO_MANY_OPEN_FILES);
    reason_check(&world, "which is the limit");
    wait_for(&world.greetings, PEER_GREETINGS_MAX);
    asker_stop(&world.asker);
    assert_int_equal(world.greetings, PEER_GREETINGS_MAX);
    for (uint32_t i = 0; i < PEER_LANES_MAX; i++)
        assert_int_equal(asked_wait(&beats[i].asked), ERROR_CLOSING);
    (void)close(world.listener);
}

TEST(an_unused_lane_makes_room)
{
    int lanes[PEER_LANES_MAX + 1];
    struct world world;
    struct beat beat;
    world_start(&world, 0, 0);
    for (uint32_t i = 0; i <= PEER_LANES_MAX; i++) {
        beat_start(&world, &beat, 1, i + 1);
        lanes[i] = connection_accept(&world);
        serve(lanes[i], &beat);
    }
    end_wait(lanes[0]);
    assert_false(is_readable(lanes[1], 0));
    world_stop(&world);
    for (uint32_t i = 1; i <= PEER_LANES_MAX; i++)
        end_wait(lanes[i]);
}

TEST(a_refused_login_ends_calls_and_is_tried_again_later)
{
    struct world world;
    struct beat beat;
    world_start(&world, 0, 0);
    world.greeting_error = ERROR_SASL_AUTHENTICATION_FAILED;
    int calls = 0;
    for (; world.greetings < 2; calls++) {
        beat_start(&world, &beat, 1, (uint32_t)calls % 2);
        assert_int_equal(asked_wait(&beat.asked), ERROR_SASL_AUTHENTICATION_FAILED);
    }
    assert_true(calls > 2);
    reason_check(&world, "bad password");
    end_wait(connection_accept(&world));
    end_wait(connection_accept(&world));
    world.greeting_error = ERROR_NONE;
    for (beat_start(&world, &beat, 2, 0); !is_readable(world.listener, 1);) {
        if (!beat.asked.over)
            continue;
        assert_int_equal(asked_wait(&beat.asked), ERROR_SASL_AUTHENTICATION_FAILED);
        beat_start(&world, &beat, 2, 0);
    }
    int descriptor = connection_accept(&world);
    serve(descriptor, &beat);
    assert_string_equal(world.reason, "");
    world_stop(&world);
    end_wait(descriptor);
}

/* A later timer of the same thread shows that a lifetime of 50 ms is over. */
static void lifetime_wait(struct world *world)
{
    struct beat beat;
    beat_init(world, &beat, 1, 0);
    beat.asked.call.channel = CALL_READ;
    beat.asked.call.timeout_ms = 50;
    asked_begin(&world->asker, &beat.asked);
    int other = connection_accept(world);
    assert_int_not_equal(asked_wait(&beat.asked), ERROR_NONE);
    (void)close(other);
}

/* If the broker refuses the renewal, a new connection serves the calls. */
TEST(an_old_login_is_renewed_without_failing_or_reordering_calls)
{
    for (int is_refused = 0; is_refused <= 1; is_refused++) {
        struct world world;
        struct beat beats[3];
        world_start(&world, 0, 0);
        world.lifetime_ms = 50;
        world.renewal_error = is_refused ? ERROR_SASL_AUTHENTICATION_FAILED : ERROR_NONE;
        beat_start(&world, &beats[0], 0, 0);
        int descriptor = connection_accept(&world);
        uint32_t pending = request_read(descriptor, 0);
        world.lifetime_ms = 0;
        lifetime_wait(&world);
        beat_start(&world, &beats[1], 1, 0);
        beat_start(&world, &beats[2], 2, 0);
        assert_int_equal(world.renewals, 0);
        response_write(descriptor, pending);
        assert_int_equal(asked_wait(&beats[0].asked), ERROR_NONE);
        if (is_refused) {
            end_wait(descriptor);
            descriptor = connection_accept(&world);
        }
        serve(descriptor, &beats[1]);
        serve(descriptor, &beats[2]);
        assert_int_equal(world.renewals, 1);
        world_stop(&world);
        end_wait(descriptor);
    }
}

TEST(an_idle_lane_stays_and_logs_in_at_its_next_call)
{
    struct world world;
    struct beat beat;
    struct timespec start, end;
    world_start(&world, 0, 0);
    world.lifetime_ms = 50;
    (void)clock_gettime(CLOCK_MONOTONIC, &start);
    beat_start(&world, &beat, 1, 5);
    int lane = connection_accept(&world);
    serve(lane, &beat);
    wait_for(&world.renewals, 1);
    assert_false(is_readable(lane, 200));
    assert_int_equal(world.renewals, 1);
    for (; world.renewals < 2; serve(lane, &beat))
        beat_start(&world, &beat, 2, 5);
    (void)clock_gettime(CLOCK_MONOTONIC, &end);
    /* Kafka's pause between two renewals. */
    assert_true((end.tv_sec - start.tv_sec) * 1000 + (end.tv_nsec - start.tv_nsec) / 1000000 >=
                1000);
    world_stop(&world);
    end_wait(lane);
}

TEST(closing_ends_a_renewal)
{
    struct world world;
    struct beat beat;
    world_start(&world, 0, 0);
    world.lifetime_ms = 50;
    beat_start(&world, &beat, 1, 0);
    int descriptor = connection_accept(&world);
    uint32_t pending = request_read(descriptor, 1);
    world.greeting_waits = true;
    response_write(descriptor, pending);
    assert_int_equal(asked_wait(&beat.asked), ERROR_NONE);
    wait_for(&world.renewals, 1);
    beat_start(&world, &beat, 2, 0);
    world_stop(&world);
    assert_int_equal(asked_wait(&beat.asked), ERROR_CLOSING);
    end_wait(descriptor);
}

TEST(a_connection_closed_when_idle_costs_no_error)
{
    struct world world;
    world_start(&world, 0, 0);
    int descriptor = connection_make(&world);
    assert_int_equal(shutdown(descriptor, SHUT_WR), 0);
    end_wait(descriptor);
    descriptor = connection_make(&world);
    assert_int_equal(world.troubles, 0);
    world_stop(&world);
    end_wait(descriptor);
}

TEST(a_silent_broker_is_noticed)
{
    struct world world;
    struct beat beat;
    world_start(&world, 200, 0);
    int descriptor = connection_make(&world);
    beat_init(&world, &beat, 1, 0);
    beat.asked.call.timeout_ms = 10;
    asked_begin(&world.asker, &beat.asked);
    (void)request_read(descriptor, 1);
    assert_int_equal(asked_wait(&beat.asked), ERROR_REQUEST_TIMED_OUT);
    end_wait(descriptor);

    descriptor = connection_make(&world);
    beat_start(&world, &beat, 2, 0); /* This call's time is far from over. */
    (void)request_read(descriptor, 2);
    assert_int_equal(asked_wait(&beat.asked), ERROR_NETWORK);
    end_wait(descriptor);
    world_stop(&world);
    assert_string_equal(world.reason, "it does not answer");
}

/* The request and then the response each take longer than the silence that is allowed. */
TEST(a_slow_link_is_kept)
{
    enum { STEPS = 16, STEP_BYTES = 2000, STEP_MS = 40 };
    static uint8_t name[STEPS * STEP_BYTES], bytes[sizeof name + 256];
    struct world world;
    struct beat beat;
    world_start(&world, 500, 0);
    int descriptor = connection_make(&world);
    beat_init(&world, &beat, 1, 0);
    beat.body.group_id = slice_from(name, sizeof name);
    beat.asked.call.timeout_ms = 10;
    asked_begin(&world.asker, &beat.asked);
    assert_int_equal(asked_wait(&beat.asked), ERROR_REQUEST_TIMED_OUT);
    for (size_t i = 0; i < STEPS; i++) {
        assert_false(is_readable(world.listener, STEP_MS));
        bytes_read(descriptor, bytes + i * STEP_BYTES, STEP_BYTES);
    }
    bytes_read(descriptor, bytes + sizeof name, load_be32(bytes) + 4 - sizeof name);
    uint8_t response[STEPS] = {0, 0, 0, 12};
    memcpy(response + 4, bytes + 8, 4);
    for (size_t i = 0; i < STEPS; i++) {
        assert_false(is_readable(descriptor, STEP_MS));
        assert_int_equal(send(descriptor, response + i, 1, MSG_NOSIGNAL), 1);
    }
    beat_start(&world, &beat, 2, 0);
    serve(descriptor, &beat);
    assert_int_equal(world.troubles, 0);
    world_stop(&world);
    end_wait(descriptor);
}

TEST(a_broker_that_moves_is_followed)
{
    struct world world;
    struct beat beat;
    world_start(&world, 0, 0);
    int old = connection_make(&world);
    (void)close(world.listener);
    listen_anew(&world);
    uint8_t byte;
    for (beat_start(&world, &beat, 1, 0); recv(old, &byte, 1, MSG_PEEK) == 1;) {
        serve(old, &beat);
        assert_false(is_readable(world.listener, 20));
        beat_start(&world, &beat, 1, 0);
    }
    end_wait(old);
    int fresh = connection_accept(&world);
    serve(fresh, &beat);
    world_stop(&world);
    end_wait(fresh);
}

TEST(another_protocol_is_named)
{
    static const struct {
        const char *bytes;
        size_t size;
        const char *words;
    } cases[] = {
        {"\x15\x03\x03\x00\x02\x02\x50", 7, "it speaks TLS"},
        {"HTTP/1.1 400 Bad Request\r\n", 26, "it speaks HTTP"},
        {"SSH-2.0-OpenSSH\r\n", 17, "no Kafka broker"},
        {"\0\0\0\4pong", 8, "no Kafka broker"},
        {"", 0, "it wants TLS or a SASL login"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct world world;
        struct beat beat;
        world_start(&world, 0, 0);
        beat_start(&world, &beat, 1, 0);
        int descriptor = connection_accept(&world);
        (void)request_read(descriptor, 1);
        assert_int_equal(write(descriptor, cases[i].bytes, cases[i].size), cases[i].size);
        (void)close(descriptor);
        assert_int_equal(asked_wait(&beat.asked), ERROR_NETWORK);
        reason_check(&world, cases[i].words);
        world_stop(&world);
    }
}

TEST(an_old_brokers_refusal_of_api_versions_is_read)
{
    struct world world;
    struct asked asked = {0};
    struct api_versions_request body;
    world_start(&world, 0, 0);
    api_versions_request_init(&body);
    call_init(&asked.call, peers_caller(world.asker.peers), api_find(API_API_VERSIONS), BROKER_ID,
              CALL_CONTROL, WAIT_MS);
    asked.call.body = &body;
    asked_begin(&world.asker, &asked);
    int descriptor = connection_accept(&world);
    uint8_t bytes[] = {0, 0, 0, 16, 0, 0, 0, 0, 0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 2};
    store_be32(bytes + 4, request_read(descriptor, -1));
    bytes_send(descriptor, bytes, sizeof bytes);
    wait_flag(&asked.over);
    assert_int_equal(asked.call.error, ERROR_NONE);
    const struct api_versions_response *response = asked.call.response;
    assert_int_equal(response->error_code, 35);
    assert_int_equal(response->api_keys[0].max_version, 2);
    call_done(&asked.call);
    world_stop(&world);
    end_wait(descriptor);
}

TEST(metadata_may_have_more_elements_than_a_request)
{
    enum { TOPICS_AT = 16, PARTITIONS_AT = 25, REPLICAS_AT = 39 }; /* The counts in version 1. */
    static uint8_t bytes[REPLICAS_AT + 4 + 4 * READER_ELEMENTS_MAX + 4];
    struct world world;
    struct asked asked = {0};
    world_start(&world, 0, 0);
    call_init(&asked.call, peers_caller(world.asker.peers), api_find(API_METADATA), BROKER_ID,
              CALL_CONTROL, WAIT_MS);
    asked.call.version = 1;
    asked.call.body = &(struct metadata_request){0};
    asked_begin(&world.asker, &asked);
    int descriptor = connection_accept(&world);
    store_be32(bytes, sizeof bytes - 4);
    store_be32(bytes + 4, request_read(descriptor, -1));
    store_be32(bytes + TOPICS_AT, 1);
    store_be32(bytes + PARTITIONS_AT, 1);
    store_be32(bytes + REPLICAS_AT, READER_ELEMENTS_MAX);
    bytes_send(descriptor, bytes, sizeof bytes);
    assert_int_equal(asked_wait(&asked), ERROR_NONE);
    world_stop(&world);
    end_wait(descriptor);
}

/* The broker never answers: the call ends for lack of memory, or by its time. */
TEST(refused_memory_ends_a_call_and_nothing_else)
{
    for (long countdown = 0, fired = 1; fired; countdown++) {
        struct world world;
        struct beat beat;
        world_start(&world, 0, 0);
        memory_fault_arm(countdown);
        beat_init(&world, &beat, 1, 3);
        beat.asked.call.timeout_ms = 100;
        asked_begin(&world.asker, &beat.asked);
        assert_int_not_equal(asked_wait(&beat.asked), ERROR_NONE);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        world_stop(&world);
        assert_true(countdown < 100);
    }
}

/* ---- quotas ---- */

enum { THROTTLE_MS = 600, SHORT_MS = 50 }; /* The second is for calls and for silence. */

static void throttle_write(int descriptor, uint32_t correlation_id, uint32_t ms)
{
    uint8_t bytes[16] = {0, 0, 0, 12};
    store_be32(bytes + 4, correlation_id);
    store_be32(bytes + 9, ms);
    bytes_send(descriptor, bytes, sizeof bytes);
}

static int64_t real_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

TEST(a_throttle_holds_calls_and_counts_against_no_deadline)
{
    for (uint32_t lane = 0; lane < 2; lane++) {
        struct world world;
        struct beat first, held;
        world_start(&world, 0, 0);
        beat_start(&world, &first, 1, lane);
        int descriptor = connection_accept(&world);
        uint32_t id = request_read(descriptor, 1);
        int64_t begun_ms = real_ms();
        throttle_write(descriptor, id, THROTTLE_MS);
        assert_int_equal(asked_wait(&first.asked), ERROR_NONE);
        beat_init(&world, &held, 2, lane);
        held.asked.call.timeout_ms = SHORT_MS;
        asked_begin(&world.asker, &held.asked);
        /* It is sent after the throttle, and then still has a deadline. */
        (void)request_read(descriptor, 2);
        assert_true(real_ms() - begun_ms >= THROTTLE_MS - SHORT_MS);
        assert_int_equal(asked_wait(&held.asked), ERROR_REQUEST_TIMED_OUT);
        world_stop(&world);
        (void)close(descriptor);
    }
}

/* The throttle comes in the answer to a cancelled call, and another request is under way. */
TEST(a_throttled_connection_is_not_dead)
{
    struct world world;
    struct beat cancelled, behind;
    world_start(&world, 4 * SHORT_MS, 0); /* Six times that is death. */
    int descriptor = connection_make(&world);
    beat_start(&world, &cancelled, 1, 0);
    beat_start(&world, &behind, 2, 0);
    uint32_t first = request_read(descriptor, 1), second = request_read(descriptor, 2);
    asked_cancel(&cancelled.asked);
    assert_int_equal(asked_wait(&cancelled.asked), ERROR_INTERRUPTED);
    throttle_write(descriptor, first, 3 * THROTTLE_MS);
    assert_false(is_readable(descriptor, 3 * THROTTLE_MS)); /* Nor is it closed. */
    response_write(descriptor, second);
    assert_int_equal(asked_wait(&behind.asked), ERROR_NONE);
    assert_int_equal(world.troubles, 0);
    world_stop(&world);
    end_wait(descriptor);
}

TEST(a_throttle_ends_with_its_connection)
{
    struct world world;
    struct beat beat, other;
    world_start(&world, 0, 0);
    int descriptor = connection_make(&world);
    beat_start(&world, &beat, 1, 0);
    throttle_write(descriptor, request_read(descriptor, 1), INT32_MAX);
    assert_int_equal(asked_wait(&beat.asked), ERROR_NONE);
    beat_start(&world, &beat, 2, 0);
    beat_start(&world, &other, 3, 5);
    int lane = connection_accept(&world);
    serve(lane, &other);
    assert_false(is_readable(descriptor, 0));
    (void)close(descriptor);
    descriptor = connection_accept(&world);
    serve(descriptor, &beat);
    world_stop(&world);
    end_wait(descriptor);
    end_wait(lane);
}
