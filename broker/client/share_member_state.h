/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a share member, for the files share_*.c only.
 *
 * Calls and answers only change this state and wake the member. One task then starts whatever is
 * due: a heartbeat, the acknowledgements for each leader, and a fetch. */
#ifndef BROKER_CLIENT_SHARE_STATE_H
#define BROKER_CLIENT_SHARE_STATE_H

#include "client/share_member.h"
#include "handle/ask/backend.h"
#include "handle/broker.h"
#include "share/settings.h"
#include "wire/api_share_fetch.h"

enum {
    SHARE_VERSION =
        2, /* The version of ShareFetch and ShareAcknowledge: the first with renewals. */
    SHARE_ID_BYTES_MAX = 36,
    SHARE_RUNS = 8,
};

/* The member's session at one leader. A fetch may wait there while `request` acknowledges: a leader
 * counts the epoch when a request arrives, and one channel keeps their order. */
struct share_peer {
    struct list link;
    struct client_share *share;
    int32_t node_id;
    int32_t epoch;                 /* For the next request; 0: no session is open. */
    struct client_request request; /* Opens the session, acknowledges, or closes it. */
    int64_t sent_ms;
    int64_t rests_until_ms; /* After a failure. */
    int64_t backoff_ms;
    uint64_t last_turn; /* See share_fetching.turns. */
    bool leads;         /* Scratch space for the choice of the next leader. */
    bool is_wanted;     /* A fetch waits for the session. */
    bool lacks_delays;  /* The leader is Apache Kafka, or an earlier release. */
};

/* Decoded records of one partition, in order. A leader sends the whole batch for every record, so
 * the records behind the acquired ones are kept for the next fetches. */
struct share_run {
    struct list records; /* struct client_delivery by in_member. */
    int32_t partition;
    int64_t from; /* The list has every record in [from, to). */
    int64_t to;
};

/* One partition of a fetch's response. */
struct share_fetched {
    const struct share_fetch_response_partition_data *data;
    struct share_run run;
    bool must_decode;
    int64_t decoded_to; /* The first acquired offset behind the batches that were decoded. */
};

struct share_fetching {
    struct client_request request;
    struct share_peer *on; /* NULL: no fetch is under way, and none is being decoded. */
    int64_t sent_ms;
    uint64_t turns;
    uint32_t empty_runs; /* Fetches in a row that brought nothing. */
    bool waits;
    bool has_lower;    /* The last answer had an offset below a sought one. */
    uint32_t misses;   /* Searches in a row that brought only such offsets. */
    bool has_regained; /* The last answer had a record that the member knew. */
    bool is_cold;      /* The fetched records are not in the page cache. */
    struct work work;
    struct share_fetched *parts;
    uint32_t part_count;
    enum error decode_error;
    struct client_damage damage;
    struct share_run runs[SHARE_RUNS];
};

struct share_membership {
    struct client_request request;
    int32_t epoch;
    int64_t due_ms;
    bool was_asked;  /* Records were wanted since the last heartbeat. */
    bool may_be_one; /* The coordinator may count this member. */
};

struct share_member_state {
    struct client_share *share;
    char id_bytes[SHARE_ID_BYTES_MAX + 1];
    struct list deliveries; /* struct client_delivery by in_member, oldest first. */
    struct list peers;      /* struct share_peer. */
    uint32_t wanted;
    uint32_t spare_count;           /* Deliveries that wait for client_share_take. */
    struct share_settings settings; /* The group's, as of this turn. */
    int32_t told_lock_ms; /* The duration of locks, as a foreign leader has last told it; or 0. */
    struct client_lane lane; /* Kafka ends a session when its connection is closed. */
    int64_t topic_upkeep_ms, settings_upkeep_ms; /* See client_upkeep. */
    struct share_membership membership;
    struct share_fetching fetching;
    struct task task;
    struct timer timer;
    struct catalog_watcher watcher;
    int64_t now_ms;  /* These two hold during a turn. */
    int64_t next_ms; /* When the next turn is due. */
    bool has_told_failure;
    bool is_ending;
    bool leaves;
};

static inline struct client_delivery *delivery_of(struct list *in_member)
{
    return container_of(in_member, struct client_delivery, in_member);
}

static inline bool share_is_stopped(const struct client_share *share)
{
    return share->error != ERROR_NONE || (share->state->is_ending && !share->state->leaves);
}

static inline int64_t share_now_ms(const struct client_share *share)
{
    return executor_monotonic_ms(share->broker->executor);
}

/* A lost lock does the work of such a release. A release whose named delay still runs needs the
 * lock back, as an accept does. */
static inline bool share_is_plain_release(const struct client_share *share,
                                          const struct client_delivery *delivery)
{
    return delivery->outcome == CLIENT_RELEASE &&
           (!delivery->has_delay || delivery->due_ms <= share_now_ms(share));
}

/* ---- share_member.c ---- */

/* Asks for a turn. */
void share_wake(struct client_share *share);

/* During a turn: whether that time has come. If not, a turn follows then. */
bool share_is_due(struct client_share *share, int64_t due_ms);

void share_fail(struct client_share *share, enum error error);

/* Prepares a request that is tried once. Returns the body. */
void *share_request_make(struct client_share *share, struct client_request *request,
                         int16_t api_key, int16_t version);
/* Ends the request. A turn follows after a while. */
void share_await_memory(struct client_share *share, struct client_request *request);

/* The node id is -1 while the partition has no leader. */
struct client_route share_route(const struct client_share *share, int32_t partition);

/* Tells the owner, and frees the delivery. */
void share_delivery_end(struct client_share *share, struct client_delivery *delivery,
                        enum error error);

/* The same for a finished record that a fetch may still bring: see is_wanted_again. */
void share_delivery_remember(struct client_share *share, struct client_delivery *delivery,
                             enum error error);

/* Takes over a record or a gap that a fetch has acquired. */
void share_delivery_add(struct client_share *share, struct client_delivery *delivery);

/* ---- share_heartbeat.c ---- */

/* False: the member has left, or has stopped sending. */
bool share_heartbeat_go_on(struct client_share *share, bool may_leave);

/* ---- share_peer.c ---- */

/* Finds or makes it. */
struct share_peer *share_peer_to(struct client_share *share, int32_t node_id);

/* Returns the epoch for a request in the open session, and counts it. */
int32_t share_peer_epoch(struct share_peer *peer);
/* Whether a release for this leader has to end before the next fetch there. */
bool share_peer_is_releasing(const struct share_peer *peer);

/* Follows a request that failed as a whole: the session is opened again. */
void share_peer_failed(struct share_peer *peer, enum error error);

/* Lets the peer rest after an error that passes, or else fails the member. */
void share_peer_rest(struct share_peer *peer, enum error error);

/* Opens sessions and sends the acknowledgements that are due. */
void share_peers_go_on(struct client_share *share);

/* Closes the sessions. False: all peers are gone. */
bool share_peers_close(struct client_share *share);

/* ---- share_acquire.c ---- */

void share_fetch_go_on(struct client_share *share);

/* ---- share_records.c ---- */

void share_run_init(struct share_run *run);
void share_run_clear(struct share_run *run);

/* Replaces the run by the acquired records and some behind them. Outside the monitor. */
enum error share_fetched_decode(struct share_fetched *part);

/* Gives the acquired offsets to share_delivery_add. */
void share_fetched_deliver(struct client_share *share, struct share_fetched *part);

#endif
