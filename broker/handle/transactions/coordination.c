/* SPDX-License-Identifier: Apache-2.0 */
/* Putting the transaction coordinator together, and asking it. */
#include "handle/transactions/coordination.h"

#include "catalog/survivors.h"
#include "handle/topics/topic_creation.h"
#include "handle/transactions/marker_delivery.h"
#include "partition/state_log.h"

static uint32_t partition_count(void *context, bool create)
{
    return transactions_topic_partitions(context, create);
}

void transactions_make(struct broker *broker)
{
    const struct config_set *config = broker->config;
    struct transaction_coordinator_options options = {
        .executor = broker->executor,
        .partitions = broker->partitions,
        .config =
            {
                .max_timeout_ms = config_node_number(config, "transaction.max.timeout.ms"),
                .timeout_check_interval_ms = config_node_number(
                    config, "transaction.abort.timed.out.transaction.cleanup.interval.ms"),
                .id_expiration_ms = config_node_number(config, "transactional.id.expiration.ms"),
                .expiry_check_interval_ms = config_node_number(
                    config, "transaction.remove.expired.transaction.cleanup.interval.ms"),
                .write_timeout_ms = config_node_number(config, "request.timeout.ms"),
            },
        .partition_count = partition_count,
        .deliver = marker_delivery_start,
        .cancel_delivery = marker_delivery_cancel,
        .context = broker,
    };
    broker->transactions = transaction_coordinator_new(&options);
}

static void id_taken(struct producer_id_wait *wait)
{
    struct transaction_question *question = container_of(wait, struct transaction_question, wait);
    struct transaction_request *request = &question->request;
    request->wants_producer_id = false;
    if (wait->error != ERROR_NONE) { /* The quorum gave none just now: to be tried again. */
        request->error = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        question->done(question);
        return;
    }
    request->fresh_producer_id = wait->producer_id;
    transaction_request_start(question->broker->transactions, request);
}

static void answered(struct transaction_request *request)
{
    struct transaction_question *question =
        container_of(request, struct transaction_question, request);
    if (!request->wants_producer_id) {
        question->done(question);
        return;
    }
    question->wait.done = id_taken;
    producer_ids_take(question->broker->producer_ids, &question->wait);
}

void transaction_question_ask(struct broker *broker, struct transaction_question *question)
{
    question->broker = broker;
    question->request.done = answered;
    question->request.fresh_producer_id = -1;
    question->request.first_producer_id = survivors_first_producer_id(broker->catalog);
    transaction_request_start(broker->transactions, &question->request);
}

int16_t transaction_answer(const struct request *request, enum error error, int16_t fenced_since)
{
    if (error == ERROR_PRODUCER_FENCED && request->version < fenced_since)
        error = ERROR_INVALID_PRODUCER_EPOCH;
    return error_to_kafka(error);
}

int32_t transaction_coordinator_node(struct broker *broker, struct slice transactional_id)
{
    struct catalog_partition known = {.leader = -1};
    uint32_t count = transactions_topic_partitions(broker, true);
    const struct catalog_topic *topic =
        count == 0 ? NULL : catalog_topic_find(broker->catalog, slice_of("__transaction_state"));
    if (topic != NULL)
        (void)catalog_partition_find(broker->catalog, topic,
                                     state_log_partition_of(transactional_id, count), &known);
    return known.leader;
}
