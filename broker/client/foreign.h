/* SPDX-License-Identifier: Apache-2.0 */
/* The client's second back end: a cluster that this process is no node of. broker/foreign
 * implements it. Inside the monitor.
 *
 * Where broker->foreign is set, the broker has only an executor, a catalog that mirrors the
 * cluster, an empty partition table, a default configuration, a caller and a registry. Every
 * request goes through that caller, which translates it to what the cluster's brokers understand. A
 * request that changes topics or settings is answered only when the catalog shows the change. */
#ifndef BROKER_CLIENT_FOREIGN_H
#define BROKER_CLIENT_FOREIGN_H

#include "base/executor.h"
#include "base/text.h"
#include "client/target.h"

/* broker->node_id there. No broker has it, and it is not the -1 of a partition without a leader. */
enum { FOREIGN_OWN_NODE_ID = -2 };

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

struct foreign;

struct foreign_ops {
    /* The broker for a target that is not a node or a leader. -1: it is not known now, or the
     * cluster has refused to tell, and `ret_refusal` is not NONE. Changes nothing. */
    int32_t (*node_find)(struct foreign *, const struct client_target *, enum error *ret_refusal);
    /* Before each attempt: asks for the leader or coordinator, if it is not known or is doubted.
     * The catalog's watchers get `applied` when the answer is there. */
    void (*target_provide)(struct foreign *, const struct client_target *);
    /* An attempt has failed with a retriable error, so the route may be out of date. PENDING: the
     * attempt is still under way, and takes long. */
    void (*target_doubt)(struct foreign *, const struct client_target *, enum error);

    /* Whether the cluster was asked for it, with success, less than `age_ms` ago. */
    bool (*is_fresh)(struct foreign *, enum foreign_subject, struct slice name, int64_t age_ms);
    /* The answer is to a request that is sent after this call. Callers share requests.
     * OUT_OF_MEMORY: `done` does not come. */
    enum error (*refresh_start)(struct foreign *, struct foreign_refresh *);
    /* The same in the background: there is no callback, and a failure is ignored. */
    void (*refresh_soon)(struct foreign *, enum foreign_subject, struct slice name);
    /* Whether the cluster no longer lets this user describe a topic of the catalog. */
    bool (*topic_is_denied)(struct foreign *, struct slice name);
    /* OUT_OF_MEMORY: `woken` does not come. */
    enum error (*watch_start)(struct foreign *, struct foreign_watch *);
    /* After these two no callback comes. They accept one that is not under way. */
    void (*refresh_stop)(struct foreign *, struct foreign_refresh *);
    void (*watch_stop)(struct foreign *, struct foreign_watch *);

    /* Adds why the target cannot be reached: "broker 2 at kafka-2:9092: Connection refused".
     * False: no such trouble is known. */
    bool (*trouble_add)(struct foreign *, const struct client_target *, struct text *reason);
};

struct foreign {
    const struct foreign_ops *ops;
    /* The cluster is topicfs, and answers TextStat and TextRead itself. Otherwise both are made of
     * Kafka's requests, and a text position in them is an offset. It never changes. */
    bool has_text;
    /* Transactional ids are this and a number. No other mount has the same. */
    const char *transactional_prefix;
    /* Rises when another cluster has taken the address. Ids that the former gave are void then. */
    uint32_t replacements;
    struct client_lane *lanes; /* The taken lanes, by number: client/afar.h. */
};

#endif
