/* SPDX-License-Identifier: Apache-2.0 */
/* The transactions of a partition. Errors have been through pipe_judge. Inside the monitor. */
#ifndef BROKER_PIPE_OUTPUT_COMMIT_H
#define BROKER_PIPE_OUTPUT_COMMIT_H

#include "pipe/worker/batch.h"

enum { PIPE_GROUP_BYTES_MAX = TRANSACTION_ID_BYTES - sizeof ".2147483647" };

void pipe_transaction_init(struct pipe_partition *partition);

/* Ends the partition's open transaction, whichever worker has begun it. */
enum error pipe_fence_await(struct procedure *self, struct pipe_partition *partition,
                            int64_t timeout_ms);

/* Commits the next offset of each source's reader. */
enum error pipe_start_commit_await(struct procedure *self, struct pipe_partition *partition);

/* For group_committer: stores the piece's records with the offset behind it. */
enum error pipe_store_await(struct procedure *self, struct piece *piece,
                            const struct pipe_checkpoint *next);

/* Gives the piece to the worker's committer, and then applies it to the state. INVALID_RECORD: a
 * broker refuses a record. PENDING: the state has changed. After these two errors the transaction
 * is aborted, and after others it is in doubt. */
enum error pipe_commit_await(struct procedure *self, struct piece *piece);

#endif
