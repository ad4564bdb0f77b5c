/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the state of nodes between heartbeats and the cluster view. Inside the monitor. */
#ifndef REPLICATE_CORE_NODE_NEWS_H
#define REPLICATE_CORE_NODE_NEWS_H

#include "handle/cluster/cluster_view.h"
#include "handle/links/link_waits.h"
#include "wire/api_node_heartbeat.h"

void node_news_take_reports(struct cluster_view *view,
                            const struct node_heartbeat_response *response);

/* The rest accept a view that is NULL. */

/* This node's verdict, and its complaints about links. Call it after request->node_id is set.
 * request->complaints must have room for LINK_COMPLAINTS_MAX. */
void node_news_add_own(const struct cluster_view *view, struct node_heartbeat_request *request);
void node_news_add_room(struct memory_room room, struct node_heartbeat_request *request);
/* On the controller. */
void node_news_take_complaints(struct cluster_view *view, int32_t controller_id,
                               int64_t interval_ms, const struct node_heartbeat_request *request);
/* On the controller. `heard_ms` is its wall clock. */
void node_news_take_heartbeat(struct cluster_view *view,
                              const struct node_heartbeat_request *request, int64_t heard_ms);
/* Obstacles, verdicts and bad links. A node that the answer does not list has none. */
void node_news_take_troubles(struct cluster_view *view, const struct catalog *catalog,
                             const struct node_heartbeat_response *response);

#endif
