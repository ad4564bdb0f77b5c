/* SPDX-License-Identifier: Apache-2.0 */
/* The client and the steps of its broker. */
#include "client_fixture.h"

#include "base/byteorder.h"
#include "wire/frame.h"

#include <arpa/inet.h>
#include <cmocka.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

/* ---- the client ---- */

static enum error greet(void *context, struct greeting *greeting)
{
    struct world *world = context;
    uint8_t byte;
    (void)atomic_fetch_add(&world->greetings, 1);
    if (greeting->is_again && greeting->sasl_version == 2)
        (void)atomic_fetch_add(&world->renewals, 1);
    greeting->sasl_version = 2;
    if (world->greeting_waits &&
        (poll(&(struct pollfd){greeting->descriptor, POLLIN, 0}, 1, WAIT_MS) != 1 ||
         read(greeting->descriptor, &byte, 1) != 1))
        return failure_because(&greeting->failure, ERROR_NETWORK, "it hung up");
    int timeout_ms = world->user_timeout_ms;
    if (timeout_ms > 0)
        assert_int_equal(setsockopt(greeting->descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT,
                                    &timeout_ms, sizeof timeout_ms),
                         0);
    greeting->lifetime_ms = world->lifetime_ms;
    enum error error =
        (enum error)(greeting->is_again ? world->renewal_error : world->greeting_error);
    return error == ERROR_NONE ? error : failure_because(&greeting->failure, error, "bad password");
}

static bool address(void *context, int32_t node_id, char ret_host[PEER_HOST_BYTES],
                    uint16_t *ret_port)
{
    (void)snprintf(ret_host, PEER_HOST_BYTES, "127.0.0.1");
    *ret_port = (uint16_t)atomic_load(&((struct world *)context)->asker.port);
    return node_id == BROKER_ID;
}

static void reported(void *context, int32_t node_id, const char *host, uint16_t port,
                     const char *reason)
{
    struct world *world = context;
    (void)port;
    assert_int_equal(node_id, BROKER_ID);
    assert_string_equal(host, "127.0.0.1");
    world->troubles += reason != NULL;
    (void)snprintf(world->reason, sizeof world->reason, "%s", reason == NULL ? "" : reason);
}

void listen_anew(struct world *world)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    int small = 4096; /* So that a large request arrives only as fast as it is read. */
    world->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(world->listener, SOL_SOCKET, SO_RCVBUF, &small, sizeof small), 0);
    assert_int_equal(bind(world->listener, (struct sockaddr *)&at, size), 0);
    assert_int_equal(listen(world->listener, 512), 0);
    assert_int_equal(getsockname(world->listener, (struct sockaddr *)&at, &size), 0);
    world->asker.port = ntohs(at.sin_port);
}

void world_start(struct world *world, int64_t silence_ms, int64_t lane_idle_ms)
{
    *world = (struct world){0};
    listen_anew(world);
    assert_int_equal(monitor_new(1, NULL, NULL, &world->asker.monitor), ERROR_NONE);
    struct peers_options options = {
        .monitor = world->asker.monitor,
        .address = address,
        .context = world,
        .attempt_timeout_ms = silence_ms,
        .client = {.greet = greet,
                   .reported = reported,
                   .id = "laptop",
                   .lane_idle_ms = lane_idle_ms},
    };
    assert_int_equal(peers_open(&options, &world->asker.peers, NULL), ERROR_NONE);
}

void world_stop(struct world *world)
{
    asker_stop(&world->asker);
    (void)close(world->listener);
}

void beat_init(struct world *world, struct beat *beat, int32_t number, uint32_t lane)
{
    *beat = (struct beat){0};
    call_init(&beat->asked.call, peers_caller(world->asker.peers), api_find(API_HEARTBEAT),
              BROKER_ID, CALL_CONTROL, WAIT_MS);
    heartbeat_request_init(&beat->body);
    beat->body.generation_id = number;
    beat->asked.call.body = &beat->body;
    beat->asked.call.lane = lane;
    beat->asked.call.user = slice_of("User:ann");
}

void beat_start(struct world *world, struct beat *beat, int32_t number, uint32_t lane)
{
    beat_init(world, beat, number, lane);
    asked_begin(&world->asker, &beat->asked);
}

void reason_check(struct world *world, const char *part)
{
    monitor_enter(world->asker.monitor);
    if (strstr(world->reason, part) == NULL)
        assert_string_equal(world->reason, part);
    monitor_leave(world->asker.monitor);
}

/* ---- the broker ---- */

bool is_readable(int descriptor, int wait_ms)
{
    return poll(&(struct pollfd){descriptor, POLLIN, 0}, 1, wait_ms) == 1;
}

int connection_accept(struct world *world)
{
    assert_true(is_readable(world->listener, WAIT_MS));
    return accept(world->listener, NULL, NULL);
}

void bytes_read(int descriptor, uint8_t *bytes, size_t size)
{
    assert_true(is_readable(descriptor, WAIT_MS));
    assert_int_equal(recv(descriptor, bytes, size, MSG_WAITALL), size);
}

/* The end of an earlier loop's io_uring (libuv 1.45 and later) cuts a blocked send short. */
void bytes_send(int descriptor, const uint8_t *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t sent = send(descriptor, bytes + done, size - done, MSG_NOSIGNAL);
        assert_true(sent > 0);
        done += (size_t)sent;
    }
}

uint32_t request_read(int descriptor, int32_t number)
{
    uint8_t bytes[256];
    struct reader reader;
    struct frame_request header;
    struct heartbeat_request body;
    bytes_read(descriptor, bytes, 4);
    uint32_t size = load_be32(bytes);
    assert_in_range(size, 1, sizeof bytes);
    bytes_read(descriptor, bytes, size);
    reader_init(&reader, slice_from(bytes, size));
    assert_int_equal(frame_request_decode(&reader, &header), ERROR_NONE);
    assert_true(slice_equals(header.client_id, slice_of("laptop")));
    assert_int_equal(header.user.size, 0);
    if (number >= 0) {
        assert_int_equal(header.api->request.decode(&reader, header.version, NULL, &body), 0);
        assert_int_equal(body.generation_id, number);
    }
    return (uint32_t)header.correlation_id;
}

void response_write(int descriptor, uint32_t correlation_id)
{
    uint8_t bytes[16] = {0, 0, 0, 12};
    store_be32(bytes + 4, correlation_id);
    assert_int_equal(send(descriptor, bytes, sizeof bytes, MSG_NOSIGNAL), sizeof bytes);
}

void serve(int descriptor, struct beat *beat)
{
    response_write(descriptor, request_read(descriptor, beat->body.generation_id));
    assert_int_equal(asked_wait(&beat->asked), ERROR_NONE);
}

void end_wait(int descriptor)
{
    uint8_t byte;
    assert_true(is_readable(descriptor, WAIT_MS));
    assert_true(read(descriptor, &byte, 1) <= 0);
    (void)close(descriptor);
}

int connection_make(struct world *world)
{
    struct beat beat;
    beat_start(world, &beat, 0, 0);
    int descriptor = connection_accept(world);
    serve(descriptor, &beat);
    return descriptor;
}
