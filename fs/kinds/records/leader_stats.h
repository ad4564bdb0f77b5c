/* SPDX-License-Identifier: Apache-2.0 */
/* client/stats.h on behalf of an op. Inside the monitor. */
#ifndef FS_LEADER_STATS_H
#define FS_LEADER_STATS_H

#include "client/stats.h"
#include "fs/sources/remote.h"

struct node_op;

/* Makes room for `count` partitions. NULL: out of memory, and the op is complete. */
struct client_stats *leader_stats_make(struct node_op *op, uint32_t count);

/* The same, filled with all partitions of the topic. */
struct client_stats *leader_stats_of_topic(struct node_op *op, const struct catalog_topic *topic);

/* The op's stats, after one of those two. They live as long as the op. */
struct client_stats *leader_stats_of(struct node_op *op);

/* Adds a place that is looked up in every partition. */
void leader_stats_add_place(struct client_stats *stats, struct source_place place);

/* Ends with what is known after `timeout_ms` at the latest. */
bool leader_stats_await(struct node_op *op, int64_t timeout_ms);

/* Finds a partition of op->topic_name that has records; -1: all are empty. False: the op has
 * failed, because a leader does not answer or the topic is gone. */
bool filled_partition_await(struct node_op *op, int32_t *ret_index);

/* leader_stats_await for the paths of records. `done` comes unless the op was cancelled. */
void leader_stats_gather(struct node_op *op, int64_t timeout_ms, void (*done)(struct node_op *op));

#endif
