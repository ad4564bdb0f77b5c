/* SPDX-License-Identifier: Apache-2.0 */
/* Syncs in place, in rounds: see sync.c. For this module only. */
#ifndef BROKER_PARTITION_SYNC_H
#define BROKER_PARTITION_SYNC_H

#include "partition/partition.h"

/* A round of many partitions: see sync.c. While it is under way the pool thread owns members, their
 * syncs, and whole. */
struct sync_together {
    struct work work;
    struct list members; /* By sync_link. */
    uint32_t count; /* With those that wait for later rounds: one sync of the storage serves all. */
    bool under_way;
    bool whole; /* Result: nothing is left to sync. */
};

/* Belief 3: with durability fsync a replica, leader or not, votes with what is synced. Asks for the
 * sync of what is not. */
void partition_sync_vote(struct partition *partition);

/* partition_sync without the journal. */
enum error partition_sync_in_place(struct partition *partition);

/* The synced offset has advanced, by either way: votes and answers follow. */
void partition_synced(struct partition *partition);

/* An append waits for the partition's next sync. */
void sync_count_append(struct partition *partition);

/* The partition's entry, or its sync in place, has succeeded: the choice learns of it. */
void sync_count_bytes(struct partition *partition, bool is_journaled);
/* After the syncs that ended together were counted. */
void sync_choose(struct partition_table *table);

/* These are the steps of a sync, for flush.c and copy_pace.c. The first two return false if there
 * is nothing to do. A write-back takes the place of a sync, because the kernel reports lost pages
 * only once. */
bool sync_begin(struct partition *partition, bool is_flush);
bool sync_begin_write_back(struct partition *partition, uint64_t bytes);
/* Runs on a pool thread, which owns the members and their syncs. */
void sync_write_back_together(struct storage *storage, struct sync_together *together);
/* Takes the caller's hold of the partition. */
void sync_finish(struct partition *partition);

/* A sync has ended while the log is lent (loan.c). */
void loan_sync_ended(struct partition *partition);

/* The log is back from a loan: a sync may have ended, or been asked for. */
void sync_resume(struct partition *partition);
void sync_rounds_init(struct partition_table *table);

/* While closing: rounds begin at once and go on until nothing is unsynced. */
void sync_rounds_stop(struct partition_table *table);

#endif
