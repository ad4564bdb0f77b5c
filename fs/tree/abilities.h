/* SPDX-License-Identifier: Apache-2.0 */
/* The abilities of the mount's cluster. fs/sources/cluster.c has the rows and chooses
 * one. All other code asks tree_can() for the one property that it needs. */
#ifndef FS_ABILITIES_H
#define FS_ABILITIES_H

#include "fs/tree/op.h"
#include "handle/ask/backend.h"

enum { REASON_BYTES = 1000 };

struct abilities {
    /* Records. */
    bool has_replicas;       /* This process may hold replicas, and lead them. */
    bool has_text_positions; /* Leaders know how long the text of their records is. */
    bool has_exact_sizes;    /* A size of 0 never means "not known". */
    bool tells_setbacks;     /* The catalog says when a log was cut. */
    bool has_watches;        /* Leaders tell when a partition grows. Otherwise they are polled. */
    bool stores_batches;     /* Leaders take batches with their offsets, from `.raw`. */
    bool syncs;              /* Leaders can be asked for more than the acknowledgement. */
    /* A round trip and a download are cheap, so look-ups ask leaders and waits are short. */
    bool has_fast_link;

    /* Administration. */
    bool checks_rights; /* The access rules are known here. Otherwise only a refusal tells. */
    bool has_all_names; /* Otherwise it has those of `client_names`: no trash, users or metrics. */
    bool knows_health;  /* It sees the quorum and the disks. Otherwise it can only probe brokers. */
    bool has_mirrors;
    bool moves_replicas;
    bool knows_coordinators;  /* They have the assignors and the limits of this program. */
    bool keeps_empty_groups;  /* A commit without offsets is known to make a group. */
    bool makes_empty_queues;  /* A share group can be made without a member. */
    bool has_partition_quota; /* POLICY_VIOLATION means that there are too many partitions. */

    /* Words for `.errors`. */
    const char *server_word;     /* "node" or "broker". */
    const char *damage_advice;   /* Follows "found the records damaged". */
    const char *deletion_advice; /* How to delete topics that rmdir=empty keeps. */

    /* Operations, inside the monitor. */
    /* The rules for the batches of a partition. The topic may be NULL. */
    struct append_settings (*append_settings)(struct tree *, const struct catalog_topic *,
                                              int32_t index);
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
