/* SPDX-License-Identifier: Apache-2.0 */
/* The links between nodes that do not work, and the nodes that step back for them. The controller
 * judges the complaints of link_waits.h, and its answers carry the result to all nodes. Inside the
 * monitor. The functions accept a view that is NULL. */
#ifndef BROKER_HANDLE_LINKS_BAD_LINKS_H
#define BROKER_HANDLE_LINKS_BAD_LINKS_H

#include "handle/links/cover.h"
#include "handle/links/link_waits.h"

/* The controller's last judgement, as the cluster view stores it. */
struct link_judgement {
    struct bad_links links;
    int64_t told_ms;
    int64_t news_ms; /* On the controller: it has found further links since then; 0: none. */
    /* Another node has said at `witnessed_ms` that it has a lease from this controller. */
    int32_t witnessed_id;
    int64_t witnessed_ms;
};

/* On the controller, for each heartbeat. New links count after `interval_ms`, because by then all
 * nodes have complained. */
void bad_links_judge(struct cluster_view *view, int32_t controller_id, int64_t interval_ms,
                     int32_t node_id, const struct link_complaints *complaints);
/* Stores the bad links that the controller has found. */
void bad_links_set(struct cluster_view *view, const struct bad_links *links);

/* Never NULL. It is empty if no controller has told them for some sessions. */
const struct bad_links *bad_links_of(const struct cluster_view *view);

/* The other end of a link for which the node is blamed; -1: there is none. A silent link comes
 * first, because a slow one may have healed. */
int32_t bad_links_blame(const struct cluster_view *view, int32_t node_id);
/* The node has bad links, and their other ends are blamed. */
bool bad_links_acquit(const struct cluster_view *view, int32_t node_id);
/* The node is fenced, but this node or another one hears it. */
bool bad_links_node_runs(const struct cluster_view *view, int32_t node_id);

/* A node without a controller learns from the others that the cluster goes on without it. */
void bad_links_note_witness(struct cluster_view *view, int32_t controller_id);
/* The controller that another node has named lately, and within `age_max_ms`; -1: none. */
int32_t bad_links_witnessed(const struct cluster_view *view, int64_t age_max_ms);

#endif
