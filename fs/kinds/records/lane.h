/* SPDX-License-Identifier: Apache-2.0 */
/* Exactly once, in order: the batches of one partition on their way to its leader, numbered by one
 * idempotent producer, the mount's (KIP-98, KIP-360).
 *
 *   lane_submit --> waiting --> sent (at most five) --> answered: done
 *                      ^          |                              '-- elsewhere: shown here, done
 *                      '----------'  no leader, leader changed, answer lost: the same bytes again
 *
 * To a leader on this node a batch goes straight, to one elsewhere as a Produce
 * (fs/kinds/records/forward.h). Two leaders are never sent to at once: what is on its way to the
 * old one is waited for first.
 *
 * A batch is numbered once, when it is first sent, and kept as it is until it is answered for good,
 * so a leader that has stored it already says so instead of storing it again. Only batches that are
 * certainly not in the log are ever numbered anew, under a new producer epoch; one that may be
 * there is answered with STORAGE instead.
 *
 * A program that was ended has told the next one the numbers of what it had not answered: the
 * kernel asks again, and the batch goes with the same ones (fs/tree/kept.h).
 *
 * A lane costs its partition one producer entry. Alone, and without a next program, a node needs
 * none: what it appends is either in its own log or not (lane_of gives none). Inside the monitor.
 */
#ifndef FS_LANE_H
#define FS_LANE_H

#include "client/own_replica.h"

struct buffer;
struct forward;
struct inode;
struct tree;
struct lane;

/* One batch on its way. Owned by whoever submits it until done. */
struct lane_batch {
    /* Filled in by the submitter but for `done` and `timeout_ms`; error and offsets are results. */
    struct partition_append append;
    struct buffer *buffer; /* Of append.batch: held while it is on its way to another node. */
    int64_t deadline_ms;   /* Monotonic. Then the last refusal, or REQUEST_TIMED_OUT. */
    uint64_t request;      /* The kernel's, which it belongs to; 0: none. */
    uint32_t ordinal;      /* Of that request's batches for the partition. */
    const struct principal *caller; /* Who writes: another node checks whether he may. */
    void (*done)(struct lane_batch *batch);
    /* The lane's. */
    struct lane *lane;       /* NULL before it is submitted and once it is over. */
    struct forward *forward; /* While it is on its way to another node. */
    struct own_replica_wait own;
    struct list link;
    struct task task;
    uint64_t number;    /* In the order submitted. */
    bool is_numbered;   /* Producer, epoch and sequence are in the bytes. */
    bool is_renumbered; /* They have been before. */
    bool maybe_stored;  /* It was sent, and the answer did not say that it was refused. */
    bool refused_at_once;
};

/* The leader has the batch in its log, and it may be committed yet. */
static inline bool lane_error_is_late(enum error error)
{
    return error == ERROR_REQUEST_TIMED_OUT || error == ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
}

/* What the mount's lanes have in common: producer id and epochs, one a lane. */
struct lane_producer;
enum error lane_producer_new(struct tree *tree, struct lane_producer **ret_producer);
/* Asks for an id, so that a lane can begin at once. False: it is not there yet. */
bool lane_producer_prepare(struct lane_producer *producer);
/* The node stops, and nobody gives ids any more. Alone, it stores what still comes without numbers.
 */
void lane_producer_finish(struct lane_producer *producer);
/* No lane is left. One that waits for an id is freed when it comes. Accepts NULL. */
void lane_producer_free(struct lane_producer *producer);

/* The lane of a partition's inode, made when it has none; *ret_lane is NULL when its batches may go
 * straight to the partition: the cluster is this node alone. OUT_OF_MEMORY; STALE: deleted. */
enum error lane_of(struct tree *tree, struct inode *inode, struct lane **ret_lane);

/* Nothing is in it. Accepts NULL. */
void lane_free(struct lane *lane);

/* `done` comes exactly once, never from inside. */
void lane_submit(struct lane *lane, struct lane_batch *batch);

/* Gives up waiting: done comes with INTERRUPTED unless it is over or stored. Accepts one not
 * submitted. */
void lane_cancel(struct lane_batch *batch);

#endif
