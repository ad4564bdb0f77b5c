/* SPDX-License-Identifier: Apache-2.0 */
/* Compares this node's clock with those of the other nodes every two seconds, and corrects the
 * executor's wall clock and its clock for expiry by the rules of clock_vote.h. Inside the monitor.
 *
 * Each node asks for itself, so the controller's clock counts no more than another. The question is
 * a heartbeat without a registration, which earlier releases answer with their clock too.
 *
 * The answers also say which nodes have a controller. They are small, so they tell that where
 * padded probes are lost. */
#ifndef REPLICATE_CORE_TIMEKEEPER_H
#define REPLICATE_CORE_TIMEKEEPER_H

#include "base/procedure.h"
#include "catalog/catalog.h"
#include "handle/cluster/clock_state.h"
#include "replicate/core/quorum.h"
#include "wire/call.h"

struct cluster_view;
struct timekeeper;

struct timekeeper_options {
    struct executor *executor;
    struct caller *caller; /* NULL: a cluster of one. */
    struct quorum *quorum; /* NULL with the caller. */
    const struct catalog *catalog;
    struct cluster_view *view; /* Its verdict is told when this node's clock is wrong. */
    int32_t node_id;
    int64_t call_timeout_ms;
};

/* Begins the first round. */
struct timekeeper *timekeeper_new(const struct timekeeper_options *options);

/* Waits until the first round is judged, for two seconds at most. */
enum error timekeeper_first_await(struct procedure *self, struct timekeeper *keeper);

const struct clock_state *timekeeper_state(const struct timekeeper *keeper);

/* These three accept NULL. The executor keeps the last corrections until the keeper is freed. */
void timekeeper_stop(struct timekeeper *keeper);
bool timekeeper_idle(const struct timekeeper *keeper);
void timekeeper_free(struct timekeeper *keeper);

#endif
