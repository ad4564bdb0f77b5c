/* SPDX-License-Identifier: Apache-2.0 */
/* Asks once whether a partition takes writes, for outages.c only. Inside the monitor. */
#ifndef BROKER_CLIENT_OUTAGE_PROBE_H
#define BROKER_CLIENT_OUTAGE_PROBE_H

#include "handle/ask/target.h"

struct outage_probe;

/* The error that a leader on this node would give a batch now. PENDING: another node has to be
 * asked. */
enum error outage_probe_here(struct broker *broker, struct client_target leader, int8_t acks);

/* `done` comes once, never from inside, and the probe is freed by then. Its error is one that a
 * batch would get too. NONE: the leader answers, and tells of no obstacle.
 *
 * In an outage the probe first has a client's copy of the catalog renewed. `is_urgent` ends the
 * pauses between the attempts to connect. */
struct outage_question {
    struct client_target leader;
    int8_t acks;
    int64_t timeout_ms;
    bool is_in_outage;
    bool is_urgent;
    void (*done)(void *context, enum error error);
    void *context;
};

struct outage_probe *outage_probe_start(struct broker *broker,
                                        const struct outage_question *question);

/* Makes a probe urgent. */
void outage_probe_hurry(struct outage_probe *probe);

/* Afterwards `done` does not come. Accepts NULL. */
void outage_probe_stop(struct outage_probe *probe);

#endif
