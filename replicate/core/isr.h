/* SPDX-License-Identifier: Apache-2.0 */
/* The way of a leader's in-sync replicas to the catalog: Kafka's AlterPartition as a command
 * (KIP-497, KIP-841, KIP-903). Inside the monitor. */
#ifndef REPLICATE_CORE_ISR_H
#define REPLICATE_CORE_ISR_H

#include "catalog/catalog.h"
#include "partition/partition.h"

/* Unanswered commands of one lane, with many changes each. */
enum { ISR_BATCHES_MAX = 4 };

/* A change that moves a leader waits for a handover, and a handover may wait for a plain change. So
 * the two kinds share neither a command nor a window. */
enum isr_lane_kind { ISR_LANE_PLAIN, ISR_LANE_MOVING, ISR_LANES };

struct isr_lane {
    struct list waiting; /* At most one change for each partition. */
    uint32_t waiting_count;
    uint32_t commands; /* Unanswered. */
};

struct isr_changes {
    struct partition_quorum quorum; /* For partition_table_options. */
    struct executor *executor;
    struct catalog *catalog;
    int32_t node_id;
    uint32_t under_way; /* Changes, yields and claims; also those that wait. */
    struct isr_lane lanes[ISR_LANES];
    struct task send;
    bool stopped;
};

void isr_changes_init(struct isr_changes *changes, struct executor *executor,
                      struct catalog *catalog, int32_t node_id);

/* Nothing is proposed again: soon it is idle. */
void isr_changes_stop(struct isr_changes *changes);

/* No proposal is under way: what it points to may go. */
bool isr_changes_idle(const struct isr_changes *changes);

#endif
