/* SPDX-License-Identifier: Apache-2.0 */
/* Enrolling partitions in transactions: at the coordinator on this node, or with a request to
 * another node. */
#include "handle/transactions/enrolment.h"

#include "base/arena.h"
#include "base/memory.h"
#include "handle/transactions/coordination.h"
#include "wire/api_add_partitions_to_txn.h"

enum {
    ARENA_BYTES_MAX = 16 << 20,
    RETRY_MS_MAX = 500,
    ITEMS_MAX = 500,
    ATTEMPT_MS = 4000 /* A coordinator that fell silent is replaced sooner. */
};

#define TOPIC struct add_partitions_to_txn_request_add_partitions_to_txn_topic
#define TRANSACTION struct add_partitions_to_txn_request_add_partitions_to_txn_transaction
#define RESULT struct add_partitions_to_txn_response_add_partitions_to_txn_result

static void run_done(struct task *task)
{
    struct enrolment *enrolment = container_of(task, struct enrolment, task);
    enrolment->done(enrolment);
}

static void conclude(struct broker *broker, struct enrolment *enrolment)
{
    enrolment->held_at = NULL;
    enrolment->task.run = run_done;
    executor_post(broker->executor, &enrolment->task);
}

static void errors_set(struct enrolment *enrolment, enum error error)
{
    for (uint32_t i = 0; i < enrolment->partition_count; i++)
        enrolment->errors[i] = error;
}

static void conclude_all(struct broker *broker, struct enrolment *enrolment, enum error error)
{
    errors_set(enrolment, error);
    conclude(broker, enrolment);
}

/* ---- here ---- */

struct local {
    struct transaction_question question;
    struct enrolment *enrolment; /* NULL: it was cancelled. */
    struct arena arena;          /* What was asked outlives who asked. */
};

static void added(struct transaction_question *question)
{
    struct local *local = container_of(question, struct local, question);
    if (local->enrolment != NULL)
        conclude_all(question->broker, local->enrolment, question->request.error);
    arena_done(&local->arena);
    memory_free(local);
}

/* NULL: out of memory. */
static struct transaction_partition *copy_partitions(struct arena *arena,
                                                     const struct enrolment *enrolment)
{
    struct transaction_partition *copy =
        arena_allocate_array(arena, enrolment->partition_count, sizeof *copy);
    for (uint32_t i = 0; copy != NULL && i < enrolment->partition_count; i++) {
        copy[i].topic = arena_copy(arena, enrolment->partitions[i].topic);
        copy[i].partition = enrolment->partitions[i].partition;
        if (copy[i].topic.data == NULL)
            return NULL;
    }
    return copy;
}

