/* SPDX-License-Identifier: Apache-2.0 */
/* A transactional producer, as a Kafka client has one (KIP-98, KIP-890): it does one thing at a
 * time, and tries again while leaders and coordinators move.
 *
 *   InitProducerId --> Produce, TxnOffsetCommit, ... --> EndTxn --> EndTxn again: complete
 *         ^                         |                       |
 *         '--- a failure, abort: it ends what is open ------'
 *
 * Inside the monitor. */
#ifndef FS_TRANSACTION_PRODUCER_H
#define FS_TRANSACTION_PRODUCER_H

#include "fs/kinds/transactions/steps.h"
#include "fs/tree/ask.h"

enum {
    PRODUCER_PARTITIONS_MAX = 1000, /* Of one transaction. */
    PRODUCER_TIMEOUT_MS = 60000,    /* Then its coordinator aborts a transaction. */
};

struct producer_partition {
    struct uuid topic_id;
    int32_t partition;
    int32_t sequence; /* Of the next record. */
};

struct producer {
    struct tree *tree;
    struct principal *caller; /* Who writes: see fs/tree/ask.h. */
    char id[48];              /* The transactional id. */
    /* NONE: there is an answer. Never from inside a call. */
    void (*done)(struct producer *producer, enum error error);

    /* Its own. */
    int64_t producer_id; /* PRODUCER_ID_NONE: InitProducerId comes first. */
    int16_t producer_epoch;
    bool is_open; /* Something of the transaction was sent. */
    struct producer_partition *partitions;
    uint32_t partition_count;
    uint32_t partition_capacity;
    struct producer_partition *partition; /* The step's. */
    struct step *step;                    /* Under way; NULL: an abort. */
    bool is_busy;
    bool is_decided; /* EndTxn was answered: the transaction is committed. */
    bool is_cancelled;
    int64_t deadline_ms; /* Monotonic. */
    struct task task;
    struct ask ask;
    struct timer retry;
};

/* `number`: no two producers of the node have the same one at a time. The ids of a node are as many
 * as files were open at once, so __transaction_state does not grow. */
void producer_init(struct producer *producer, struct tree *tree, uint32_t number);

/* Carries a BATCH, OFFSET or COMMIT step out; it is borrowed until `done`. */
void producer_start(struct producer *producer, struct step *step, int64_t timeout_ms);

/* Ends what is open; whatever was sent late counts no more. */
void producer_abort(struct producer *producer, int64_t timeout_ms);

/* `done` comes soon, with INTERRUPTED unless it is over. Accepts one that is not busy. */
void producer_cancel(struct producer *producer);

void producer_done(struct producer *producer);

#endif
