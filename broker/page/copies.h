/* SPDX-License-Identifier: Apache-2.0 */
/* Copying between nodes that is under way: how much is left, and how long that will take. Pure. */
#ifndef BROKER_PAGE_COPIES_H
#define BROKER_PAGE_COPIES_H

#include "page/history.h"
#include "page/picture.h"

enum copy_kind {
    COPY_DRAIN,    /* The node gives its replicas away. */
    COPY_MOVE,     /* The node gets new replicas. */
    COPY_RECOVERY, /* Replicas of the node catch up. */
    COPY_KINDS
};

struct copy_job {
    enum copy_kind kind;
    int32_t node_id;
    uint32_t partitions; /* 0: there is no such job. */
    int64_t bytes_left;  /* At least one for each partition. */
    int64_t bytes_total;
};

/* COPY_KINDS jobs for each node of a picture with details, in its arena. `only_led`: counts the
 * partitions that this node leads. NULL: out of memory. */
struct copy_job *copies_sum(struct picture *picture, bool only_led);

/* The share of the partition's records that the replica lacks, from 0 to 1. */
double copy_share_left(const struct picture_partition *partition,
                       const struct picture_replica *replica);

int64_t copy_history_key(const struct copy_job *job);

enum { COPY_NOT_MEASURED = -1, COPY_STALLED = -2 };

struct copy_progress {
    double done;          /* From 0 to 1. */
    int64_t seconds_left; /* Or one of the two above. */
    double bytes_per_second;
};

/* `points` is the history of the job's bytes_left, summed over all nodes. */
struct copy_progress copy_progress(const struct copy_job *job, const float points[HISTORY_POINTS]);

#endif
