/* SPDX-License-Identifier: Apache-2.0 */
/* Takes sick nodes out of the ISRs that can spare them. An ISR keeps at least two replicas and
 * min.insync.replicas, and takes a sick node back when it falls below that.
 *
 * A node that is blamed for a bad link also gives up the leaderships that cannot spare it. The ISR
 * then has one replica until the others have joined the new leader. Inside the monitor. */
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
    uint32_t for_links; /* A bit for each of `nodes` whose reason is a bad link. */
    /* The links to these nodes are bad, and one end of each steps back. */
    int32_t unreached[STEP_BACK_NODES_MAX];
    uint32_t unreached_count;
    bool disk_fails; /* This node can write nothing at all, so it is no time for repairs. */
};

/* After a change every partition is considered again. */
void partition_table_step_back(struct partition_table *table, const struct step_back *state);

/* ---- for the files of this folder, on the leader ---- */

/* Whether the node steps back, and this partition can do without it. */
bool step_back_excludes(const struct partition *partition, int32_t node_id);
/* Whether the node steps back for a bad link. That lasts while the complaints come and go. */
bool step_back_is_for_link(const struct partition *partition, int32_t node_id);
/* Whether this node's link to that one is bad, so that one of the two steps back. */
bool step_back_is_unreached(const struct partition *partition, int32_t node_id);
/* Whether this node steps back, and has such a link to a replica. One outside the ISR counts too,
 * because it cannot join. */
bool step_back_is_cut(const struct partition *partition);
/* True: this node is giving the leadership up. */
bool step_back_consider(struct partition *partition);

#endif
