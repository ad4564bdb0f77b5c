/* SPDX-License-Identifier: Apache-2.0 */
/* Takes sick nodes out of the ISRs that can spare them. An ISR keeps at least two replicas and
 * min.insync.replicas, and takes a sick node back when it falls below that. Inside the monitor. */
#ifndef BROKER_PARTITION_STEP_BACK_H
#define BROKER_PARTITION_STEP_BACK_H

#include <stdbool.h>
#include <stdint.h>

struct partition;
struct partition_table;

enum { STEP_BACK_NODES_MAX = 32 }; /* Further sick nodes keep their places. */

struct step_back {
    int32_t nodes[STEP_BACK_NODES_MAX]; /* This node may be among them. */
    uint32_t node_count;
    bool disk_fails; /* This node can write nothing at all, so it is no time for repairs. */
};

/* After a change every partition is considered again. */
void partition_table_step_back(struct partition_table *table, const struct step_back *state);

/* ---- for the files of this folder, on the leader ---- */

/* Whether the node steps back, and this partition can do without it. */
bool step_back_excludes(const struct partition *partition, int32_t node_id);
/* True: this node is giving the leadership up. */
bool step_back_consider(struct partition *partition);

#endif
