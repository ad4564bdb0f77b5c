/* SPDX-License-Identifier: Apache-2.0 */
/* How the client reaches its cluster. One table holds all that differs between a node's own cluster
 * (backend.c) and a cluster that this process is no node of (broker/foreign). Inside the monitor.
 */
#ifndef BROKER_HANDLE_ASK_BACKEND_H
#define BROKER_HANDLE_ASK_BACKEND_H

#include "base/executor.h"
#include "base/text.h"
#include "handle/ask/target.h"

enum foreign_subject {
    FOREIGN_BROKERS,
    FOREIGN_TOPICS, /* All topics with their partitions, and the brokers. */
    FOREIGN_TOPIC,  /* These three have a name. */
    FOREIGN_TOPIC_CONFIG,
    FOREIGN_GROUP_CONFIG,
};

/* Brings a part of the catalog up to date. The caller owns it until `done` or the stop. */
struct foreign_refresh {
    enum foreign_subject subject;
    struct slice name; /* Borrowed. */
    int64_t timeout_ms;
    /* NONE also for a topic that does not exist: the catalog then lacks it. REQUEST_TIMED_OUT, or
     * the cluster's refusal, such as TOPIC_AUTHORIZATION_FAILED. Comes once, as a task. */
    void (*done)(struct foreign_refresh *refresh, enum error error);
    struct foreign_refreshing *state; /* The implementation's own. NULL: it is not under way. */
};

/* Waits until a partition has records at or behind an offset. All waits share a few connections. */
struct foreign_watch {
    struct uuid topic_id;
    int32_t partition;
    int64_t offset;
    bool read_uncommitted;
    /* Once, as a task. Also when the leader refuses or changes: the owner looks again. */
    void (*woken)(struct foreign_watch *watch);
    int64_t end_offset; /* Result: the partition reaches so far. -1: the leader has not said so. */
    struct foreign_watching *state; /* The implementation's own. NULL: it is not under way. */
};

/* A number for client_request.lane. Zero it before the first use. */
struct client_lane {
    struct client_lane *next;
    uint32_t number;    /* 0: it is not taken. */
    struct slice group; /* For client_lanes_count; the owner's to set. Borrowed. */
};

struct client_backend {
    /* The node for a target that is not a node or a leader. -1: it is not known now, or the
     * cluster has refused to tell, and `ret_refusal` is not NONE. Changes nothing. */
    int32_t (*node_find)(struct broker *, const struct client_target *, enum error *ret_refusal);
    /* Before each attempt: starts whatever the route still needs. The catalog's watchers get
     * `applied` when that is done. */
    void (*target_provide)(struct broker *, const struct client_target *);

    /* These keep a copy of the catalog up to date. All are NULL if the cluster does that itself. */
    /* An attempt has failed with a retriable error, so the route may be out of date. PENDING: the
     * attempt is still under way, and takes long. */
    void (*target_doubt)(struct broker *, const struct client_target *, enum error);
    /* Whether the cluster was asked for it, with success, less than `age_ms` ago. */
    bool (*is_fresh)(struct broker *, enum foreign_subject, struct slice name, int64_t age_ms);
    /* The answer is to a request that is sent after this call. Callers share requests.
     * OUT_OF_MEMORY: `done` does not come. */
    enum error (*refresh_start)(struct broker *, struct foreign_refresh *);
    /* Afterwards `done` does not come. Accepts one that is not under way. */
    void (*refresh_stop)(struct broker *, struct foreign_refresh *);
    /* A refresh in the background: there is no callback, and a failure is ignored. */
    void (*refresh_soon)(struct broker *, enum foreign_subject, struct slice name);
    /* Whether the cluster no longer lets this user describe a topic. It then has no name, and stays
     * in the catalog only for open files. */
    bool (*topic_is_denied)(struct broker *, struct slice name);

    /* The other operations may be NULL too. A watch starts and stops as a refresh does. */
    enum error (*watch_start)(struct broker *, struct foreign_watch *);
    void (*watch_stop)(struct foreign_watch *);
    /* Adds why the target cannot be reached: "broker 2 at kafka-2:9092: Connection refused".
     * False: no such trouble is known. */
    bool (*trouble_add)(struct broker *, const struct client_target *, struct text *reason);
    /* For how long this broker has throttled the client so far (wire/throttle.h). */
    int64_t (*throttled_ms)(struct broker *, int32_t node_id);
    /* Whether a call with this error was never sent, and another attempt would not help. */
    bool (*is_refused_unsent)(enum error);

    int64_t answer_wait_ms; /* The limit of one attempt that is answered without a wait. */
    int64_t fetch_grace_ms; /* How late the answer to a Fetch may be. */
    /* The taken lanes, by number. NULL: a request that waits holds up no other, so none is needed.
     */
    struct client_lane **lanes;
    /* broker->config has the cluster's defaults, limits and features. Otherwise the catalog holds
     * each setting with its value in force, and only answers tell the rest. */
    bool knows_config;
    bool sees_internal_topics; /* The catalog has them, so it names the coordinators. */
    /* The brokers answer TextStat and TextRead. Otherwise a text position is an offset. It is
     * final before the catalog has a topic. Any thread. */
    _Atomic bool is_topicfs;
    /* Transactional ids are this and a number. NULL: the node's id sets them apart. */
    const char *transactional_prefix;
    /* Rises when another cluster has taken the address. Ids that the former gave are void then. */
    uint32_t replacements;
};

/* Any thread. */
const struct client_backend *client_backend(const struct broker *broker);

static inline bool client_catalog_is_current(const struct broker *broker)
{
    return client_backend(broker)->is_fresh == NULL;
}

/* These call the operation of the same name, if there is one. */
void client_target_doubt(struct broker *broker, const struct client_target *target,
                         enum error error);
bool client_is_fresh(struct broker *broker, enum foreign_subject subject, struct slice name,
                     int64_t age_ms);
bool client_topic_is_denied(struct broker *broker, struct slice name);
bool client_trouble_add(struct broker *broker, const struct client_target *target,
                        struct text *reason);

/* For how long the broker has throttled the client since the last call with this `mark`. A deadline
 * moves by that time. The first call, and the first for another broker, return 0. */
int64_t client_throttled_since(struct broker *broker, int32_t node_id,
                               struct client_throttle_mark *mark);

/* For a short request about partitions, after its channel and attempt_ms are set. Where requests
 * hold up each other, it gets more time and does not wait behind the records that are being read.
 */
struct client_request;
void client_request_spare(struct client_request *request);

/* Takes the lowest free number, so that the connection of an earlier owner is used again. Both
 * calls may be repeated. */
void client_lane_take(struct broker *broker, struct client_lane *lane);
void client_lane_give(struct broker *broker, struct client_lane *lane);

/* The lanes that are taken and have this group. */
uint32_t client_lanes_count(const struct broker *broker, struct slice group);

/* Has a part of the catalog refreshed if the monotonic time `*due_ms` has come, and sets the next.
 * The owner compares the catalog with its own state, so a refresh that fails is only repeated. */
void client_upkeep(struct broker *broker, int64_t *due_ms, enum foreign_subject subject,
                   struct slice name);

#endif
