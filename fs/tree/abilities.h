/* SPDX-License-Identifier: Apache-2.0 */
/* The abilities of the mount's cluster. The rows are in fs/sources/own_cluster.c and
 * other_cluster.c. All other code asks tree_can() for the one operation or property that it needs.
 */
#ifndef FS_ABILITIES_H
#define FS_ABILITIES_H

#include "fs/tree/op.h"
#include "handle/ask/backend.h"

enum { REASON_BYTES = 1000 };

struct client_place;
struct client_transaction;
struct config_set;

struct cluster_help {
    const char *const *left_out; /* The entries that begin so. Ended by NULL. */
    const char *mirrors, *cluster, *read_only, *sizes; /* These follow the entries. */
};

struct abilities {
    /* Records. */
    bool has_replicas;       /* This process may hold replicas, and lead them. */
    bool has_text_positions; /* Leaders know how long the text of their records is. */
    bool has_exact_sizes;    /* A size of 0 never means "not known". */
    bool tells_setbacks;     /* The catalog says when a log was cut. */
    bool has_watches;        /* A wait for growth is the backend's, and has no time limit. */
    bool has_conditions;     /* Leaders check the conditions of a write. */
    bool syncs;              /* Leaders can be asked for more than the acknowledgement. */
    /* A round trip and a download are cheap, so look-ups ask leaders and waits are short. */
    bool has_fast_link;
    /* A mount that ends waits at most so long for reads that await their next record. */
    int64_t follower_grace_ms;

    /* Administration. */
    bool checks_rights; /* The access rules are known here. Otherwise only a refusal tells. */
    bool knows_health;  /* It sees the quorum and the disks. Otherwise it can only probe brokers. */
    bool knows_coordinators;         /* It knows which partition stores a group's offsets. */
    bool keeps_empty_groups;         /* A commit without offsets is known to make a group. */
    const struct client_name *names; /* Ended by a NULL name. */
    uint32_t queue_topics_min;       /* The user has to see so many topics to make a share group. */
    enum error policy_error;         /* The meaning of POLICY_VIOLATION for new partitions. */

    /* Words for `.help` and `.errors`. */
    const struct cluster_help *help;
    const char *server_word;     /* "node" or "broker". */
    const char *damage_advice;   /* Follows "found the records damaged". */
    const char *deletion_advice; /* How to delete topics that rmdir=empty keeps. */

    /* Reading and writing. All operations run inside the monitor, but the first on any thread. */
    int64_t (*answer_wait_ms)(const struct tree *, int64_t fast_link_ms);
    /* Whether stat(2) of a topic asks this partition's leader for its newest time. */
    bool (*asks_for_time)(const struct broker *, const struct uuid *topic_id, int32_t index);
    /* A reader relies on the records before `offset`, although it has not read them. */
    void (*place_extend)(struct client_place *, int64_t offset, int32_t leader_epoch);
    /* The epoch with which a group's offset is checked, given the stored one. -1: none. */
    int32_t (*committed_epoch)(const struct broker *, const struct uuid *topic_id, int32_t index,
                               int32_t stored);
    /* Gets the producer's id at the start, if the first write should not wait for it. */
    void (*writes_prepare)(struct tree *);
    /* Says why `.raw` cannot be written. NULL: it can. */
    const char *raw_refusal;

    /* Settings. */
    /* The rules for the batches of a partition. The topic may be NULL. */
    struct append_settings (*append_settings)(struct tree *, const struct catalog_topic *,
                                              int32_t index);
    /* The same for the batches of `.tx`. */
    struct append_settings (*tx_settings)(struct tree *, const struct catalog_topic *,
                                          int32_t index);
    bool (*may_compact)(struct tree *, const struct uuid *topic_id);
    bool (*has_topic_key)(const struct catalog_topic *, const char *key); /* Accepts NULL. */
    void (*topic_keys_each)(const struct catalog_topic *,
                            void (*each)(void *context, const char *key, const char *value),
                            void *context);
    /* The value in force of a group's key. */
    const char *(*group_value)(const struct config_set *node, const struct config_set *own,
                               const char *key);
    /* Changes a topic's replication factor, and completes the op. */
    void (*replicas_change_await)(struct node_op *, struct slice topic, uint32_t before,
                                  uint32_t count);

    /* Failures. */
    /* Whether the mount knows that it has lost the controller. */
    bool (*is_cut_off)(const struct broker *);
    /* The reason for a refusal to the mount's owner. `out` has GUARD_REASON_BYTES. */
    const char *(*refusal_explain)(const struct op *, const char *reason, char *out);
    /* Says why a reader of a group has failed. NULL: the error's own text says it all. */
    const char *(*group_explain)(enum error, bool is_queue);
    /* Says why a transaction's last call has failed, unless the error's own text has to do. */
    void (*tx_explain)(const struct client_transaction *, enum error, struct text *reason);
    /* The cluster's part in a failure. `index` is a partition of the inode's topic, or -1.
     * NULL: the error's own text says it all. */
    const char *(*explain)(struct tree *, const struct inode *, int32_t index, enum error,
                           char out[REASON_BYTES]);
    /* Fails an op whose request got no usable answer. */
    void (*request_fail)(struct node_op *, const struct client_target *, enum error,
                         bool maybe_applied);
    /* Writes a failed call to the log, also a look-up. NULL: the log has the causes already. */
    void (*failure_report)(const char *verb, const char *path, enum error, const char *reason);
};

#endif
