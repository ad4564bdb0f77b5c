/* SPDX-License-Identifier: Apache-2.0 */
/* Peers as a Kafka client. The test's own thread is the broker: it accepts, reads and answers, so
 * every step is in a known order. A request is a Heartbeat, and its generation is its number. */
#ifndef TESTS_TRANSPORT_CLIENT_FIXTURE_H
#define TESTS_TRANSPORT_CLIENT_FIXTURE_H

#include "peer_fixture.h"

#include "transport/state.h"
#include "wire/api_heartbeat.h"

enum { WAIT_MS = 20000, BROKER_ID = 7 };

struct world {
    struct asker asker; /* Only its monitor, peers and port are used. */
    int listener;
    atomic_int greetings;
    atomic_int renewals; /* The greetings on a connection that had one before. */
    atomic_int renewal_error;
    atomic_int greeting_error;
    atomic_bool greeting_waits; /* For a byte from the broker. */
    atomic_long lifetime_ms;
    atomic_int user_timeout_ms; /* For TCP_USER_TIMEOUT; 0: it stays as the dial has set it. */
    int troubles;               /* These two inside the monitor. */
    char reason[PEER_REASON_BYTES];
};

struct beat {
    struct asked asked;
    struct heartbeat_request body;
};

/* ---- the client ---- */

void listen_anew(struct world *world);
void world_start(struct world *world, int64_t silence_ms, int64_t lane_idle_ms);
void world_stop(struct world *world);
void beat_init(struct world *world, struct beat *beat, int32_t number, uint32_t lane);
void beat_start(struct world *world, struct beat *beat, int32_t number, uint32_t lane);
void reason_check(struct world *world, const char *part);

/* ---- the broker ---- */

bool is_readable(int descriptor, int wait_ms);
int connection_accept(struct world *world);
void bytes_read(int descriptor, uint8_t *bytes, size_t size);
void bytes_send(int descriptor, const uint8_t *bytes, size_t size);
/* Gives the correlation id. A negative `number`: any request. */
uint32_t request_read(int descriptor, int32_t number);
void response_write(int descriptor, uint32_t correlation_id);
void serve(int descriptor, struct beat *beat);
void end_wait(int descriptor);
/* A connection that has served a call. */
int connection_make(struct world *world);

#endif
