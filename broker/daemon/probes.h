/* SPDX-License-Identifier: Apache-2.0 */
/* /livez and /readyz. The control loop leaves its verdict here, and the handlers only read it. So
 * they answer while the node is busy or stuck. Any thread. */
#ifndef BROKER_DAEMON_PROBES_H
#define BROKER_DAEMON_PROBES_H

#include "http/route.h"

#include <pthread.h>

enum {
    PROBES_REASON_BYTES = 500,
    PROBES_STUCK_MS = 30 * 1000,
    /* Starting and stopping do some disk work on the control loop, and a restart would repeat it.
     */
    PROBES_STUCK_OUTSIDE_SERVICE_MS = 10 * 60 * 1000,
};

struct probes {
    pthread_mutex_t mutex;
    char reason[PROBES_REASON_BYTES]; /* Why the node is not ready; empty: it is. */
    bool serves;
    int64_t beat_ms; /* CLOCK_MONOTONIC */
};

/* The context of its handlers is a struct probes. */
extern const struct http_table probes_routes;

/* Alive, and not ready. */
void probes_init(struct probes *probes);

/* The node is not stuck. A node that `serves` has to say so every few seconds. */
void probes_beat(struct probes *probes, bool serves);

void probes_set_ready(struct probes *probes);
void probes_set_unready(struct probes *probes, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
