/* SPDX-License-Identifier: Apache-2.0 */
/* A write that a leader elsewhere has committed is waited for until this node's own replica shows
 * it: what was written through a mount is read back through it at once (POSIX write(2)).
 *
 *   leader: committed --> answer of Produce --> own_replica_wait_start
 *                 '-----> high watermark, by the fetch's answer --> done
 *
 * Committed with acks=all, a batch is in the log of every replica in sync; what an own log does not
 * hold yet is behind, and its reads are too: there nothing is waited for, however long it takes.
 * Inside the monitor. */
#ifndef BROKER_CLIENT_OWN_REPLICA_H
#define BROKER_CLIENT_OWN_REPLICA_H

#include "partition/partition.h"

/* One wait. Zeroed at first; the caller's until done. */
struct own_replica_wait {
    struct executor *executor;
    struct partition *partition; /* Counted; NULL: nothing is waited for. */
    int64_t offset;              /* The high watermark that is waited for. */
    struct partition_wait wait;
    struct timer timer;
    void (*done)(struct own_replica_wait *wait);
};

/* False: there is nothing to wait for. Otherwise `done` comes once, never from inside: when reads
 * of `partition` show everything below `offset`, when they never will, or after a second. */
bool own_replica_wait_start(struct own_replica_wait *wait, struct executor *executor,
                            struct partition *partition, int64_t offset,
                            void (*done)(struct own_replica_wait *wait));

/* Afterwards `done` does not come. Accepts one that does not wait. */
void own_replica_wait_end(struct own_replica_wait *wait);

#endif
