/* SPDX-License-Identifier: Apache-2.0 */
/* Node 1 of broker_fixture.h, and other nodes whose answers the test gives. */
#ifndef TESTS_CLIENT_PEER_FIXTURE_H
#define TESTS_CLIENT_PEER_FIXTURE_H

#include "handle/ask/request.h"
#include "handle/broker_fixture.h"

struct peers {
    struct caller caller;
    struct broker_fixture *f;
    struct list calls; /* Not answered yet, the oldest first. */
    uint32_t started;
};

void peers_begin(struct peers *peers, struct broker_fixture *f);

/* The oldest open call; the test fails if there is none. */
struct call *peers_call(struct peers *peers);

/* Gives the oldest call an initialised response, which the test fills before peers_end. */
void *peers_response(struct peers *peers);

/* Ends the oldest call, and runs what follows without letting time pass. */
void peers_end(struct peers *peers, enum error error);

/* Answers the oldest call, a Produce. */
void peers_answer_produce(struct peers *peers, enum error error);

/* A `done` that counts its calls in the int at request->context. */
void count_done(struct client_request *request);
/* The same for callbacks that are given the context. */
void count_context(void *context);

#endif
