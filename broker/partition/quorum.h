/* SPDX-License-Identifier: Apache-2.0 */
/* The seam between a replica and the metadata quorum. Inside the monitor. */
#ifndef BROKER_PARTITION_QUORUM_H
#define BROKER_PARTITION_QUORUM_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>

struct partition;

/* How replicas reach the catalog. */
struct partition_quorum {
    /* Proposes an ISR for the partition's present leader epoch and partition epoch, with the node
     * epochs of its members; ends with partition_isr_change_ended, never from inside. At most one
     * a partition is under way. Holds the partition (partition_ref) until then. OUT_OF_MEMORY: not
     * begun, and no end will come. */
    enum error (*change_isr)(struct partition_quorum *quorum, struct partition *partition,
                             const int32_t *isr, uint32_t isr_count);
    /* Whether another node, up and with every committed record, could take this one's place. */
    bool (*may_yield)(struct partition_quorum *quorum, const struct partition *partition);
    /* Gives up this node's place, also the leader's, for good if its records are not `sound`; ends
     * with partition_yield_ended and is otherwise as change_isr, of which it takes the turn. */
    enum error (*yield)(struct partition_quorum *quorum, struct partition *partition, bool sound);
    /* Takes the leadership from a leader that is still comparing logs, and whose log is not `sound`
     * if it lacks committed records. Ends with partition_claim_ended; otherwise as change_isr. */
    enum error (*claim)(struct partition_quorum *quorum, struct partition *partition, bool sound);
    /* Registered, unfenced, not shutting down. */
    bool (*may_join_isr)(struct partition_quorum *quorum, int32_t node_id);
    /* Of its registration; -1: not registered. */
    int64_t (*node_epoch)(struct partition_quorum *quorum, int32_t node_id);
    /* The node of the partition's replica with this index; -1: it has no more. */
    int32_t (*replica_at)(struct partition_quorum *quorum, const struct partition *partition,
                          uint32_t index);
};

/* The ISR change that partition_quorum.change_isr began has ended. ERROR_NONE: the catalog of this
 * node has applied it (partition_table_assign came before). An error that the apply gives
 * (INVALID_UPDATE_VERSION, FENCED_LEADER_EPOCH, INELIGIBLE_REPLICA and such), or
 * OPERATION_NOT_ATTEMPTED: it did not happen and will not. Any other: unknown. */
void partition_isr_change_ended(struct partition *partition, enum error error);

/* The same of partition_quorum.yield. */
void partition_yield_ended(struct partition *partition, enum error error);

/* The same of partition_quorum.claim. */
void partition_claim_ended(struct partition *partition, enum error error);

#endif
