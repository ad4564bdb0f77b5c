/* SPDX-License-Identifier: Apache-2.0 */
/* The comparison of all replicas, with which each scenario of a cluster ends. */
#ifndef TESTS_SIM_CLUSTER_CONTENTS_H
#define TESTS_SIM_CLUSTER_CONTENTS_H

#include "sim/cluster.h"

enum content_fate { CONTENT_COMMITTED, CONTENT_ABORTED, CONTENT_OPEN };

struct content {
    int64_t offset, timestamp;
    int64_t producer_id; /* -1 outside a transaction. */
    uint64_t key, value; /* By content_hash. */
    enum content_fate fate;
    bool is_marker;
};

/* Records in the order of their offsets. The owner frees `each`. */
struct contents {
    struct content *each;
    size_t count, capacity;
    uint64_t open_producers; /* A sum over the producers that have an open transaction. */
};

/* The records that a script has written to a topic with one partition, without markers. */
struct contents_owed {
    const char *topic;
    struct contents contents;
    int64_t lost_offset, lost_end; /* Every replica has lost these offsets. */
};

/* 0 stands for null. */
uint64_t content_hash(struct slice bytes);
void contents_add(struct contents *contents, const struct content *content);

/* All records of the node's replica of the clients' topic. */
struct contents cluster_contents_read(struct cluster_node *node, int32_t index);

/* Lets the cluster run until the replicas of each partition are in sync and readable. Fails the run
 * if they differ from each other, or from `owed`. */
void cluster_contents_compare(struct cluster *cluster, const struct contents_owed *owed,
                              size_t owed_count);

#endif
