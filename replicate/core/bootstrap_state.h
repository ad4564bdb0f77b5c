/* SPDX-License-Identifier: Apache-2.0 */
/* The state that bootstrap.c and bootstrap_founders.c share. */
#ifndef REPLICATE_CORE_BOOTSTRAP_STATE_H
#define REPLICATE_CORE_BOOTSTRAP_STATE_H

#include "replicate/core/bootstrap.h"
#include "wire/api_node_join.h"

/* wanted_node_id of a peer that did not answer, or of an older release. */
enum { ID_NOT_TOLD = -2 };

/* The last answer from one address. */
struct bootstrap_peer {
    struct bootstrap *bootstrap;
    struct bootstrap_address address;
    struct call call;
    struct cluster_query_request query;
    bool asked;
    bool answered; /* In the round now going on. */
    bool formed;
    bool has_leader;
    enum error error;
    uint64_t list_hash;
    struct uuid uuid;
    int32_t wanted_node_id; /* -1: any. */
    struct cluster_name cluster_name;
};

struct bootstrap {
    struct bootstrap_options options;
    struct founding *founding;
    struct bootstrap_address addresses[FOUNDING_MEMBERS_MAX];
    struct bootstrap_peer *peers;
    struct bootstrap_peer member; /* A node of an existing cluster that has asked; port 0: none. */
    struct uuid heard_at_self;    /* The node that answers at this node's listed address. */
    bool joiner_asked;
    int64_t started_ms;
    struct cluster_name joined_name; /* As the cluster that this node joins has told it. */
    uint64_t list_hash;
    struct timer timer;
    int64_t reported_ms;
    char own_address[FOUNDING_HOST_BYTES + 8];
    struct call join;
    struct node_join_request join_request;
    struct bootstrap_address join_at;
    char rack[64];
    bool joining;
    bool asked_to_join; /* At some time: it is no founder, though it may get a founder's id. */
    bool finished;
    struct task done_task; /* Posted: tells the end. */
    enum error error;
    struct failure failure;
    bool stopped;
    uint32_t calls; /* Under way. */
};

/* Whether a cluster may be founded now. */
bool founders_are_ready(const struct bootstrap *bootstrap);

/* Why this address of the list holds the founding up; NULL: it does not. */
const char *founders_hindrance(const struct bootstrap *bootstrap,
                               const struct bootstrap_peer *peer);

/* The founding on which all founders agree. INVALID_CONFIG: their ids clash. */
enum error founders_agree(const struct bootstrap *bootstrap, struct founding *ret_founding,
                          struct failure *failure);

/* Whether these are the founders, with the addresses of the list: `as_founded` one of them says so.
 * The catalog's nodes are founders when they are numbered by their places: nodes that were taken
 * in have later numbers, also at a founder's address. */
bool founders_are_listed(const struct bootstrap *bootstrap, const struct founding *founding,
                         bool as_founded);

#endif
