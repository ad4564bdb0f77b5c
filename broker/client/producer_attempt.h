/* SPDX-License-Identifier: Apache-2.0 */
/* One attempt to store a batch, for producer.c only. Inside the monitor. */
#ifndef BROKER_CLIENT_PRODUCER_ATTEMPT_H
#define BROKER_CLIENT_PRODUCER_ATTEMPT_H

#include "client/halves.h"
#include "client/producer.h"

/* The batch, or the part of it that is sent next. */
static inline struct batch_header *producer_attempt_header(struct client_batch *batch)
{
    return batch->halves != NULL ? &batch->halves->part : &batch->append.facts.header;
}

/* Writes batch->sequence into those bytes. */
void producer_attempt_number(struct client_batch *batch);

/* Appends to `replica`, which leads, or sends a request to the leader if it is NULL. Unless an
 * error is returned, batch->answered comes exactly once, and never from inside. */
enum error producer_attempt_start(struct client_batch *batch, struct partition *replica,
                                  int32_t timeout_ms);

/* batch->answered comes soon. */
void producer_attempt_cancel(struct client_batch *batch);

/* A direct append to a topic that checks schemas calls `checked` when the batch has passed. This
 * goes on from there. */
void producer_attempt_append(struct client_batch *batch, struct partition *replica);

/* Whether a leader on this node has taken the checked batch, and so knows its epoch. */
bool producer_attempt_is_queued(const struct client_batch *batch);

/* Whether another attempt may succeed after this error. */
bool producer_may_retry(const struct client_batch *batch, enum error error);

#endif
