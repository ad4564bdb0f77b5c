/* SPDX-License-Identifier: Apache-2.0 */
/* How the metadata quorum stands, for DescribeQuorum: filled by the daemon from the engine. Inside
 * the monitor. */
#ifndef BROKER_HANDLE_QUORUM_DESCRIBE_H
#define BROKER_HANDLE_QUORUM_DESCRIBE_H

#include "base/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct quorum_describe_member {
    int32_t node_id;
    bool voter;                /* Else it only follows (a standby). */
    int64_t log_end_index;     /* Its last entry, as far as the leader knows; -1: it does not. */
    int64_t last_fetch_ms;     /* Wall clock; -1: not known. */
    int64_t last_caught_up_ms; /* Wall clock; -1: not known. */
};

struct quorum_state {
    int32_t leader_id;
    int32_t leader_epoch; /* The term. */
    int64_t commit_index;
};

/* A voter as this node reaches it, while it knows no leader. */
struct quorum_voter {
    int32_t node_id;
    bool silent;  /* It was asked just now and did not answer. */
    bool refuses; /* It is silent because it does not accept this node's token. */
    bool is_old;  /* Its disk is old or was empty: its vote counts only when all voters agree. */
};

struct quorum_describe;

struct quorum_describe_ops {
    /* Calls `each` for every member. NOT_CONTROLLER: this node does not lead and cannot say. */
    enum error (*describe)(struct quorum_describe *, struct quorum_state *ret_state,
                           void (*each)(void *context, const struct quorum_describe_member *member),
                           void *context);
    /* The voters this node knows of, itself included, at most `capacity`. Any node can say. */
    uint32_t (*voters)(struct quorum_describe *, struct quorum_voter *ret_voters,
                       uint32_t capacity);
    /* Where a node answers that was recovered separately from this one; false: nowhere. The host is
     * borrowed. May be NULL. */
    bool (*apart)(struct quorum_describe *, const char **ret_host, int32_t *ret_port);
    /* Where a node of another cluster answers that keeps this node from taking writes
     * (daemon/node_alone.c). The rest is as above. */
    bool (*stranger)(struct quorum_describe *, const char **ret_host, int32_t *ret_port);
};

struct quorum_describe {
    const struct quorum_describe_ops *ops;
};

/* Accepts NULL for each argument. */
static inline bool quorum_stranger(struct quorum_describe *quorum, const char **ret_host,
                                   int32_t *ret_port)
{
    const char *host;
    int32_t port;
    return quorum != NULL && quorum->ops->stranger != NULL &&
           quorum->ops->stranger(quorum, ret_host != NULL ? ret_host : &host,
                                 ret_port != NULL ? ret_port : &port);
}

#endif
