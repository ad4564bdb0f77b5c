/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the ends of partitions, wherever they are, without reading them.
 *
 *   a replica here               it wakes the watch, and its log is not opened for that
 *   elsewhere, PACE_QUICK        a Fetch waits at the leader
 *   elsewhere, PACE_SLOW         the leaders are asked for all such partitions together, in turns
 *
 * A watch rests after each change, so its cost does not grow with the rate of records. Inside the
 * monitor. */
#ifndef FS_ENDS_H
#define FS_ENDS_H

#include "fs/sources/leader_watch.h"
#include "partition/partition.h"

struct tree;

enum end_pace { PACE_NONE, PACE_SLOW, PACE_QUICK, PACES };

/* The watches of one tree. Private. */
struct ends {
    struct tree *tree;
    uint32_t resting[PACES];
    struct list fresh;  /* Watches that have to ask their leader at once. */
    struct list polled; /* Watches awaiting the next poll. */
    struct timer fresh_timer, poll_timer;
};

/* Zero it, and fill the first fields. */
struct end_watch {
    struct ends *ends;
    struct uuid topic_id;
    int32_t index;
    int64_t offset; /* The end as it was seen last. -1: the first look only learns it. */
    /* Records may have come from `offset` on. Never from inside, and it must not change a pace. */
    void (*grown)(struct end_watch *watch);

    /* Private. */
    enum end_pace pace;
    int32_t leader_epoch; /* At the last look. */
    bool is_resting;
    int64_t begun_ms; /* Wall clock. */
    struct timer timer;
    struct partition *replica; /* Counted, while it is waited for. */
    struct partition_wait wait;
    struct leader_watch at_leader;
    struct list link;      /* In a list of `ends`, or in that of `asking`. */
    struct asking *asking; /* The request that it waits for, and its place there. */
    uint32_t asked_at;
};

void ends_init(struct ends *ends, struct tree *tree);
/* Every watch has PACE_NONE. */
void ends_done(struct ends *ends);

/* Starts the watch, changes its pace, or stops it. */
void end_watch_pace(struct end_watch *watch, enum end_pace pace);
/* The catalog has changed the partition: its leader, its replicas, or whether it exists. */
void end_watch_renew(struct end_watch *watch);

#endif
