/* SPDX-License-Identifier: Apache-2.0 */
/* AddPartitionsToTxn: a client's transaction grows (to version 3); since version 4 the leaders of
 * partitions ask for many transactions at once, or whether partitions belong to theirs. */
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/transactions/coordination.h"
#include "wire/api_add_partitions_to_txn.h"

enum { FENCED_SINCE = 2, BATCHES_SINCE = 4 };

#define TOPIC struct add_partitions_to_txn_request_add_partitions_to_txn_topic
#define TOPIC_RESULT struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result
#define PARTITION_RESULT                                                                           \
    struct add_partitions_to_txn_response_add_partitions_to_txn_partition_result

/* The part of one transaction. */
struct addition {
    struct transaction_question question;
    struct request *request;
    struct transaction_partition *partitions;
    PARTITION_RESULT *results; /* One a partition; those of the topics' results. */
    uint32_t partition_count;
};

static bool is_known(const struct catalog *catalog, const struct transaction_partition *partition)
{
    const struct catalog_topic *topic = catalog_topic_find(catalog, partition->topic);
    return topic != NULL && partition->partition >= 0 &&
           (uint32_t)partition->partition < topic->partition_count;
}

/* Clients put offsets into a transaction with AddOffsetsToTxn. */
static enum error partition_check(const struct request *request,
                                  const struct transaction_partition *partition)
{
    const struct add_partitions_to_txn_request *body = request->body;
    bool is_clients = request->version < BATCHES_SINCE;
    if (is_clients &&
        !access_allowed(request, ACL_TRANSACTIONAL_ID, body->v3_and_below_transactional_id))
        return ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (is_clients && (topic_is_internal(partition->topic) ||
                       !access_allowed(request, ACL_TOPIC, partition->topic)))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    return is_known(request->broker->catalog, partition) ? ERROR_NONE
                                                         : ERROR_UNKNOWN_TOPIC_OR_PARTITION;
}

/* All or none: one bad partition, and the others are told that nothing was attempted. Without any
 * nobody was asked whether the client may do this, and there is nothing to do. */
static bool is_refused(struct addition *addition)
{
    bool refused = addition->partition_count == 0;
    for (uint32_t i = 0; i < addition->partition_count; i++) {
        enum error error = partition_check(addition->request, &addition->partitions[i]);
        addition->results[i].partition_error_code = error_to_kafka(error);
        refused = refused || error != ERROR_NONE;
    }
    for (uint32_t i = 0; refused && i < addition->partition_count; i++) {
        if (addition->results[i].partition_error_code == 0)
            addition->results[i].partition_error_code =
                error_to_kafka(ERROR_OPERATION_NOT_ATTEMPTED);
    }
    return refused;
}

/* Lays out the answer as the request is. */
static bool lay_out(struct addition *addition, const TOPIC *topics, uint32_t topic_count,
                    TOPIC_RESULT **ret_results)
{
    struct arena *arena = &addition->request->arena;
    uint32_t count = 0;
    for (uint32_t i = 0; i < topic_count; i++)
        count += topics[i].partitions_count;
    addition->partitions = arena_allocate_array(arena, count, sizeof *addition->partitions);
    addition->results = arena_allocate_array(arena, count, sizeof *addition->results);
    TOPIC_RESULT *results = arena_allocate_array(arena, topic_count, sizeof *results);
    if (addition->partitions == NULL || addition->results == NULL || results == NULL)
        return false;
    for (uint32_t i = 0; i < topic_count; i++) {
        results[i].name = topics[i].name;
        results[i].results_by_partition = &addition->results[addition->partition_count];
        results[i].results_by_partition_count = topics[i].partitions_count;
        for (uint32_t k = 0; k < topics[i].partitions_count; k++) {
            uint32_t at = addition->partition_count++;
            addition->partitions[at] =
                (struct transaction_partition){topics[i].name, topics[i].partitions[k]};
            addition->results[at].partition_index = topics[i].partitions[k];
        }
    }
    *ret_results = results;
    return true;
}

