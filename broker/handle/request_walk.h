/* SPDX-License-Identifier: Apache-2.0 */
/* A handler works through its items in turns, so that other clients are served in between. The
 * first turn runs at once. Between two turns anything may change, so a step keeps no pointer into
 * the catalog or a coordinator.
 *
 *   request_walk_start --> step ... step | step ... step --> end --> finish --> the answer
 *
 * The walk holds the request (request_hold), and a step may add holds of its own. A cancelled
 * request is still worked through. A node that stops closes the connection instead.
 * While requests hold half of their share of memory, large walks go on one at a time, and
 * those that are cancelled fail. */
#ifndef BROKER_HANDLE_REQUEST_WALK_H
#define BROKER_HANDLE_REQUEST_WALK_H

#include "handle/request.h"

/* Costs are rough microseconds. */
enum { WALK_TURN_COST = 2000, WALK_LOOKUP_COST = 2, WALK_WRITE_COST = 30 };

struct request_walk {
    struct request *request;
    void *context;
    uint32_t count;
    uint32_t item_cost;
    /* False: out of memory; the connection is closed. If a step leaves request->lookup pending, all
     * steps of its turn come again after the disk has answered. */
    bool (*step)(struct request_walk *walk, uint32_t index);
    /* Comes once in the last turn, also with has_failed, which it may set. May be NULL. */
    void (*end)(struct request_walk *walk);
    /* Sorts or filters the answer, and touches only the request. It runs outside the monitor unless
     * the walk was short. False: out of memory. May be NULL. */
    bool (*finish)(struct request *request);

    uint32_t spent;  /* In this turn. A step adds the cost of a large item. */
    bool has_failed; /* A plan sets it if the answer could not be allocated. */
    bool is_long;    /* This is not the first turn. */

    uint32_t next;                     /* The first item of this turn. */
    size_t first_bytes, counted_bytes; /* The arena after one turn, and its growth since. */
    struct timer timer;
    struct work work;
};

/* Takes request->handler_state. */
void request_walk_start(struct request_walk plan);

/* The names of all topics in order, in the request's arena. NULL: out of memory. */
struct slice *request_topic_names(struct request *request, uint32_t *ret_count);

#endif
