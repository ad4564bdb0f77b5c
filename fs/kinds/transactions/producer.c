/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to the transaction's coordinator, to partitions' leaders and to groups' coordinators. */
#include "fs/kinds/transactions/producer.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/kinds/work/membership.h"
#include "fs/tree/tree.h"
#include "handle/security/access.h"
#include "handle/topics/topic_creation.h"
#include "handle/transactions/coordination.h"
#include "wire/api_end_txn.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_produce.h"
#include "wire/api_txn_offset_commit.h"

#include <stdio.h>

/* The versions in which leaders and coordinators add partitions to the transaction by themselves
 * and every transaction has an epoch of its own (KIP-890). */
enum {
    INIT_PRODUCER_ID_VERSION = 5,
    PRODUCE_VERSION = 13,
    TXN_OFFSET_COMMIT_VERSION = 5,
    END_TXN_VERSION = 5,
    ANSWER_WAIT_MS = 5000,
    APPEND_WAIT_MS = 4000, /* The leader's own answer comes first. */
    RETRY_MS = 20,
    PARTITIONS_MIN = 8,
};

static void attempt(struct producer *producer);

void producer_init(struct producer *producer, struct tree *tree, uint32_t number)
{
    *producer = (struct producer){.tree = tree, .producer_id = PRODUCER_ID_NONE};
    (void)snprintf(producer->id, sizeof producer->id,
                   ACCESS_TX_FILE_ID_PREFIX "%d" ACCESS_TX_FILE_ID_MIDDLE "%u",
                   tree->broker->node_id, number);
}

void producer_done(struct producer *producer)
{
    ASSERT(!producer->is_busy);
    memory_free(producer->partitions);
}

/* ---- partitions ---- */

/* The step's entry, made when it has none. */
static enum error partition_enter(struct producer *producer)
{
    const struct step *step = producer->step;
    for (uint32_t i = 0; i < producer->partition_count; i++) {
        producer->partition = &producer->partitions[i];
        if (producer->partition->partition == step->partition &&
            uuid_equals(&producer->partition->topic_id, &step->topic_id))
            return ERROR_NONE;
    }
    if (producer->partition_count == PRODUCER_PARTITIONS_MAX)
        return ERROR_TOO_LARGE;
    if (producer->partition_count == producer->partition_capacity) {
        uint32_t capacity =
            producer->partition_capacity == 0 ? PARTITIONS_MIN : producer->partition_capacity * 2;
        struct producer_partition *partitions =
            memory_resize(producer->partitions, capacity * sizeof *partitions);
        if (partitions == NULL)
            return ERROR_OUT_OF_MEMORY;
        producer->partitions = partitions;
        producer->partition_capacity = capacity;
    }
    producer->partition = &producer->partitions[producer->partition_count++];
    *producer->partition = (struct producer_partition){step->topic_id, step->partition, 0};
    return ERROR_NONE;
}

/* ---- requests ---- */

static bool fill_init(const struct producer *producer, struct ask *ask)
{
    struct init_producer_id_request *body = ask->request.body;
    body->transactional_id = slice_of(producer->id);
    int64_t most_ms =
        config_node_number(producer->tree->broker->config, "transaction.max.timeout.ms");
    body->transaction_timeout_ms =
        most_ms < PRODUCER_TIMEOUT_MS ? (int32_t)most_ms : PRODUCER_TIMEOUT_MS;
    return true;
}

