/* SPDX-License-Identifier: Apache-2.0 */
/* InitProducerId: an id of its own for an idempotent producer (KIP-98), or the next epoch of a
 * transactional id, which fences whoever had the one before (KIP-360). */
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/transactions/coordination.h"
#include "wire/api_init_producer_id.h"

enum { FENCED_SINCE = 4 };

struct init_producer_id {
    struct producer_id_wait wait;
    struct transaction_question question;
    struct request *request;
};

/* What clients try again after: the block could not be had just now. */
static enum error answer_of(enum error error)
{
    switch (error) {
    case ERROR_NONE:
    case ERROR_OUT_OF_MEMORY:
        return error;
    default:
        return ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
}

static void taken(struct producer_id_wait *wait)
{
    struct init_producer_id *init = container_of(wait, struct init_producer_id, wait);
    struct init_producer_id_response *response = init->request->response;
    response->error_code = error_to_kafka(answer_of(wait->error));
    if (wait->error == ERROR_NONE) {
        response->producer_id = wait->producer_id;
        response->producer_epoch = 0;
    }
    request_complete(init->request);
}

static void initialised(struct transaction_question *question)
{
    struct init_producer_id *init = container_of(question, struct init_producer_id, question);
    struct init_producer_id_response *response = init->request->response;
    response->error_code = transaction_answer(init->request, question->request.error, FENCED_SINCE);
    if (question->request.error == ERROR_NONE) {
        response->producer_id = question->request.result_producer_id;
        response->producer_epoch = question->request.result_producer_epoch;
    }
    request_complete(init->request);
}

/* Whoever may write to some topic may do it with a producer id (KIP-679). */
static enum error access_check(const struct request *request, struct slice transactional_id)
{
    if (!slice_is_null(transactional_id))
        return access_allowed(request, ACL_TRANSACTIONAL_ID, transactional_id)
                   ? ERROR_NONE
                   : ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    return access_sees(request, ACL_CLUSTER, SLICE_NULL) ||
                   access_allows_some(request, ACL_WRITE, ACL_TOPIC)
               ? ERROR_NONE
               : ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

void handle_init_producer_id(struct request *request)
{
    const struct init_producer_id_request *body = request->body;
    struct init_producer_id_response *response = request_response(request);
    struct init_producer_id *init = arena_new(&request->arena, sizeof *init);
    *init = (struct init_producer_id){.request = request};
    response->producer_id = -1;
    response->producer_epoch = -1;
    enum error error = access_check(request, body->transactional_id);
    /* A recovering producer has both. */
    if (error == ERROR_NONE && (body->producer_id == -1) != (body->producer_epoch == -1))
        error = ERROR_INVALID_REQUEST;
    if (error != ERROR_NONE) {
        response->error_code = error_to_kafka(error);
        request_complete(request);
        return;
    }
    if (slice_is_null(body->transactional_id)) {
        init->wait.done = taken;
        producer_ids_take(request->broker->producer_ids, &init->wait);
        return;
    }
    init->question.request = (struct transaction_request){
        .kind = TRANSACTION_INITIALISE,
        .transactional_id = body->transactional_id,
        .producer_id = body->producer_id,
        .producer_epoch = body->producer_epoch,
        .waits = true,
        .timeout_ms = body->transaction_timeout_ms,
    };
    init->question.done = initialised;
    transaction_question_ask(request->broker, &init->question);
}
