/* SPDX-License-Identifier: Apache-2.0 */
/* Seeds in which some links stay bad, in a calm cluster with the default timeouts. cuts.c draws the
 * faults and judges. cuts_mounts.c gives each node a mount that writes and commits all the time. */
#ifndef TESTS_SIM_CUTS_H
#define TESTS_SIM_CUTS_H

#include "sim/cluster.h"

enum {
    CUT_SEEDS = 20000,
    CUT_SEEDS_END = 30000,
    CUTS_COORDINATOR = CLUSTER_PARTITIONS, /* A mount's targets are the partitions, and this. */
    CUTS_TARGETS,
    CUTS_PARCEL_BYTES_MAX = 1400 /* On a link that loses large parcels. Some records are larger. */
};

static inline bool seed_has_cuts(uint64_t seed)
{
    return seed >= CUT_SEEDS && seed < CUT_SEEDS_END;
}

static inline uint32_t cuts_node_count(uint64_t seed)
{
    return seed % 2 == 0 ? 3 : 5;
}

/* It is 2 in the seeds of other scenarios. */
static inline const char *cuts_min_insync(uint64_t seed)
{
    return seed_has_cuts(seed) && seed % 3 == 0 ? "1" : "2";
}

/* Does nothing in other seeds. */
void cluster_cuts_configure(struct cluster_node *node);
/* The whole run, in place of the steps. */
void cluster_cuts_run(struct cluster *cluster);

/* ---- cuts_mounts.c ---- */

struct cut_mounts;

/* How long one mount has waited for one target, including a wait that has not ended. */
struct cut_stalls {
    int64_t longest_ms;
    int64_t sum_ms; /* Of the waits of more than a second. */
};

struct cut_mounts *cut_mounts_new(struct cluster *cluster);
/* Begins the writes and commits that are due. */
void cut_mounts_act(struct cut_mounts *all);
/* Stalls count from now on. */
void cut_mounts_begin_round(struct cut_mounts *all);
struct cut_stalls cut_mounts_stalls(const struct cut_mounts *all, uint32_t slot, int32_t target);
/* The partition may lose what was acknowledged with acks=1 since then, or is under way. */
void cut_mounts_excuse(struct cut_mounts *all, int32_t partition, int64_t since_ms);
/* Whether a write or a commit has been under way for that long. */
bool cut_mounts_wait(const struct cut_mounts *all, int64_t ms);
/* The mounts must be idle, and the node's replica in sync. Fails if it lacks a record. */
void cut_mounts_check(const struct cut_mounts *all, struct cluster_node *node, int32_t partition);
void cut_mounts_free(struct cut_mounts *all);

#endif
