/* SPDX-License-Identifier: Apache-2.0 */
/* AddOffsetsToTxn: a group's partition of __consumer_offsets becomes part of the transaction. */
#include "group/group.h"
#include "handle/groups/group_moves.h"
#include "handle/handlers.h"
#include "handle/topics/topic_creation.h"
#include "handle/transactions/coordination.h"
#include "wire/api_add_offsets_to_txn.h"

enum { FENCED_SINCE = 2 };

struct add_offsets {
    struct transaction_question question;
    struct transaction_partition partition;
    struct request *request;
};

static void added(struct transaction_question *question)
{
    struct request *request = container_of(question, struct add_offsets, question)->request;
    struct add_offsets_to_txn_response *response = request->response;
    response->error_code = transaction_answer(request, question->request.error, FENCED_SINCE);
    request_complete(request);
}

void handle_add_offsets_to_txn(struct request *request)
{
    const struct add_offsets_to_txn_request *body = request->body;
    struct add_offsets_to_txn_response *response = request_response(request);
    struct add_offsets *add = arena_new(&request->arena, sizeof *add);
    uint32_t count = offsets_topic_partitions(request->broker, true);
    if (count == 0) { /* It is being made. */
        response->error_code = error_to_kafka(ERROR_COORDINATOR_NOT_AVAILABLE);
        request_complete(request);
        return;
    }
    add->request = request;
    add->partition = (struct transaction_partition){
        .topic = slice_of("__consumer_offsets"),
        .partition = group_partition_of(body->group_id, count, group_rule_of(request->broker)),
    };
    add->question = (struct transaction_question){
        .request = {.kind = TRANSACTION_ADD,
                    .transactional_id = body->transactional_id,
                    .producer_id = body->producer_id,
                    .producer_epoch = body->producer_epoch,
                    .waits = true,
                    .partitions = &add->partition,
                    .partition_count = 1},
        .done = added,
    };
    transaction_question_ask(request->broker, &add->question);
}
