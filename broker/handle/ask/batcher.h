/* SPDX-License-Identifier: Apache-2.0 */
/* Takes many items to their nodes, with one request for the items of a node.
 *
 *   batcher_init -> batcher_add... -> batcher_start
 *
 *     .-> target_of -> the node's queue -> fill -> the request -> read_answer -> conclude --> done
 *     '------------------------ back off <-- BATCHER_RETRY, and time is left <------'
 *
 * Each attempt looks the item's node up again. A node that hangs holds up only its own items.
 * The caller owns the batcher and its items, which must not move until `done`. Inside the monitor.
 */
#ifndef BROKER_HANDLE_ASK_BATCHER_H
#define BROKER_HANDLE_ASK_BATCHER_H

#include "handle/ask/request.h"

/* The caller embeds it, and may read the first two fields. */
struct batcher_item {
    struct batcher *batcher;
    int32_t node_id; /* The node of the last attempt. -1: the look-up failed. */
    struct list link;
    struct batcher_item *added_before;
    struct batcher_item **slot; /* The item's place in a request that is under way. */
};

enum batcher_verdict { BATCHER_FINAL, BATCHER_RETRY };

struct batcher_kind {
    int16_t api_key, version;
    uint32_t items_max; /* In one request. */
    /* With a number, all batchers of the kind share their requests: this many go to a node at a
     * time, and further items wait for the next. Such a request has no user, and borrows nothing
     * from its items. 0: each batcher sends requests of its own, and they leave at once. */
    uint32_t shared_requests_max;
    int64_t attempt_ms; /* A handler on this node has no limit but its own. */
    int64_t backoff_first_ms, backoff_max_ms;

    /* Changes nothing. An error ends the attempt, and nothing is sent. */
    enum error (*target_of)(const struct batcher_item *item, struct client_target *ret_target);
    /* Writes the body, and may change the request's options. False: out of memory. */
    bool (*fill)(struct client_request *request, struct batcher_item **items, uint32_t count);
    /* Takes the result of items[position] from a request that has ended, also with an error. */
    enum error (*read_answer)(struct batcher_item *item, const struct client_request *request,
                              uint32_t position);
    /* Ends each attempt, whether it was sent or not. It may cancel the batcher. */
    enum batcher_verdict (*conclude)(struct batcher_item *item, enum error error);
    /* Carries out an item of this node without a request, and calls batcher_attempt_end now or
     * later. `done` does not wait for that after a cancel. May be NULL. */
    void (*start_here)(struct batcher_item *item);
};

struct batcher {
    struct broker *broker;
    const struct batcher_kind *kind;
    struct slice user; /* See struct client_request. Null unless the caller sets it. */
    void (*done)(struct batcher *batcher);
    bool is_running; /* From the start until `done` is posted. */
    bool is_cancelled;
    int64_t deadline_ms, backoff_ms;

    /* The implementation's own. */
    struct batcher_item *last_added;
    uint32_t open_count;
    struct list due, backing_off; /* Items that wait for these two timers. */
    struct timer turn_timer, backoff_timer;
    struct list queues;
    struct catalog_watcher watcher;
    struct task task;
};

void batcher_init(struct batcher *batcher, struct broker *broker, const struct batcher_kind *kind,
                  void (*done)(struct batcher *batcher));

/* Before the start. */
void batcher_add(struct batcher *batcher, struct batcher_item *item);

/* Every item gets a first attempt, and the timeout only ends the retries. A batcher that still has
 * items to route when the node stops is cancelled. `done` comes exactly once, as a task. */
void batcher_start(struct batcher *batcher, int64_t timeout_ms);

/* The same, but no handler and no function of the kind runs inside this call. */
void batcher_start_soon(struct batcher *batcher, int64_t timeout_ms);

/* For `start_here`. */
void batcher_attempt_end(struct batcher_item *item, enum error error);

/* The kind's functions are not called again, and `done` comes soon. Items that were sent may still
 * be carried out. Accepts a batcher that is not running, and a zeroed one. */
void batcher_cancel(struct batcher *batcher);

/* Shared requests outlive their batchers, so the node cancels them and waits for them. None begins
 * once broker->stopping is set: its items get CLOSING. */
void batchers_stop(struct broker *broker);
bool batchers_idle(const struct broker *broker);

#endif
