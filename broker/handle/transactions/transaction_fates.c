/* SPDX-License-Identifier: Apache-2.0 */
/* TransactionFates: a leader asks whether the markers of its open transactions will still come. */
#include "base/search.h"
#include "handle/handlers.h"
#include "handle/topics/topic_creation.h"
#include "handle/transactions/marker_write.h"
#include "transaction/fate.h"
#include "wire/api_transaction_fates.h"

typedef struct transaction_fates_request_open_transaction open_transaction;

static bool has_partition(const struct broker *broker, const struct transaction_view *view,
                          const open_transaction *asked)
{
    for (uint32_t i = 0; i < view->partition_count; i++) {
        if (view->partitions[i].partition != asked->partition)
            continue;
        const struct catalog_topic *topic = marker_topic(broker, view->partitions[i].topic);
        if (topic != NULL && uuid_equals(&topic->id, &asked->topic_id))
            return true;
    }
    return false;
}

static void producer_answer(void *context, const struct transaction_view *view)
{
    struct request *request = context;
    const struct transaction_fates_request *body = request->body;
    struct transaction_fates_response *response = request->response;
    uint32_t first = lower_bound(i, 0, body->transactions_count,
                                 body->transactions[i].producer_id < view->producer_id);
    for (uint32_t i = first; i < body->transactions_count; i++) {
        const open_transaction *asked = &body->transactions[i];
        if (asked->producer_id != view->producer_id)
            return;
        struct transaction_inquiry inquiry = {.producer_epoch = asked->producer_epoch,
                                              .has_partition =
                                                  has_partition(request->broker, view, asked),
                                              .has_lost_records = asked->has_lost_records};
        response->fates[i] = (int8_t)transaction_fate_of(request->broker->transactions,
                                                         view->transactional_id, inquiry);
    }
}

void handle_transaction_fates(struct request *request)
{
    const struct transaction_fates_request *body = request->body;
    struct transaction_fates_response *response = request_response(request);
    struct transaction_coordinator *coordinator = request->broker->transactions;
    uint32_t shard_count = transactions_topic_partitions(request->broker, false);
    response->fates =
        arena_allocate_array(&request->arena, body->transactions_count, sizeof *response->fates);
    response->shards = arena_allocate_array(&request->arena, shard_count, sizeof *response->shards);
    bool is_answered = response->fates != NULL && response->shards != NULL;
    if (is_answered) {
        response->fates_count = body->transactions_count;
        for (int32_t i = 0; i < (int32_t)shard_count; i++)
            if (transaction_shard_is_complete(coordinator, i))
                response->shards[response->shards_count++] = i;
        transaction_each(coordinator, producer_answer, request);
    }
    request_end(request, is_answered);
}
