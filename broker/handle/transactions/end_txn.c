/* SPDX-License-Identifier: Apache-2.0 */
/* EndTxn: commits or aborts. Since version 5 the answer has the epoch of the next transaction
 * (KIP-890). */
#include "handle/handlers.h"
#include "handle/transactions/coordination.h"
#include "wire/api_end_txn.h"

enum { FENCED_SINCE = 2, NEW_EPOCHS_SINCE = 5 };

struct end_txn {
    struct transaction_question question;
    struct request *request;
};

static void ended(struct transaction_question *question)
{
    struct request *request = container_of(question, struct end_txn, question)->request;
    struct end_txn_response *response = request->response;
    response->error_code = transaction_answer(request, question->request.error, FENCED_SINCE);
    response->producer_id = -1;
    response->producer_epoch = -1;
    if (question->request.error == ERROR_NONE) {
        response->producer_id = question->request.result_producer_id;
        response->producer_epoch = question->request.result_producer_epoch;
    }
    request_complete(request);
}

void handle_end_txn(struct request *request)
{
    const struct end_txn_request *body = request->body;
    struct end_txn *end = arena_new(&request->arena, sizeof *end);
    (void)request_response(request);

    end->request = request;
    end->question = (struct transaction_question){
        .request = {.kind = TRANSACTION_END,
                    .transactional_id = body->transactional_id,
                    .producer_id = body->producer_id,
                    .producer_epoch = body->producer_epoch,
                    .waits = true,
                    .version = request->version >= NEW_EPOCHS_SINCE ? 2 : 0,
                    .commits = body->committed},
        .done = ended,
    };
    transaction_question_ask(request->broker, &end->question);
}
