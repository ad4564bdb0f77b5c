/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a data directory that topicfs 0.1 made from a new one. Some settings meant something else
 * on such a directory, so its node refuses them until the operator has said what they mean. */
#ifndef BROKER_CONFIG_NODE_DATA_ORIGIN_H
#define BROKER_CONFIG_NODE_DATA_ORIGIN_H

#include "base/storage.h"

#define DATA_RAFT_NAME "raft"
/* The mark of a takeover from Apache Kafka. It gets the second name before the node serves. */
#define DATA_TAKING_OVER_NAME "topicfs.takeover.begun"
#define DATA_TAKEN_OVER_NAME "topicfs.takeover"

struct data_origin {
    int failed_errno; /* Not 0: the disk has failed, and a node must not act on the rest. */
    /* A node has run there, and it has no mark. False for a directory that is absent, empty or
     * Apache Kafka's. */
    bool is_earlier_release;
    bool has_run;      /* A node of any release has begun a metadata log there. */
    bool ran_alone;    /* A node has run there, and never as a member of a cluster. */
    bool is_apache;    /* Apache Kafka has run there, and no takeover has ended since. */
    bool is_formatted; /* Apache Kafka has formatted it, and no node has used it. */
    /* A release before 0.4 took it over, and no later one has warned of that. */
    bool is_earlier_takeover;
};

/* Only reads, and needs no lock. */
struct data_origin data_origin_read(const char *directory);

/* Marks a new directory, unless it has the mark. The mark is on stable storage when this returns.
 * Call it before the metadata log is created. */
enum error data_origin_mark(struct storage *storage);

#endif
