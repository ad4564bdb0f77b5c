/* SPDX-License-Identifier: Apache-2.0 */
/* Reading from the nearest replica (KIP-392): a leader sends a consumer to an in-sync follower in
 * its rack, and followers answer consumers. Inside the monitor. */
#ifndef BROKER_HANDLE_READ_REPLICA_H
#define BROKER_HANDLE_READ_REPLICA_H

#include "handle/request.h"

/* For the leader, with replica.selector.class: the node that this Fetch is to go to for records
 * from `offset` on; -1: it stays here (Kafka's ReplicaManager.findPreferredReadReplica and
 * RackAwareReplicaSelector). */
int32_t read_replica_choose(const struct request *request, struct partition *partition,
                            int64_t offset);

/* partition_check_leader for a Fetch. A follower also answers, while it is in sync and has its
 * lease. Otherwise NOT_LEADER_OR_FOLLOWER sends the consumer back to the leader. The nodes' own
 * readers, which name no rack, are always sent there, because they must see their own writes. */
enum error read_replica_check(const struct request *request, const struct partition *partition,
                              int32_t current_leader_epoch);

#endif
