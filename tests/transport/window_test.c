/* SPDX-License-Identifier: Apache-2.0 */
/* A client's request waits at a closed TCP window, for longer than TCP_USER_TIMEOUT. */
#include "client_fixture.h"

#include "base/byteorder.h"
#include "tests/net/packet_loss.h"
#include "tests/test.h"

#include <poll.h>
#include <unistd.h>

enum { TIMEOUT_MS = 2000, THROTTLE_MS = 120000, REQUEST_BYTES = 30000 };

struct throttled {
    struct world world;
    struct beat first, large;
    int descriptor;
};

/* The large request is under way when the throttle comes. */
static void throttled_start(struct throttled *one)
{
    static const char name[REQUEST_BYTES];
    uint8_t response[16] = {0, 0, 0, 12};
    world_start(&one->world, 0, 0);
    one->world.user_timeout_ms = TIMEOUT_MS;
    beat_start(&one->world, &one->first, 1, 0);
    one->descriptor = connection_accept(&one->world);
    store_be32(response + 4, request_read(one->descriptor, 1));
    store_be32(response + 9, THROTTLE_MS);
    beat_init(&one->world, &one->large, 2, 0);
    one->large.body.group_id = slice_from(name, sizeof name);
    asked_begin(&one->world.asker, &one->large.asked);
    assert_true(is_readable(one->descriptor, WAIT_MS));
    bytes_send(one->descriptor, response, sizeof response);
    assert_int_equal(asked_wait(&one->first.asked), ERROR_NONE);
}

/* Three links wait at the same time, to keep the test short. */
TEST(only_a_dead_link_ends_the_wait)
{
    static struct throttled sound, cut, unthrottled;
    static uint8_t request[2 * REQUEST_BYTES];
    skip_without_packet_loss();
    throttled_start(&sound);
    throttled_start(&cut);
    assert_int_equal(lose_packets_above(cut.descriptor, 0), 0);
    world_start(&unthrottled.world, 0, 0);
    unthrottled.world.user_timeout_ms = TIMEOUT_MS;
    unthrottled.descriptor = connection_make(&unthrottled.world);
    assert_int_equal(lose_packets_above(unthrottled.descriptor, 0), 0);
    beat_start(&unthrottled.world, &unthrottled.first, 1, 0);
    assert_int_equal(poll(NULL, 0, 2 * TIMEOUT_MS), 0); /* The broker reads nothing. */
    assert_int_equal(asked_wait(&cut.large.asked), ERROR_NETWORK);
    assert_int_equal(asked_wait(&unthrottled.first.asked), ERROR_NETWORK);
    reason_check(&unthrottled.world, "timed out");

    bytes_read(sound.descriptor, request, 4);
    bytes_read(sound.descriptor, request, load_be32(request));
    response_write(sound.descriptor, load_be32(request + 4));
    assert_int_equal(asked_wait(&sound.large.asked), ERROR_NONE);
    assert_int_equal(sound.world.greetings, 1);
    world_stop(&sound.world);
    world_stop(&cut.world);
    world_stop(&unthrottled.world);
    (void)close(sound.descriptor);
    (void)close(cut.descriptor);
    (void)close(unthrottled.descriptor);
}
