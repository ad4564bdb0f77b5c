/* SPDX-License-Identifier: Apache-2.0 */
/* The share coordinator: the delivery state of each partition in each share group, kept in
 * __share_group_state in Kafka's own record schemas and rebuilt from it. Inside the monitor.
 *
 * The state of a key lives on the leader of the key's partition of that topic. A request changes
 * memory at once, and is answered when all that it wrote or saw is committed. */
#ifndef BROKER_SHARE_STATE_COORDINATOR_H
#define BROKER_SHARE_STATE_COORDINATOR_H

#include "catalog/setback.h"
#include "partition/partition.h"
#include "share/state_ranges.h"

#define SHARE_STATE_TOPIC "__share_group_state"

/* For one key. A leader's window never needs more: see the limits in window.h. */
enum { STATE_RANGES_MAX = 16384 };

struct state_coordinator;

struct state_key {
    struct slice group_id;
    struct uuid topic_id;
    int32_t partition;
};

struct state_coordinator_options {
    struct executor *executor;
    struct partition_table *partitions;
    struct partition_reporter *reporter; /* May be NULL. */
    int64_t write_timeout_ms, prune_interval_ms;
    int32_t updates_per_snapshot;
    /* The partition count of the state topic, 0 while it is missing. */
    uint32_t (*shard_count)(void *context, bool create);
    /* The partition count of a topic, also in the trash; 0: there is no such topic. */
    uint32_t (*topic_partitions)(void *context, const struct uuid *topic_id);
    void *context;
};

struct state_coordinator *state_coordinator_new(const struct state_coordinator_options *options);
/* Takes no more requests. Writes go on until state_coordinator_idle. These three accept NULL. */
void state_coordinator_stop(struct state_coordinator *coordinator);
bool state_coordinator_idle(const struct state_coordinator *coordinator);
void state_coordinator_free(struct state_coordinator *coordinator);

/* This node became or ceased to be the leader of that partition of the state topic. */
void state_coordinator_elected(struct state_coordinator *coordinator, int32_t shard);
void state_coordinator_resigned(struct state_coordinator *coordinator, int32_t shard);
/* A topic is deleted for good. The state of its partitions is deleted soon. */
void state_coordinator_topic_deleted(struct state_coordinator *coordinator);
/* The partitions of the state topic that wait for memory. */
uint32_t state_coordinator_unloaded(const struct state_coordinator *coordinator);

/* The key's partition of the state topic: Kafka's hash of "GROUP:TOPIC_ID:PARTITION". */
int32_t state_key_shard(const struct state_key *key, uint32_t shard_count);
/* Reads that text. The group id points into it. */
bool state_key_parse(struct slice text, struct state_key *ret_key);

struct state_value {
    int32_t state_epoch; /* Set by the group's coordinator at each initialization. */
    int32_t
        leader_epoch; /* The epoch of the newest leader that has read the state. -1: none has. */
    int64_t start_offset;    /* -1: the leader decides by share.auto.offset.reset. */
    int32_t completed_count; /* Finished records from the start offset on. -1: not known. */
    int64_t dropped_count;   /* See struct window. Only an initialization lowers it. */
    int64_t committed_ms;    /* The date of the last write or initialization, or 0 if unknown. */
    struct state_ranges ranges;
    /* Until a leader has read the state: the first leader epoch after the start offset was set. 0:
     * unknown. */
    int32_t unseen_epoch;
    struct setback_fork fork;
};

enum state_operation {
    STATE_INITIALIZE, /* Takes state_epoch, start_offset, unseen_epoch. May be repeated. */
    STATE_READ,       /* Takes leader_epoch, and fences older leaders. */
    STATE_WRITE,      /* Takes all fields; the ranges may be in any order. -1 skips a field. */
    STATE_DELETE,
    STATE_SUMMARIZE, /* As STATE_READ, but changes nothing and also answers for a missing key. */
};

enum { STATE_EPOCH_ENDS_MAX = 8 };

struct state_request {
    enum state_operation operation;
    struct state_key key; /* Borrowed until state_request_start returns, as are the ranges. */
    /* The argument, then the result of a read. Read the ranges of a result before the next call. */
    struct state_value value;
    /* Of a read, the newest first. State beyond the end of its own epoch is of lost records. */
    const struct setback_end *epoch_ends;
    uint32_t epoch_end_count;
    int32_t setback_epoch;    /* Of a read: the partition's last one, as its leader knows it. */
    int64_t cut_from, cut_to; /* The read has removed the state of these offsets; equal: none. */
    enum error error;
    const char *message; /* NULL: the error says it all. */
    void (*done)(struct state_request *request);
    struct list link; /* The coordinator's own. */
};

/* False: the request has ended. True: its result counts only if `error` is still NONE when `done`
 * comes, which is never from inside; the caller owns the request until then. */
bool state_request_start(struct state_coordinator *coordinator, struct state_request *request);

#endif
