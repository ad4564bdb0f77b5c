/* SPDX-License-Identifier: Apache-2.0 */
/* A node's answer about an unsettled transaction (unsettled.h). Of several, the highest counts. */
#ifndef BROKER_PARTITION_FATE_H
#define BROKER_PARTITION_FATE_H

/* TransactionFates carries these numbers. */
enum transaction_fate {
    TRANSACTION_FATE_UNKNOWN, /* No transactional id of this node has the producer. */
    TRANSACTION_FATE_ENDED,   /* The partition must abort it. */
    TRANSACTION_FATE_AWAITED, /* Its marker will come. */
    TRANSACTION_FATE_CHANGING /* Ask again. */
};

#endif
