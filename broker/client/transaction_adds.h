/* SPDX-License-Identifier: Apache-2.0 */
/* The requests that add a partition or a group to a transaction, which a producer sends itself
 * before KIP-890. For transaction.c only. Inside the monitor. */
#ifndef BROKER_CLIENT_TRANSACTION_ADDS_H
#define BROKER_CLIENT_TRANSACTION_ADDS_H

#include "client/transaction.h"

/* Both make transaction->request with its body, target and error_of: the first for the partition of
 * transaction->batch, the second for the group of transaction->offset. */
enum error transaction_add_partition_init(struct client_transaction *transaction);
void transaction_add_group_init(struct client_transaction *transaction);

#endif
