/* SPDX-License-Identifier: Apache-2.0 */
/* The hold: a backup notes the ends of all logs while no transaction is half committed. Only the
 * decision to commit waits. Aborts, new partitions and records go on. Inside the monitor. */
#ifndef BROKER_TRANSACTION_HOLD_H
#define BROKER_TRANSACTION_HOLD_H

#include "transaction/transaction.h"

enum { TRANSACTION_HOLD_MS = 1000 };

/* Holds back new commits for at most TRANSACTION_HOLD_MS. Those of an earlier hold go on first. */
void transaction_hold_begin(struct transaction_coordinator *coordinator);
/* False: there was no hold, or it had ended by itself. */
bool transaction_hold_end(struct transaction_coordinator *coordinator);

/* Whether every transaction that this node has decided to commit has all its markers. */
bool transaction_commits_are_complete(const struct transaction_coordinator *coordinator);
/* Whether this node has read that partition of __transaction_state, and so knows its decisions. */
bool transaction_shard_is_loaded(struct transaction_coordinator *coordinator, int32_t partition);

#endif
