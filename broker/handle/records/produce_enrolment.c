/* SPDX-License-Identifier: Apache-2.0 */
/* Asking, and what a producer of each version is told (Kafka: AddPartitionsToTxnManager,
 * ReplicaManager.handleProduceAppend). */
#include "handle/records/produce_enrolment.h"

#include "wire/api_produce.h"

enum {
    ABORTABLE_SINCE = 11, /* Versions from here on know TRANSACTION_ABORTABLE; */
    IMPLICIT_SINCE = 12   /* and from here on leave it to the leader to add partitions. */
};

/* Transient trouble is NOT_ENOUGH_REPLICAS, which every client tries again without harm. */
static enum error answer_for(const struct request *request, enum error error)
{
    switch ((int)error) {
    case ERROR_CONCURRENT_TRANSACTIONS:
        return request->version >= IMPLICIT_SINCE ? error : ERROR_NOT_ENOUGH_REPLICAS;
    case ERROR_NETWORK:
    case ERROR_OUT_OF_MEMORY:
    case ERROR_INTERRUPTED:
    case ERROR_REQUEST_TIMED_OUT:
    case ERROR_NOT_COORDINATOR:
    case ERROR_COORDINATOR_NOT_AVAILABLE:
    case ERROR_COORDINATOR_LOAD_IN_PROGRESS:
        return ERROR_NOT_ENOUGH_REPLICAS;
    case ERROR_PRODUCER_FENCED:
        return ERROR_INVALID_PRODUCER_EPOCH;
    case ERROR_TRANSACTION_ABORTABLE:
        return request->version >= ABORTABLE_SINCE ? error : ERROR_INVALID_TXN_STATE;
    default:
        return error;
    }
}

static void enrolled(struct enrolment *asked)
{
    struct produce_enrolment *enrolment = container_of(asked, struct produce_enrolment, enrolment);
    const struct request *request = enrolment->request;
    enrolment->request->cancel = NULL; /* What follows ends by itself. */
    enrolment->is_running = false;
    for (uint32_t i = 0; i < asked->partition_count; i++) {
        struct enrolled_batch *batch = enrolment->batches[i];
        batch->error = answer_for(request, asked->errors[i]);
        /* Check 21 of Produce: a producer that is new here begins with its first record,
         * or something before this batch was lost. */
        if (batch->error == ERROR_NONE && request->version >= IMPLICIT_SINCE &&
            batch->guard.is_new && batch->header->base_sequence != 0)
            batch->error = ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    enrolment->done(enrolment);
}

static void refuse_all(struct enrolled_batch *batches, uint32_t count, enum error error)
{
    for (uint32_t i = 0; i < count; i++)
        batches[i].error = error;
}

/* Whether the coordinator is to be asked now. */
static bool guard_begin(struct enrolled_batch *batch, bool is_early)
{
    if (!partition_guard_begin(batch->partition, batch->header, &batch->guard)) {
        if (is_early)
            partition_guard_end(&batch->guard);
        else /* The guard stays, because the request may wait for its other partitions. */
            batch->error = batch->guard.error;
        return false;
    }
    /* The producer's first batch may be in an earlier request, so check 21 has to wait. */
    bool is_too_early = is_early && batch->guard.is_new && batch->header->base_sequence != 0;
    if (is_too_early)
        partition_guard_end(&batch->guard);
    return !is_too_early;
}

bool produce_enrolment_start(struct request *request, struct enrolled_batch *batches,
                             uint32_t count, struct produce_enrolment *enrolment)
{
    const struct produce_request *body = request->body;
    struct arena *arena = &request->arena;
    struct transaction_partition *partitions =
        arena_allocate_array(arena, count, sizeof *partitions);
    enum error *errors = arena_allocate_array(arena, count, sizeof *errors);
    enrolment->batches = arena_allocate_array(arena, count, sizeof *enrolment->batches);
    if (partitions == NULL || errors == NULL || enrolment->batches == NULL) {
        refuse_all(batches, count, ERROR_OUT_OF_MEMORY);
        return false;
    }
    uint32_t asked = 0;
    const struct batch_header *first = NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct enrolled_batch *batch = &batches[i];
        if (batch->partition == NULL || !batch_is_transactional(batch->header))
            continue;
        if (first == NULL)
            first = batch->header;
        /* A request is one producer's (Kafka: ReplicaManager). */
        if (batch->header->producer_id != first->producer_id ||
            batch->header->producer_epoch != first->producer_epoch) {
            batch->error = ERROR_INVALID_PRODUCER_ID_MAPPING;
            continue;
        }
        if (batch->is_asked || !guard_begin(batch, enrolment->is_early))
            continue;
        batch->is_asked = true;
        partitions[asked] = (struct transaction_partition){
            slice_of(partition_topic(batch->partition)), partition_index(batch->partition)};
        enrolment->batches[asked++] = batch;
    }
    if (asked == 0)
        return false;
    enrolment->request = request;
    enrolment->is_running = true;
    enrolment->enrolment = (struct enrolment){.transactional_id = body->transactional_id,
                                              .producer_id = first->producer_id,
                                              .producer_epoch = first->producer_epoch,
                                              .verify_only = request->version < IMPLICIT_SINCE,
                                              .partitions = partitions,
                                              .partition_count = asked,
                                              .errors = errors,
                                              .done = enrolled};
    enrolment_start(request->broker, &enrolment->enrolment);
    return true;
}

/* A marker may have ended the batch's transaction since the coordinator was asked. The producer
 * then sends the batch again, and the coordinator is asked again. */
enum error produce_enrolment_admit(const struct request *request, struct enrolled_batch *batch,
                                   enum error error)
{
    partition_guard_end(&batch->guard);
    if (error != ERROR_NONE)
        return error;
    if (batch->error == ERROR_NONE && batch->guard.is_broken)
        batch->error = answer_for(request, ERROR_CONCURRENT_TRANSACTIONS);
    return batch->error;
}
