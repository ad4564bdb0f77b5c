/* SPDX-License-Identifier: Apache-2.0 */
/* What a coordinator says about a transaction that is open in a partition which may have lost its
 * marker (partition/unsettled.h). Inside the monitor. */
#ifndef BROKER_TRANSACTION_FATE_H
#define BROKER_TRANSACTION_FATE_H

#include "partition/fate.h"
#include "transaction/transaction.h"

struct transaction_inquiry {
    int16_t producer_epoch;
    bool has_partition;    /* The producer's present transaction includes the partition. */
    bool has_lost_records; /* As in struct unsettled_transaction. */
};

/* For the producer of this transactional id. It may abort the producer's present transaction. */
enum transaction_fate transaction_fate_of(struct transaction_coordinator *coordinator,
                                          struct slice transactional_id,
                                          struct transaction_inquiry inquiry);

/* Whether transaction_each shows all ids of that partition of __transaction_state. */
bool transaction_shard_is_complete(struct transaction_coordinator *coordinator, int32_t shard);

#endif
