/* SPDX-License-Identifier: Apache-2.0 */
/* One partition of the input while this worker has it. After any error of the cluster it begins
 * again: it fences, and reads its checkpoint and its state. Inside the monitor. */
#ifndef BROKER_COMMANDS_PIPE_PARTITION_H
#define BROKER_COMMANDS_PIPE_PARTITION_H

#include "client/transaction.h"
#include "commands/pipe/checkpoint.h"
#include "commands/pipe/key_table.h"
#include "commands/pipe/reader.h"

struct pipe_partition {
    struct list link;
    struct pipe_worker *worker;
    int32_t index;
    bool is_assigned;
    bool is_ready;              /* It has its checkpoint and its state, and has fetched. */
    struct procedure procedure; /* The parent of the feeder and of the batches. */
    struct procedure feeder;
    struct pipe_reader reader;
    struct list batches; /* struct pipe_batch, the oldest first. */
    uint32_t batch_count;
    /* Only the oldest batch uses the rest. */
    struct pipe_checkpoint committed;
    struct client_transaction transaction;
    struct procedure *committer;
    enum error commit_error;
    struct key_table state;
};

/* Starts the partition unless it is running. NULL: the worker has failed. */
struct pipe_partition *pipe_partition_assign(struct pipe_worker *worker, int32_t index);
void pipe_partition_revoke(struct pipe_partition *partition);
/* For pipe_worker_stop. */
void pipe_partition_stop(struct pipe_partition *partition);
/* When its procedure has ended. */
void pipe_partition_free(struct pipe_partition *partition);

#endif
