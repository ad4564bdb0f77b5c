/* SPDX-License-Identifier: Apache-2.0 */
/* Finds leaders and coordinators by trial. A node without a working disk or a link to the
 * controller cannot follow the metadata log, while the other nodes go on to move leaderships.
 * Inside the monitor. */
#ifndef BROKER_HANDLE_CLUSTER_GUESSES_H
#define BROKER_HANDLE_CLUSTER_GUESSES_H

#include "handle/ask/target.h"

struct cluster_view;

/* A request for the target has failed on that node. If this node's catalog is stale and the error
 * says that the target may be elsewhere, the next request goes to the next node. */
void guesses_note_failure(struct broker *broker, const struct client_target *target,
                          int32_t node_id, enum error error);

/* Replaces the route's node with the next one to try, if it has failed. */
void guesses_apply(const struct broker *broker, const struct client_target *target,
                   struct client_route *route);

void guesses_drop(struct cluster_view *view);

#endif