static bool fill_batch(struct producer *producer, struct ask *ask, int32_t sequence)
{
    const struct step *step = producer->step;
    struct produce_request *body = ask->request.body;
    struct produce_request_topic_produce_data *topic =
        arena_allocate(&ask->request.arena, sizeof *topic);
    struct produce_request_partition_produce_data *partition =
        arena_allocate(&ask->request.arena, sizeof *partition);
    if (topic == NULL || partition == NULL)
        return false;
    produce_request_topic_produce_data_init(topic);
    produce_request_partition_produce_data_init(partition);
    batch_set_producer(step->batch->data, step->batch->size, producer->producer_id,
                       producer->producer_epoch, sequence);
    partition->index = step->partition;
    partition->records.data = slice_from(step->batch->data, step->batch->size);
    topic->topic_id = step->topic_id;
    topic->partition_data = partition;
    topic->partition_data_count = 1;
    body->transactional_id = slice_of(producer->id);
    body->acks = -1;
    body->timeout_ms = APPEND_WAIT_MS;
    body->topic_data = topic;
    body->topic_data_count = 1;
    ask->call.channel = CALL_PRODUCE;
    return true;
}

static bool fill_offset(const struct producer *producer, struct ask *ask)
{
    const struct step *step = producer->step;
    struct txn_offset_commit_request *body = ask->request.body;
    struct txn_offset_commit_request_topic *topic =
        arena_allocate(&ask->request.arena, sizeof *topic);
    struct txn_offset_commit_request_partition *partition =
        arena_allocate(&ask->request.arena, sizeof *partition);
    if (topic == NULL || partition == NULL)
        return false;
    txn_offset_commit_request_topic_init(topic);
    txn_offset_commit_request_partition_init(partition);
    partition->partition_index = step->partition;
    partition->committed_offset = step->offset;
    partition->committed_metadata = SLICE_EMPTY;
    topic->name = step->topic;
    topic->partitions = partition;
    topic->partitions_count = 1;
    body->transactional_id = slice_of(producer->id);
    body->group_id = step->group;
    body->producer_id = producer->producer_id;
    body->producer_epoch = producer->producer_epoch;
    body->member_id = SLICE_EMPTY;
    if (step->member != NULL) {
        body->member_id = arena_copy(&ask->request.arena, step->member->member_id);
        body->generation_id_or_member_epoch = step->member->generation;
    }
    body->topics = topic;
    body->topics_count = 1;
    return !slice_is_null(body->member_id);
}

static bool fill_end(const struct producer *producer, struct ask *ask)
{
    struct end_txn_request *body = ask->request.body;
    body->transactional_id = slice_of(producer->id);
    body->producer_id = producer->producer_id;
    body->producer_epoch = producer->producer_epoch;
    body->committed = true;
    return true;
}

/* ---- answers ---- */

static enum error answer_of_batch(const struct produce_response *response)
{
    if (response->responses_count != 1 || response->responses[0].partition_responses_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->responses[0].partition_responses[0].error_code);
}

static enum error answer_of_offset(const struct txn_offset_commit_response *response)
{
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->topics[0].partitions[0].error_code);
}

/* The id and the epoch of the transactions from now on. */
static void take_epoch(struct producer *producer, int64_t producer_id, int16_t producer_epoch)
{
    producer->producer_id = producer_id;
    producer->producer_epoch = producer_epoch;
    producer->partition_count = 0;
    producer->is_open = false;
}

static enum error answer_take(struct producer *producer)
{
    const struct ask *ask = &producer->ask;
    const struct init_producer_id_response *initialised = ask->request.response;
    const struct end_txn_response *ended = ask->request.response;
    enum error error = ask->error;
    if (error != ERROR_NONE)
        return error;
    switch (ask->request.api->key) {
    case API_INIT_PRODUCER_ID:
        error = error_from_kafka(initialised->error_code);
        if (error == ERROR_NONE)
            take_epoch(producer, initialised->producer_id, initialised->producer_epoch);
        return error;
    case API_PRODUCE:
        error = answer_of_batch(ask->request.response);
        if (error == ERROR_NONE)
            producer->partition->sequence =
                sequence_add(producer->partition->sequence, producer->step->record_count);
        return error;
    case API_TXN_OFFSET_COMMIT:
        return answer_of_offset(ask->request.response);
    default:
        error = error_from_kafka(ended->error_code);
        /* The first answer says that it is decided, the next one that readers have it. */
        if (error == ERROR_NONE && producer->is_decided)
            take_epoch(producer, ended->producer_id, ended->producer_epoch);
        return error;
    }
}

