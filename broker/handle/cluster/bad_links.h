/* SPDX-License-Identifier: Apache-2.0 */
/* The links between nodes that do not work, and the nodes that step back for them. The controller
 * judges the complaints of link_waits.h, and its answers carry the result to all nodes.
 *
 * One end of each bad link is blamed, so that all other nodes reach each other. A follower that
 * only left the ISR would not do: coordinators and mounts also need the link. Inside the monitor.
 * The functions accept a view that is NULL. */
#ifndef BROKER_HANDLE_CLUSTER_BAD_LINKS_H
#define BROKER_HANDLE_CLUSTER_BAD_LINKS_H

#include "handle/cluster/link_waits.h"

enum { BAD_LINKS_MAX = 32 }; /* With more of them the network as a whole is at fault. */

/* The numbers are sent between nodes. A later release may send others. */
enum bad_link_kind {
    BAD_LINK_SILENT = 1,
    BAD_LINK_SLOW = 2,          /* Or it fails again and again. */
    BAD_LINK_TO_CONTROLLER = 3, /* `from` is fenced. It runs, and does not reach the controller. */
    BAD_LINK_FENCED_RUNS = 4    /* `from` is fenced, although the controller hears it. */
};

struct bad_link {
    int32_t from, to;  /* The follower and the leader, or a fenced node and the controller. */
    int32_t blamed_id; /* The end that steps back; -1: none. */
    enum bad_link_kind kind;
};

struct bad_links {
    uint32_t count;
    struct bad_link each[BAD_LINKS_MAX];
};

/* The controllers that a running node has not reached since it was fenced. */
struct missed_controllers {
    bool any, several;
    int32_t last_id;
};

/* The controller's last judgement, as the cluster view stores it. */
struct link_judgement {
    struct bad_links links;
    int64_t told_ms;
    int32_t controller_id;
    /* On the controller: the links that the last complaints have shown, and since when. */
    struct bad_links found;
    int64_t found_ms[BAD_LINKS_MAX];
    /* Another node has said at `witnessed_ms` that it has a lease from this controller. */
    int32_t witnessed_id;
    int64_t witnessed_ms;
};

/* On the controller, for each heartbeat. A link counts once it has been bad for `interval_ms`,
 * because by then all nodes have complained. */
void bad_links_judge(struct cluster_view *view, int32_t controller_id, int64_t interval_ms,
                     int32_t node_id, const struct link_complaints *complaints);
/* Stores the bad links that this controller has found. */
void bad_links_set(struct cluster_view *view, int32_t controller_id, const struct bad_links *links);

/* Never NULL. It is empty if no controller has told them for some sessions. */
const struct bad_links *bad_links_of(const struct cluster_view *view);

/* The other end of a link for which the node is blamed; -1: there is none. */
int32_t bad_links_blame(const struct cluster_view *view, int32_t node_id);
/* The node has a link that stops replication, and each such link is blamed on its other end. */
bool bad_links_acquit(const struct cluster_view *view, int32_t node_id);
/* The node is fenced, but another node hears it. */
bool bad_links_node_runs(const struct cluster_view *view, int32_t node_id);

static inline bool bad_link_touches(const struct bad_link *link, int32_t node_id)
{
    return link->from == node_id || link->to == node_id;
}

static inline int32_t bad_link_other_end(const struct bad_link *link, int32_t node_id)
{
    return link->from == node_id ? link->to : link->from;
}

static inline bool bad_link_stops_replication(const struct bad_link *link)
{
    return link->kind == BAD_LINK_SILENT || link->kind == BAD_LINK_SLOW;
}

/* A node without a controller learns from the others that the cluster goes on without it. */
void bad_links_note_witness(struct cluster_view *view, int32_t controller_id);
/* The controller that another node has named lately, and within `age_max_ms`; -1: none. */
int32_t bad_links_witnessed(const struct cluster_view *view, int64_t age_max_ms);

#endif
