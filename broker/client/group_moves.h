/* SPDX-License-Identifier: Apache-2.0 */
/* Moves groups of the first releases to the partition of __consumer_offsets where Kafka has them.
 * Once the cluster's metadata level says so (CATALOG_LEVEL_GROUPS) only the new partition
 * coordinates a group, and not before it has taken over what the old one stored:
 *
 *   level raised -> each node loads its groups anew -> each partition takes over from its other one
 *     -> the catalog notes that it has -> all have: groups are as Kafka has them
 *
 * Two partitions exchange groups (group_partition_before). Inside the monitor. */
#ifndef BROKER_CLIENT_GROUP_MOVES_H
#define BROKER_CLIENT_GROUP_MOVES_H

#include "handle/broker.h"

struct group_moves;

/* Watches the rule, and takes over for the partitions that this node leads. */
struct group_moves *group_moves_new(struct broker *broker);
/* Accepts NULL; again is harmless. Before the group coordinator stops. */
void group_moves_stop(struct group_moves *moves);
/* After group_moves_stop: nothing is under way. Accepts NULL. */
bool group_moves_idle(const struct group_moves *moves);
/* Stopped and idle. Accepts NULL. */
void group_moves_free(struct group_moves *moves);

#endif
