/* SPDX-License-Identifier: Apache-2.0 */
/* The transaction coordinator as requests reach it: made from the node's configuration, asked with
 * producer ids at hand, and its answers as each version of a request is told them. Inside the
 * monitor. */
#ifndef BROKER_HANDLE_COORDINATION_H
#define BROKER_HANDLE_COORDINATION_H

#include "handle/records/producer_ids.h"
#include "handle/request.h"
#include "transaction/transaction.h"

/* Makes broker->transactions over broker->partitions. Its owner stops and frees it as
 * transaction.h says. */
void transactions_make(struct broker *broker);

/* A request to the coordinator that gets a producer id when it wants one. Owned by the caller until
 * `done`, which comes exactly once and never from inside. */
struct transaction_question {
    struct transaction_request request; /* All but done and fresh_producer_id are the caller's. */
    struct producer_id_wait wait;
    struct broker *broker;
    void (*done)(struct transaction_question *question);
};
void transaction_question_ask(struct broker *broker, struct transaction_question *question);

/* What a producer hears: PRODUCER_FENCED is new in version `fenced_since` of its request, and was
 * INVALID_PRODUCER_EPOCH before (KIP-588). */
int16_t transaction_answer(const struct request *request, enum error error, int16_t fenced_since);

/* Whose partition of __transaction_state the id is in; -1: nobody's, or not known. */
int32_t transaction_coordinator_node(struct broker *broker, struct slice transactional_id);

#endif
