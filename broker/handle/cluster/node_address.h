/* SPDX-License-Identifier: Apache-2.0 */
/* Where a client reaches a node: every answer that names one asks here. */
#ifndef BROKER_HANDLE_NODE_ADDRESS_H
#define BROKER_HANDLE_NODE_ADDRESS_H

#include "handle/request.h"

struct node_address {
    const char *host; /* Borrowed from the request or the catalog. */
    int32_t port;
};

/* The address of the node's listener that has the name of the one the request came in by, as Kafka
 * matches them. False: the node has no such listener, and the client cannot reach it. A node that
 * has told no listeners yet, or is of an older release, is where the other nodes reach it. */
bool node_address_find(const struct request *request, const struct catalog_node *node,
                       struct node_address *ret_address);

/* This node has stepped back, and may be unable to store the command that took its partitions. */
bool node_is_sick_and_stale(const struct broker *broker);

/* The same, or it has lost the controller. Either way other nodes may lead its partitions now. */
bool node_may_be_replaced(const struct broker *broker);

/* The leader in the catalog. Instead of itself, a node that may be replaced names the replica that
 * an election chooses first. A client with no other connection would otherwise wait without end. */
int32_t node_likely_leader(const struct broker *broker, const struct catalog_partition *known);

/* The address of that leader of a partition; false also when there is none, or it is not known. */
bool node_address_of_leader(const struct request *request, const struct catalog_partition *known,
                            struct node_address *ret_address);

/* The catalog names this node as the leader, but the node has no lease and refuses the partition's
 * requests. node_address_of_leader finds no leader then, so that clients ask another node. */
bool node_leadership_is_lost(const struct broker *broker, const struct catalog_partition *known);

#endif