static void ask_here(struct broker *broker, struct enrolment *enrolment)
{
    if (enrolment->verify_only) {
        transaction_verify(broker->transactions, enrolment->transactional_id,
                           enrolment->producer_id, enrolment->producer_epoch, enrolment->partitions,
                           enrolment->partition_count, enrolment->errors);
        conclude(broker, enrolment);
        return;
    }
    struct local *local = memory_new(sizeof *local);
    arena_init(&local->arena, ARENA_BYTES_MAX);
    struct transaction_partition *partitions = copy_partitions(&local->arena, enrolment);
    struct slice id = arena_copy(&local->arena, enrolment->transactional_id);
    if (partitions == NULL || id.data == NULL) {
        arena_done(&local->arena);
        memory_free(local);
        conclude_all(broker, enrolment, ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    local->enrolment = enrolment;
    enrolment->held_at = &local->enrolment;
    local->question = (struct transaction_question){
        .request = {.kind = TRANSACTION_ADD,
                    .transactional_id = id,
                    .producer_id = enrolment->producer_id,
                    .producer_epoch = enrolment->producer_epoch,
                    .version = 2,
                    .waits = true,
                    .partitions = partitions,
                    .partition_count = enrolment->partition_count},
        .done = added,
    };
    transaction_question_ask(broker, &local->question);
}

/* ---- at another node ---- */

static struct enrolment *enrolment_of(const struct batcher_item *item)
{
    return container_of(item, struct enrolment, item);
}

static enum error enrolment_target(const struct batcher_item *item,
                                   struct client_target *ret_target)
{
    *ret_target = client_to_node(enrolment_of(item)->node_id);
    return ERROR_NONE;
}

static bool transaction_fill(struct arena *arena, const struct enrolment *enrolment,
                             TRANSACTION *transaction)
{
    uint32_t count = enrolment->partition_count;
    TOPIC *topics = arena_allocate_array(arena, count, sizeof *topics);
    int32_t *numbers = arena_allocate_array(arena, count, sizeof *numbers);
    *transaction = (TRANSACTION){
        .transactional_id = arena_copy(arena, enrolment->transactional_id),
        .producer_id = enrolment->producer_id,
        .producer_epoch = enrolment->producer_epoch,
        .verify_only = enrolment->verify_only,
        .topics = topics,
        .topics_count = count,
    };
    if (topics == NULL || numbers == NULL || transaction->transactional_id.data == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        numbers[i] = enrolment->partitions[i].partition;
        topics[i] = (TOPIC){arena_copy(arena, enrolment->partitions[i].topic), &numbers[i], 1};
        if (topics[i].name.data == NULL)
            return false;
    }
    return true;
}

static bool enrolments_fill(struct client_request *request, struct batcher_item **items,
                            uint32_t count)
{
    struct add_partitions_to_txn_request *body = request->body;
    body->transactions = arena_allocate_array(&request->arena, count, sizeof *body->transactions);
    body->transactions_count = count;
    body->may_wait = count == 1 && !enrolment_of(items[0])->verify_only;
    bool is_filled = body->transactions != NULL;
    for (uint32_t i = 0; is_filled && i < count; i++)
        is_filled =
            transaction_fill(&request->arena, enrolment_of(items[i]), &body->transactions[i]);
    return is_filled;
}

/* The coordinator may not have heard of a partition that this node leads: it will. */
static enum error error_of(int16_t code)
{
    enum error error = error_from_kafka(code);
    bool passes =
        error == ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == ERROR_OPERATION_NOT_ATTEMPTED;
    return passes ? ERROR_COORDINATOR_LOAD_IN_PROGRESS : error;
}

/* Answers come as they were asked for; false for one that does not fit. */
static bool take(struct enrolment *enrolment, const RESULT *result)
{
    if (result->topic_results_count != enrolment->partition_count)
        return false;
    for (uint32_t i = 0; i < enrolment->partition_count; i++) {
        if (result->topic_results[i].results_by_partition_count != 1)
            return false;
        enrolment->errors[i] =
            error_of(result->topic_results[i].results_by_partition[0].partition_error_code);
    }
    return true;
}

static enum error enrolment_read_answer(struct batcher_item *item,
                                        const struct client_request *request, uint32_t position)
{
    const struct add_partitions_to_txn_request *body = request->body;
    const struct add_partitions_to_txn_response *response = request->response;
    bool fits = request->error == ERROR_NONE &&
                response->results_by_transaction_count == body->transactions_count &&
                take(enrolment_of(item), &response->results_by_transaction[position]);
    return fits ? ERROR_NONE : ERROR_NETWORK;
}

/* An addition does not wait at the coordinator if it shares its request. It
 * is then polled. The producer retries after any other error. */
static enum batcher_verdict enrolment_conclude(struct batcher_item *item, enum error error)
{
    struct enrolment *enrolment = enrolment_of(item);
    if (error != ERROR_NONE)
        errors_set(enrolment, error == ERROR_NETWORK ? error : ERROR_COORDINATOR_NOT_AVAILABLE);
    if (enrolment->verify_only || enrolment->partition_count == 0 ||
        enrolment->errors[0] != ERROR_CONCURRENT_TRANSACTIONS || item->batcher->broker->stopping)
        return BATCHER_FINAL;
    return BATCHER_RETRY;
}

/* An addition takes a disk write, so it leaves at once and alone while a request is free. */
static const struct batcher_kind addition_kind = {
    .api_key = API_ADD_PARTITIONS_TO_TXN,
    .version = 5,
    .items_max = ITEMS_MAX,
    .shared_requests_max = 256,
    .attempt_ms = ATTEMPT_MS,
    .backoff_first_ms = 3,
    .backoff_max_ms = 10,
    .target_of = enrolment_target,
    .fill = enrolments_fill,
    .read_answer = enrolment_read_answer,
    .conclude = enrolment_conclude,
};

/* Verifications are answered from memory, and never queue behind an addition. */
static const struct batcher_kind verification_kind = {
    .api_key = API_ADD_PARTITIONS_TO_TXN,
    .version = 5,
    .items_max = ITEMS_MAX,
    .shared_requests_max = 1,
    .attempt_ms = ATTEMPT_MS,
    .target_of = enrolment_target,
    .fill = enrolments_fill,
    .read_answer = enrolment_read_answer,
    .conclude = enrolment_conclude,
};

static void node_answered(struct batcher *batcher)
{
    struct enrolment *enrolment = container_of(batcher, struct enrolment, batcher);
    if (batcher->is_cancelled)
        errors_set(enrolment, ERROR_INTERRUPTED);
    enrolment->done(enrolment);
}

void enrolment_start(struct broker *broker, struct enrolment *enrolment)
{
    list_init(&enrolment->task.link);
    batcher_init(&enrolment->batcher, broker,
                 enrolment->verify_only ? &verification_kind : &addition_kind, node_answered);
    enrolment->held_at = NULL;
    enrolment->node_id = transaction_coordinator_node(broker, enrolment->transactional_id);
    if (enrolment->node_id < 0 || broker->stopping) {
        conclude_all(broker, enrolment, ERROR_COORDINATOR_NOT_AVAILABLE);
    } else if (enrolment->node_id == broker->node_id) {
        ask_here(broker, enrolment);
    } else {
        batcher_add(&enrolment->batcher, &enrolment->item);
        batcher_start(&enrolment->batcher, RETRY_MS_MAX);
    }
}

void enrolment_cancel(struct broker *broker, struct enrolment *enrolment)
{
    batcher_cancel(&enrolment->batcher);
    if (enrolment->held_at == NULL)
        return;
    *enrolment->held_at = NULL;
    conclude_all(broker, enrolment, ERROR_INTERRUPTED);
}