/* ---- one after the other ---- */

static void finish(struct producer *producer, enum error error)
{
    executor_timer_stop(tree_executor(producer->tree), &producer->retry);
    producer->is_busy = false;
    if (error != ERROR_NONE)
        producer->producer_id = PRODUCER_ID_NONE; /* What is open ends with the next id. */
    if (producer->step == NULL)
        producer->is_open = false; /* Else its coordinator ends it when its time is over. */
    if (error != ERROR_NONE && producer->is_decided) {
        producer->is_open = false; /* Committed, and readers will soon have it. */
        error = ERROR_NONE;
    }
    producer->done(producer, error);
}

static void retry_due(struct timer *timer)
{
    attempt(container_of(timer, struct producer, retry));
}

/* Leaders and coordinators move, load, or do not know a new topic yet. */
static bool passes(const struct producer *producer, enum error error)
{
    switch (error) {
    case ERROR_UNKNOWN_TOPIC_ID:
    case ERROR_UNKNOWN_TOPIC_OR_PARTITION:
        return producer->step != NULL && producer->step->kind == STEP_BATCH &&
               catalog_topic_find_id(producer->tree->broker->catalog, &producer->step->topic_id) !=
                   NULL;
    case ERROR_ILLEGAL_GENERATION: /* The group's partitions are being shared out anew. */
    case ERROR_UNKNOWN_MEMBER_ID:
    case ERROR_REBALANCE_IN_PROGRESS:
        if (producer->step == NULL || producer->step->member == NULL)
            return false;
        membership_doubt(producer->step->member);
        return true;
    case ERROR_CONCURRENT_TRANSACTIONS: /* The last one's markers are being written. */
    case ERROR_NOT_LEADER_OR_FOLLOWER:
    case ERROR_NOT_ENOUGH_REPLICAS:
    case ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ERROR_OUT_OF_MEMORY:
        return true;
    default:
        return error_is_retriable(error);
    }
}

static void try_later(struct producer *producer, enum error error)
{
    struct executor *executor = tree_executor(producer->tree);
    bool is_late = producer->tree->closing ||
                   executor_monotonic_ms(executor) + RETRY_MS > producer->deadline_ms;
    if (producer->is_cancelled || is_late) {
        finish(producer, producer->is_cancelled ? ERROR_INTERRUPTED : error);
        return;
    }
    producer->retry.fire = retry_due;
    executor_timer_start(executor, &producer->retry, RETRY_MS);
}

static void answered(struct ask *ask)
{
    struct producer *producer = container_of(ask, struct producer, ask);
    enum api_key api_key = ask->request.api->key;
    bool was_decided = producer->is_decided;
    enum error error = answer_take(producer);
    ask_done(ask);
    if (error != ERROR_NONE && passes(producer, error)) {
        try_later(producer, error);
        return;
    }
    if (error == ERROR_NONE && api_key == API_INIT_PRODUCER_ID && producer->step != NULL) {
        attempt(producer);
        return;
    }
    if (error == ERROR_NONE && api_key == API_END_TXN && !was_decided) {
        producer->is_decided = true;
        attempt(producer);
        return;
    }
    finish(producer, error);
}

