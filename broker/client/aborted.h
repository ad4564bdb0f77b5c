/* SPDX-License-Identifier: Apache-2.0 */
/* The batches of a Fetch response, and which of them are aborted. One thread at a time. */
#ifndef BROKER_CLIENT_ABORTED_H
#define BROKER_CLIENT_ABORTED_H

#include "record/batch.h"

struct fetch_response_partition_data;

struct client_aborted {
    struct aborted_transaction *each; /* By producer, then by first offset. */
    uint32_t count;
};

/* Brokers list the transactions in any order. OUT_OF_MEMORY. Call client_aborted_done in any case.
 */
enum error client_aborted_init(struct client_aborted *aborted,
                               const struct fetch_response_partition_data *data);
void client_aborted_done(struct client_aborted *aborted);

/* Takes every batch of the response in turn. The marker of an aborted transaction belongs to it. */
bool client_aborted_has(struct client_aborted *aborted, const struct batch_header *header);

/* Takes the first batch off `bytes`. NOT_FOUND: there is no whole one. CORRUPT_MESSAGE, also for
 * offsets that no log can have. The CRC is not checked. */
enum error fetched_batch_take(struct slice *bytes, struct batch_header *ret_header);

#endif
