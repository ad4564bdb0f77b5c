/* SPDX-License-Identifier: Apache-2.0 */
/* A poller for each broker follows the ends of the partitions that are waited for: its tails.
 *
 * A Fetch that waits cannot be changed, and closing its connection would cost a login. So:
 *   - The long lane waits for seconds. Each of its Fetches takes all tails.
 *   - The short lane has the tails that came since, and waits for milliseconds. Among many tails it
 *     also keeps the busy ones, so that a record does not cost a large request.
 *   - A tail stays for a while after its watches are woken, at the end that the broker reported. A
 *     watch that is renewed there is covered at once.
 *
 * Private to watch.c and poller.c. The Fetches ask for one byte. Kafka sends the first batch all
 * the same, which is dropped. */
#ifndef BROKER_FOREIGN_POLLER_H
#define BROKER_FOREIGN_POLLER_H

#include "base/table.h"
#include "catalog/catalog.h"
#include "foreign/watch.h"
#include "wire/api_fetch.h"
#include "wire/call.h"

enum { LANE_LONG, LANE_SHORT, LANES };

struct watches {
    struct broker *broker;
    struct catalog_watcher watcher;
    struct list pollers;
    bool is_stopped;
};

struct lane {
    struct poller *poller;
    bool is_busy;
    int64_t sent_ms;
    struct arena arena; /* For the parts of the body. */
    struct fetch_request body;
    struct call call;
};

struct poller {
    struct list link;
    struct watches *watches;
    int32_t node_id; /* -1: it has the partitions without a leader, and sends nothing. */
    bool read_uncommitted;
    struct tail *tails; /* A table. */
    bool is_sorted;
    bool has_met_hint; /* The broker sends readers to followers (KIP-392). */
    struct lane lanes[LANES];
    struct timer timer;
    int64_t joined_ms; /* When the newest tail came. */
    int64_t backoff_ms;
    int64_t paused_until_ms;
};

struct tail_key {
    struct uuid topic_id;
    int32_t partition;
};

struct tail {
    UT_hash_handle hh;
    struct tail_key key;
    struct poller *poller;
    struct list watchings; /* None of them is below `offset`. */
    struct lane *lane;     /* The Fetch that covers it; NULL: none. */
    int64_t offset;
    bool is_end; /* The broker has reported `offset` as the end. */
    int64_t wanted_ms;
    int64_t busy_until_ms;
    uint32_t growths; /* Since the last watch came. */
};

struct foreign_watching {
    struct list link; /* In its tail until it is woken. */
    struct task task;
    struct foreign_watch *watch;
    struct tail *tail; /* NULL: `task` is posted. */
    struct executor *executor;
};

/* NULL: there is none, or no memory. A poller without tails frees itself when it is next due. */
struct poller *poller_find(struct watches *watches, int32_t node_id, bool read_uncommitted);
struct poller *poller_new(struct watches *watches, int32_t node_id, bool read_uncommitted);
void poller_free(struct poller *poller);

/* Has it send what is missing, when its pause is over. */
void poller_schedule(struct poller *poller);
bool poller_is_busy(const struct poller *poller);
int64_t poller_now_ms(const struct poller *poller);

struct tail *tail_find(struct poller *poller, struct uuid topic_id, int32_t partition);
struct client_target tail_target(const struct tail *tail);
/* Frees it, and wakes its watches: their owners find out what is wrong. */
void tail_end(struct tail *tail);

void watching_wake(struct foreign_watching *watching, int64_t end_offset);

#endif
