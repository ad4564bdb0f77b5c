/* SPDX-License-Identifier: Apache-2.0 */
/* The follower's side of replication: brings this node's followers what their leaders have.
 *
 *   partition_feed.follow --> fetcher of the leader's node --REPLICA_FETCH--> its session there
 *                                   ^   votes (end, synced)                       |
 *                                   |                                             v
 *             partition_append_replica, truncation, high watermark <---- records, divergence
 *
 * There is one session for each leader node, in one or more lanes (fetcher_lanes.c).
 * A request names only the partitions with news (a longer log, a sync, a new place to fetch from),
 * so a partition at rest costs nothing. While one request waits at the leader, news go out with
 * the next, which ends that wait. fetcher_slots.c limits the requests under way.
 *
 *   OPENING -> FETCHING <-> CHECKING/APPENDING
 *                 ^  '--> TRUNCATING --'        FAILED: retried after a pause that doubles
 *
 * Small answers are checked as they arrive, on the caller's thread. A large one is checked on the
 * pool, and what is behind it is asked for at once: answers are appended in the order they came,
 * each only where the log still ends as it did when it was asked for.
 *
 * Inside the monitor, but for the checks; syncing truncations runs on the pool. */
#ifndef REPLICATE_CORE_FETCHER_H
#define REPLICATE_CORE_FETCHER_H

#include "partition/partition.h"
#include "wire/call.h"

struct cluster_view;
struct fetchers;

/* Kafka's names: replica.fetch.wait.max.ms and so on. */
struct fetchers_config {
    int64_t wait_max_ms;
    int32_t fetch_max_bytes;    /* One partition in one answer. */
    int32_t response_max_bytes; /* One answer, beyond its first batch. */
    int64_t backoff_min_ms;
    int64_t backoff_max_ms;
    int64_t request_timeout_ms; /* On top of the wait. */
    int64_t throttled_rate;     /* follower.replication.throttled.rate, bytes a second. */
    int64_t balance_rate;       /* topicfs.balance.bytes.per.second */
    size_t early_bytes_max;     /* Of records in an answer that is checked as it arrives. */
    /* Lanes to one leader beside lane 0. Between these two the load decides. */
    int32_t lanes_min, lanes_max;
    int64_t lane_rate; /* Bytes a second that are worth one more lane. */
};

/* What a partition shares its rate with. */
enum fetch_throttle {
    FETCH_FREE,
    FETCH_THROTTLED, /* follower.replication.throttled.replicas names it. */
    FETCH_BALANCED,  /* Balancing moves it here. */
    FETCH_THROTTLES
};

struct fetchers_options {
    struct executor *executor;
    struct caller *caller;
    struct partition_table *partitions;
    struct partition_reporter *reporter; /* May be NULL. */
    struct cluster_view *view; /* Told how long answers take (link_waits.h). May be NULL. */
    struct fetchers_config config;
    int32_t node_id;
    /* This node's registration; -1 before it has one: nothing is fetched yet. */
    int64_t (*node_epoch)(void *context);
    /* NULL: none is throttled. */
    enum fetch_throttle (*throttle)(void *context, const char *topic, int32_t index);
    void *context;
};

/* Makes itself the table's feed (partition_table_feed): the followers there are begin at once. */
enum error fetchers_new(const struct fetchers_options *options, struct fetchers **ret_fetchers);

void fetchers_configure(struct fetchers *fetchers, const struct fetchers_config *config);

/* Call it a few times a second. It tells the view from which leaders parts of an answer have
 * arrived, and gives up the lanes that are overdue by `patience_ms`, unless that is 0. */
void fetchers_watch(struct fetchers *fetchers, int64_t patience_ms);

/* Takes nothing new and ends what is under way; fetchers_idle tells when that is done. Before
 * partition_table_stop. */
void fetchers_stop(struct fetchers *fetchers);
bool fetchers_idle(const struct fetchers *fetchers);

/* Once stopped and idle. Accepts NULL. */
void fetchers_free(struct fetchers *fetchers);

#endif