/* What is to be sent next, and to whom; -1: nobody yet. */
static int32_t receiver(struct producer *producer, int16_t *ret_api_key, int16_t *ret_version)
{
    struct broker *broker = producer->tree->broker;
    const struct step *step = producer->step;
    struct catalog_partition partition = {.leader = -1};
    if (step != NULL && step->kind == STEP_BATCH && producer->producer_id != PRODUCER_ID_NONE) {
        const struct catalog_topic *topic = catalog_topic_find_id(broker->catalog, &step->topic_id);
        *ret_api_key = API_PRODUCE;
        *ret_version = PRODUCE_VERSION;
        if (topic != NULL)
            (void)catalog_partition_find(broker->catalog, topic, step->partition, &partition);
        return partition.leader;
    }
    if (step != NULL && step->kind == STEP_OFFSET && producer->producer_id != PRODUCER_ID_NONE) {
        *ret_api_key = API_TXN_OFFSET_COMMIT;
        *ret_version = TXN_OFFSET_COMMIT_VERSION;
        (void)offsets_topic_partitions(broker, true); /* The first group of all makes it. */
        return ask_coordinator(producer->tree, step->group);
    }
    bool ends = step != NULL && step->kind == STEP_COMMIT;
    *ret_api_key = ends ? API_END_TXN : API_INIT_PRODUCER_ID;
    *ret_version = ends ? END_TXN_VERSION : INIT_PRODUCER_ID_VERSION;
    return transaction_coordinator_node(broker, slice_of(producer->id));
}

static bool fill(struct producer *producer)
{
    struct ask *ask = &producer->ask;
    switch (ask->request.api->key) {
    case API_INIT_PRODUCER_ID:
        return fill_init(producer, ask);
    case API_PRODUCE:
        return fill_batch(producer, ask, producer->partition->sequence);
    case API_TXN_OFFSET_COMMIT:
        return fill_offset(producer, ask);
    default:
        return fill_end(producer, ask);
    }
}

/* The topic was deleted. */
static bool is_for_nobody(const struct producer *producer)
{
    const struct step *step = producer->step;
    return step != NULL && step->kind == STEP_BATCH &&
           catalog_topic_find_id(producer->tree->broker->catalog, &step->topic_id) == NULL;
}

static void attempt(struct producer *producer)
{
    struct ask *ask = &producer->ask;
    int16_t api_key, version;
    if (is_for_nobody(producer)) {
        finish(producer, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    int32_t node_id = receiver(producer, &api_key, &version);
    if (producer->step != NULL && producer->step->member != NULL &&
        !membership_is_settled(producer->step->member))
        node_id = -1; /* It may have lost the partition. */
    if (producer->is_cancelled || node_id < 0) {
        try_later(producer, ERROR_REQUEST_TIMED_OUT);
        return;
    }
    enum error error = api_key == API_PRODUCE ? partition_enter(producer) : ERROR_NONE;
    if (error != ERROR_NONE) {
        finish(producer, error);
        return;
    }
    if (ask_init(ask, producer->tree, producer->caller, api_key, version) != ERROR_NONE ||
        !fill(producer)) {
        ask_done(ask);
        try_later(producer, ERROR_OUT_OF_MEMORY);
        return;
    }
    producer->is_open = producer->is_open || api_key != API_INIT_PRODUCER_ID;
    ask->done = answered;
    ask_start(ask, node_id, ANSWER_WAIT_MS);
}

static void begin_due(struct task *task)
{
    attempt(container_of(task, struct producer, task));
}

static void begin(struct producer *producer, struct step *step, int64_t timeout_ms)
{
    ASSERT(!producer->is_busy);
    struct executor *executor = tree_executor(producer->tree);
    producer->step = step;
    producer->is_busy = true;
    producer->is_decided = false;
    producer->is_cancelled = false;
    producer->deadline_ms = executor_monotonic_ms(executor) + timeout_ms;
    producer->task.run = begin_due;
    list_init(&producer->task.link);
    executor_post(executor, &producer->task);
}

void producer_start(struct producer *producer, struct step *step, int64_t timeout_ms)
{
    begin(producer, step, timeout_ms);
}

void producer_abort(struct producer *producer, int64_t timeout_ms)
{
    producer->producer_id = PRODUCER_ID_NONE;
    begin(producer, NULL, timeout_ms);
}

void producer_cancel(struct producer *producer)
{
    if (!producer->is_busy)
        return;
    producer->is_cancelled = true;
    if (timer_running(&producer->retry))
        executor_timer_start(tree_executor(producer->tree), &producer->retry, 0);
    ask_cancel(&producer->ask);
}
