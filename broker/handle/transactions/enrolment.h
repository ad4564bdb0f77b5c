/* SPDX-License-Identifier: Apache-2.0 */
/* Asks a transactional id's coordinator, here or on another node, to add partitions to the ongoing
 * transaction, or whether they belong to it (AddPartitionsToTxn 4+; KIP-890). Inside the monitor.
 *
 * Asked before a producer's first transactional batch of a transaction in a partition, and before
 * the first transactional offset commit. */
#ifndef BROKER_HANDLE_ENROLMENT_H
#define BROKER_HANDLE_ENROLMENT_H

#include "handle/ask/batcher.h"
#include "transaction/transaction.h"

/* Owned by the caller until `done`, which comes exactly once and never from inside
 * enrolment_start. */
struct enrolment {
    struct slice transactional_id;
    int64_t producer_id;
    int16_t producer_epoch;
    /* Clients up to Produce 11 and TxnOffsetCommit 4 add partitions themselves: they must be in the
     * transaction. Newer ones leave that to the leader. */
    bool verify_only;
    const struct transaction_partition *partitions;
    uint32_t partition_count;
    /* Results, one a partition: NONE; what the coordinator said (INVALID_PRODUCER_ID_MAPPING,
     * INVALID_PRODUCER_EPOCH, PRODUCER_FENCED, TRANSACTION_ABORTABLE: not in the transaction); or
     * what a client tries again after: COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS,
     * NOT_COORDINATOR, CONCURRENT_TRANSACTIONS, NETWORK. */
    enum error *errors;
    void (*done)(struct enrolment *enrolment);
    /* The inside. */
    struct task task;
    struct enrolment **held_at; /* While the coordinator on this node has it. */
    struct batcher batcher;     /* These three are for a coordinator on another node. */
    struct batcher_item item;
    int32_t node_id;
};

void enrolment_start(struct broker *broker, struct enrolment *enrolment);
/* Ends it early with INTERRUPTED, unless it has ended; `done` still comes. */
void enrolment_cancel(struct broker *broker, struct enrolment *enrolment);

#endif
