/* SPDX-License-Identifier: Apache-2.0 */
/* Appending to any source: a topic's rules for a batch, and the way to the producer. The producer
 * chooses between a replica here and another leader at each attempt, since leaders change under a
 * batch. Inside the monitor.
 *
 * A node's catalog is always fresh. A client's has a topic's settings only if they were asked for,
 * and only if the mount's user may read them:
 *
 *   fresh:         lines are checked here
 *   old, unknown:  the broker checks them, and the last known limit only sizes the batches
 *
 * A small write never asks, so `echo` costs one request. */
#ifndef FS_APPENDING_H
#define FS_APPENDING_H

#include "base/procedure.h"
#include "client/producer.h"
#include "fs/tree/tree.h"
#include "record/codec.h"

/* The topic's rules for a batch, as last seen. */
struct append_settings {
    int32_t batch_bytes_max;     /* max.message.bytes. */
    int32_t batch_bytes_wanted;  /* A batch of several records ends before this size. */
    int32_t joined_bytes_wanted; /* The same for the records of many buffered writes. */
    int32_t record_limit;        /* max.decompressed.message.bytes, or 0. */
    bool is_guessed;             /* max.message.bytes is not known, and the broker decides. */
    size_t line_bytes_max;       /* The longest value that fits a batch of that size alone. */
    enum codec codec;
    int32_t level;
    bool append_time;
    bool compacted;
    /* Only for a client, which cannot run the topic's checks: these parts must name a schema. */
    bool key_needs_schema, value_needs_schema;
    int64_t timestamp_before_max_ms;
    int64_t timestamp_after_max_ms;
    /* Retention removes a record whose own timestamp is older. -1: it does not. 0 if not known. */
    int64_t retention_ms;
};

/* Larger writes wait for fresh settings. They may leave a long line unended, and only write(2) can
 * tell its writer that it is too long. */
enum { SETTINGS_SMALL_WRITE_BYTES = 4096 };

/* A zeroed one does not wait. */
struct settings_wait {
    struct list link;
    bool is_waiting;
    void (*done)(struct settings_wait *wait);
};

/* tree->appending. All but the producer is private. */
struct appending {
    struct client_producer *producer;
    struct tree *tree;
    struct settings_query *settings_queries;
    struct uuid checked_id;
    struct timer check_timer; /* Runs while the question of topic_check_soon waits. */
};

/* Readers of committed records get at least this far. It is 0 without a replica on this node. */
int64_t appending_stable_offset(struct tree *tree, const struct uuid *topic_id, int32_t index);

/* As client_producer_send. Its `done` calls appending_ended. */
enum error appending_send(struct tree *tree, struct client_batch *batch);
void appending_ended(struct tree *tree, const struct client_batch *batch);

/* Ends the questions that are under way. */
void appending_close(struct tree *tree);

/* For the inode's partition, or for all partitions of its topic. */
struct append_settings append_settings_of(struct tree *tree, const struct inode *inode);
bool append_settings_equal(const struct append_settings *a, const struct append_settings *b);

/* False: there is nothing to wait for, as on a node. Otherwise `done` comes once, as a task, within
 * a quarter of timeo, also if the settings cannot be had. */
bool topic_settings_wait(struct tree *tree, const struct uuid *topic_id,
                         struct settings_wait *wait);

/* Afterwards `done` does not come. Accepts one that does not wait. */
void topic_settings_wait_stop(struct settings_wait *wait);

/* The same wait for a procedure. Only a cancel is an error. */
enum error topic_settings_await(struct procedure *self, struct tree *tree,
                                const struct uuid *topic_id);

/* Records were refused with this error, so the settings may have changed. */
void topic_settings_doubt(struct tree *tree, const struct uuid *topic_id, enum error error);

/* False only if the cluster has said lately that the topic is not compacted. */
bool topic_settings_may_compact(struct tree *tree, const struct uuid *topic_id);

/* After a look-up: asks in the background whether the topic still exists, unless that is fresh. The
 * question waits a moment, because an append's own answer tells the same. */
void topic_check_soon(struct tree *tree, const struct catalog_topic *topic);

/* Asks at once, for a writer that chooses partitions: no answer to an append names new ones. */
void topic_check_now(struct tree *tree, const struct catalog_topic *topic);

/* For the rows of own_cluster.c and other_cluster.c. */
struct append_settings topic_settings_as_node(struct tree *tree, const struct catalog_topic *topic,
                                              int32_t index);
struct append_settings topic_settings_as_client(struct tree *tree,
                                                const struct catalog_topic *topic, int32_t index);

#endif