static void added(struct transaction_question *question)
{
    struct addition *addition = container_of(question, struct addition, question);
    int16_t code = transaction_answer(addition->request, question->request.error, FENCED_SINCE);
    for (uint32_t i = 0; i < addition->partition_count; i++)
        addition->results[i].partition_error_code = code;
    request_release(addition->request);
}

static void add(struct addition *addition, struct transaction_request *request)
{
    if (is_refused(addition))
        return;
    request->kind = TRANSACTION_ADD;
    request->partitions = addition->partitions;
    request->partition_count = addition->partition_count;
    addition->question.request = *request;
    addition->question.done = added;
    request_hold(addition->request);
    transaction_question_ask(addition->request->broker, &addition->question);
}

static bool verify(struct addition *addition, const struct transaction_request *request)
{
    enum error *errors =
        arena_allocate_array(&addition->request->arena, addition->partition_count, sizeof *errors);
    if (errors == NULL)
        return false;
    transaction_verify(addition->request->broker->transactions, request->transactional_id,
                       request->producer_id, request->producer_epoch, addition->partitions,
                       addition->partition_count, errors);
    for (uint32_t i = 0; i < addition->partition_count; i++)
        addition->results[i].partition_error_code = error_to_kafka(errors[i]);
    return true;
}

static bool add_for_client(struct request *request, struct addition *addition)
{
    const struct add_partitions_to_txn_request *body = request->body;
    struct add_partitions_to_txn_response *response = request->response;
    struct transaction_request asked = {
        .transactional_id = body->v3_and_below_transactional_id,
        .producer_id = body->v3_and_below_producer_id,
        .producer_epoch = body->v3_and_below_producer_epoch,
        .waits = true,
    };
    addition->request = request;
    if (!lay_out(addition, body->v3_and_below_topics, body->v3_and_below_topics_count,
                 &response->results_by_topic_v3_and_below))
        return false;
    response->results_by_topic_v3_and_below_count = body->v3_and_below_topics_count;
    add(addition, &asked);
    return true;
}

static bool add_for_node(struct request *request, struct addition *addition, uint32_t at)
{
    const struct add_partitions_to_txn_request *body = request->body;
    const struct add_partitions_to_txn_request_add_partitions_to_txn_transaction *transaction =
        &body->transactions[at];
    struct add_partitions_to_txn_response_add_partitions_to_txn_result *result =
        &((struct add_partitions_to_txn_response *)request->response)->results_by_transaction[at];
    struct transaction_request asked = {
        .transactional_id = transaction->transactional_id,
        .producer_id = transaction->producer_id,
        .producer_epoch = transaction->producer_epoch,
        .version = 2,
        .waits = body->may_wait,
    };
    addition->request = request;
    result->transactional_id = transaction->transactional_id;
    if (!lay_out(addition, transaction->topics, transaction->topics_count, &result->topic_results))
        return false;
    result->topic_results_count = transaction->topics_count;
    if (transaction->verify_only)
        return verify(addition, &asked);
    add(addition, &asked);
    return true;
}

void handle_add_partitions_to_txn(struct request *request)
{
    const struct add_partitions_to_txn_request *body = request->body;
    struct add_partitions_to_txn_response *response = request_response(request);
    bool many = request->version >= BATCHES_SINCE;
    uint32_t count = many ? body->transactions_count : 1;
    if (many && !access_allowed(request, ACL_CLUSTER, SLICE_NULL)) {
        response->error_code = error_to_kafka(ERROR_CLUSTER_AUTHORIZATION_FAILED);
        request_complete(request);
        return;
    }
    struct addition *additions = arena_allocate_array(&request->arena, count, sizeof *additions);
    bool answered = additions != NULL;
    if (answered && many) {
        response->results_by_transaction =
            arena_allocate_array(&request->arena, count, sizeof *response->results_by_transaction);
        answered = response->results_by_transaction != NULL;
        response->results_by_transaction_count = answered ? count : 0;
    }
    request_hold(request);
    for (uint32_t i = 0; answered && i < count; i++)
        answered =
            many ? add_for_node(request, &additions[i], i) : add_for_client(request, &additions[i]);
    if (!answered)
        request->close_connection = true; /* Once those that were begun have ended. */
    request_release(request);
}
