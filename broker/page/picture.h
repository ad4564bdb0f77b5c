/* SPDX-License-Identifier: Apache-2.0 */
/* The node and its cluster at one moment, copied piece by piece: between two pieces everybody else
 * gets into the monitor, so that looking at 10,000 partitions holds nobody up. Topics that are made
 * or deleted meanwhile may be in it or not.
 *
 *   picture_take -> metrics_write or status_page_write -> picture_done */
#ifndef BROKER_PAGE_PICTURE_H
#define BROKER_PAGE_PICTURE_H

#include "base/arena.h"
#include "base/error.h"
#include "base/text.h"
#include "base/uuid.h"
#include "handle/cluster/cluster_view.h"

struct broker;
struct monitor;

struct picture_topic {
    struct slice name;
    struct uuid id;
    uint32_t first; /* Of its partitions. */
    uint32_t partition_count;
};

struct picture_partition {
    uint32_t topic;
    int32_t index;
    int32_t leader; /* -1: none. */
    uint32_t replicas, in_sync;
    bool is_preferred; /* The first replica leads. */
    bool is_under_replicated;
    bool has_replica;     /* On this node. */
    bool is_asked;        /* Of its leader, elsewhere. */
    int64_t start_offset; /* These three: -1: not known. */
    int64_t high_watermark;
    int64_t size_bytes;
    int64_t replica_lag; /* Records that the last of its replicas is behind; -1: this node does not
                            lead, or has not heard of one. */
    const struct picture_offset *foremost; /* The lagging offset that is closest to the end. */
};

struct picture_offset {
    struct slice topic;
    int32_t partition;
    int64_t committed;
    int64_t lag;                            /* -1: the end is not known. */
    const struct picture_partition *probed; /* Set while its lag is checked with the leader. */
};

struct picture_group {
    struct slice name;
    const char *state;
    uint32_t member_count;
    struct picture_offset *offsets; /* By topic and partition. */
    uint32_t offset_count;
    uint32_t offset_room;
};

struct picture_node {
    int32_t id;
    struct slice host;
    int32_t port;
    struct cluster_node_view view;
};

struct picture {
    struct arena arena; /* Names, and whatever is small. */
    int32_t node_id;
    int32_t controller_id; /* -1: none is known. */
    int32_t term;
    int64_t applied_index;
    uint32_t voters;
    uint32_t offline, under_replicated; /* Partitions of the whole cluster. */
    struct uuid cluster_id;
    uint64_t disk_total_bytes, disk_free_bytes; /* 0: not known. */
    int64_t taken_ms;                           /* Wall clock. */
    struct text health;                         /* See health.h. */
    struct text notes;  /* Lines shown with the health that are no faults. */
    struct text events; /* The last ones, a line each, newest first. */
    struct picture_node *nodes;
    uint32_t node_count;
    struct picture_topic *topics; /* By name. */
    uint32_t topic_count, topic_room;
    struct picture_partition *partitions;
    uint32_t partition_count, partition_room;
    struct picture_group *groups; /* By name. */
    uint32_t group_count, group_room;
    bool groups_failed; /* Memory was refused. */
};

/* `whole`: with the groups that other nodes coordinate, and leaders elsewhere are asked for every
 * partition, not only for those that a group reads. Waits for other nodes, a second for each of
 * five requests at most: outside the monitor, on a thread that may. `monitor` NULL:
 * there is nobody else (in tests). CLOSING, OUT_OF_MEMORY: nothing to be done with. */
enum error picture_take(struct monitor *monitor, struct broker *broker, bool whole,
                        struct picture *ret_picture);
void picture_done(struct picture *picture);

#endif
