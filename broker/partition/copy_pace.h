/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the copy of a replica out of the way of clients' syncs. Inside the monitor.
 *
 * A copy is a follower outside the ISR that catches up. While the disk's budget has a limit, it
 * keeps out of the journal's records and the rounds of syncs:
 *
 *   appended --> it gains (gain.h) --> written back within the budget --> the next fetch
 *      |-------> it does not --------> a sync of its own, at once
 *      '-------> it has arrived, and is written back --> the usual sync, and its vote */
#ifndef BROKER_PARTITION_COPY_PACE_H
#define BROKER_PARTITION_COPY_PACE_H

#include "partition/gain.h"
#include "partition/partition.h"

/* ---- for the fetcher ---- */

/* Call it before an answer's batches are appended. There is at least one. */
void partition_copy_note(struct partition *partition, const struct partition_batches *batches,
                         int64_t leader_high_watermark);
/* Whether the follower is behind its leader, while the budget has a limit. */
bool partition_copy_is_limited(const struct partition *partition);
/* The bytes that the next fetch asks for: `usual`, or fewer while copies pause. */
int32_t partition_copy_fetch_bytes(const struct partition *partition, int32_t usual);
/* Whether the next fetch waits for the disk. PARTITION_NEWS_SYNCED follows each piece. */
bool partition_copy_waits(const struct partition *partition);

/* ---- for the leader (followers.c) ---- */

/* Whether reads for this follower pass the budget. */
bool partition_follower_is_urgent(const struct partition *partition, int32_t node_id);

/* ---- for this module ---- */

struct copy_pace {
    struct list link; /* In the table's copy_writer; counted. */
    struct gain gain;
    uint64_t unwritten_bytes; /* Copied, and not yet written back. */
    uint64_t unsynced_bytes;  /* Copied since its last sync of its own. */
    bool is_needed;           /* The ISR is too small to take records. */
};

/* Writes one piece of one copy at a time. */
struct copy_writer {
    struct list waiting;
    struct timer pause;
    uint32_t syncing_count; /* Copies whose own sync is under way. */
    bool is_writing;        /* Or pausing. */
};

/* The partition has taken the assignment. `has_moved`: its leader or epoch is another. */
void copy_pace_assigned(struct partition *partition, const struct partition_assignment *assignment,
                        bool has_moved);
/* Whether the partition follows from outside the ISR, so that no client waits for its syncs. */
bool partition_is_copy(const struct partition *partition);
/* True: the new bytes reach the disk as those of a copy, and the caller asks for no sync. */
bool copy_pace_takes(struct partition *partition);
/* The table is closing: a pause ends at once. */
void copy_writer_stop(struct partition_table *table);

#endif
