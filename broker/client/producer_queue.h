/* SPDX-License-Identifier: Apache-2.0 */
/* The producer's state, for the files producer*.c only. Inside the monitor. */
#ifndef BROKER_CLIENT_PRODUCER_QUEUE_H
#define BROKER_CLIENT_PRODUCER_QUEUE_H

#include "base/table.h"
#include "client/producer_epochs.h"
#include "client/producer_throttle.h"
#include "handle/ask/backend.h"
#include "handle/broker.h"

/* The first lanes have the plain batches. Epochs of one id fence each other, so each lane has its
 * own id. */
enum { PLAIN_LANES = 16, CONDITION_LANES = 32, LANES = PLAIN_LANES + CONDITION_LANES };

enum { WRITER_SLOTS = 64 };

struct client_producer {
    struct broker *broker;
    struct producer_epochs *epochs[LANES]; /* NULL: the lane was not used yet. */
    /* A broker answers a client in order, so batches with conditions have their own connection. */
    struct client_lane connection;
    bool is_stopping;
    struct client_outages *outages;
    struct producer_partition *partitions;
    struct list backing_off; /* Queues whose timer runs. */
    struct catalog_watcher watcher;
};

/* The writers that have one slot count as one writer. */
struct writer_slot {
    uint32_t batch_count; /* While it has a batch or a doubt, its batches go to `lane`. */
    bool has_doubt;
    uint8_t lane;
};

struct producer_partition {
    struct partition_key {
        struct uuid topic_id;
        int32_t index;
    } key;
    UT_hash_handle hh;
    struct producer_queue *lanes[LANES]; /* NULL: not used yet. The plain ones have no gap. */
    struct writer_slot writers[WRITER_SLOTS];
    uint32_t batch_count; /* Of all lanes. */
    uint64_t next_arrival;
    bool holds_back; /* A batch may be waiting for those of other lanes. */
};

struct queue_key {
    struct uuid topic_id;
    int32_t partition;
    uint32_t lane;
};

struct producer_queue {
    struct queue_key key;
    struct client_producer *producer;
    struct producer_partition *partition;
    struct list waiting; /* Both lists are in the order of client_producer_send. */
    struct list in_flight;
    uint32_t batch_count;  /* Batches whose `done` has not returned. */
    uint32_t failed_count; /* The failed ones among them. */
    /* An attempt of a failed batch may still reach the leader. Only a stored batch of this lane
     * stops that, because it has a later epoch. */
    bool has_doubt;
    uint64_t next_order;
    int32_t leader_epoch;        /* The epoch of the batches in flight. */
    struct client_sequence next; /* Without a producer id, the next batch begins an epoch. */
    /* Until then the leader certainly knows this epoch. A leader that does not accepts any sequence
     * number, so only one batch is in flight. */
    int64_t established_until_ms;
    struct producer_throttle throttle;
    uint64_t stored_order; /* The highest order of a numbered batch that is stored. */
    struct list link;      /* In producer->backing_off. */
    struct timer timer;
    int64_t backoff_ms;
};

static inline struct producer_epochs *epochs_of(const struct producer_queue *queue)
{
    return queue->producer->epochs[queue->key.lane];
}

static inline bool has_conditions(const struct client_batch *batch)
{
    return batch->append.conditions.size > 0;
}

static inline struct partition *replica_of(const struct producer_queue *queue)
{
    return partition_table_find_id(queue->producer->broker->partitions, &queue->key.topic_id,
                                   queue->key.partition);
}

/* ---- producer_lanes.c ---- */

/* Those of the batch's partition. NULL: out of memory. */
struct producer_partition *lanes_get(struct client_producer *producer,
                                     const struct client_batch *batch);
void lanes_free(struct client_producer *producer, struct producer_partition *partition);

uint32_t lane_choose(struct producer_partition *partition, const struct client_batch *batch);

/* The first counts a batch in its queue, its partition and its writer's slot. The second frees only
 * the slot, before `done`. */
void lane_enter(struct client_batch *batch);
void lane_leave(const struct client_batch *batch);

/* See producer_queue.has_doubt. */
void lane_doubt_begin(const struct client_batch *batch);
void lane_doubts_end(struct producer_queue *queue);

/* Whether the batch has to wait for an earlier one in another lane. */
bool lane_holds_back(const struct client_batch *batch);

/* ---- producer_numbers.c ---- */

bool number_is_current(const struct client_batch *batch);

/* The batch's number may never reach the log, and the leader accepts no gap. */
void number_epoch_end(const struct client_batch *batch);

bool number_stage_set(struct client_batch *batch, enum client_batch_stage stage);

bool number_is_needed(const struct client_batch *batch);

/* False: the next program has taken over. */
bool number_take(struct client_batch *batch);

/* A lane has numbered no later batch, so its next one can have this number, and a refusal costs no
 * epoch. The next program must not send this batch with it then. */
void number_return(struct client_batch *batch);

#endif
