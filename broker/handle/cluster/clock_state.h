/* SPDX-License-Identifier: Apache-2.0 */
/* What a node knows about its own clock and those of other nodes. replicate/core/clock_vote.h
 * decides it. */
#ifndef BROKER_HANDLE_CLUSTER_CLOCK_STATE_H
#define BROKER_HANDLE_CLUSTER_CLOCK_STATE_H

#include <stdbool.h>
#include <stdint.h>

struct broker;

enum {
    CLOCKS_MAX = 9, /* A node compares this many clocks at most, its own included. */
    CLOCKS_APART_MS = 10000,
    CLOCK_WAIT_MS = 3600000 /* The longest time that expiry waits for a doubted clock. */
};

enum clock_doubt {
    CLOCK_DOUBT_NONE,
    CLOCK_DOUBT_JUMPED,     /* The node is alone, and its clock has jumped. */
    CLOCK_DOUBT_UNCONFIRMED /* No majority has agreed on the time since the node started. */
};

struct wrong_clock {
    int32_t node_id;
    int64_t ahead_ms; /* Negative: behind. */
};

struct clock_state {
    bool is_confirmed; /* A majority has agreed on the node's time, now or earlier. */
    enum clock_doubt doubt;
    int64_t doubt_since_ms; /* Monotonic. */
    int64_t wait_ms;        /* The doubt ends this long after it began. */
    int64_t jump_ms;
    struct wrong_clock wrong[CLOCKS_MAX]; /* The clocks that are far from the node's time. */
    uint32_t wrong_count;
};

/* 0: that node's clock is not known to be wrong. */
static inline int64_t clock_state_ahead_ms(const struct clock_state *state, int32_t node_id)
{
    for (uint32_t i = 0; i < state->wrong_count; i++) {
        if (state->wrong[i].node_id == node_id)
            return state->wrong[i].ahead_ms;
    }
    return 0;
}

/* How far the node's wall clock may be ahead of the true time. A node that doubts its clock stamps
 * with the latest candidate, and this is the distance to the earliest. */
int64_t clock_uncertainty_ms(const struct broker *broker);

/* The wall clock, or the earliest candidate while the node doubts it. A reader's "ten minutes ago"
 * counts from here, so that a doubt hides no record. */
int64_t clock_earliest_ms(const struct broker *broker);

/* Whether the system clock has jumped ahead since the last comparison with the other nodes. */
bool clock_awaits_comparison(const struct broker *broker);

#endif
