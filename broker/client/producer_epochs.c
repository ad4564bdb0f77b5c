/* SPDX-License-Identifier: Apache-2.0 */
/* Gets producer ids, and counts their epochs. A leader accepts any higher epoch of an idempotent
 * producer, so a new epoch needs no request (KIP-360). */
#include "client/producer_epochs.h"

#include "base/memory.h"
#include "handle/ask/backend.h"
#include "handle/ask/request.h"
#include "handle/records/producer_ids.h"
#include "wire/api_init_producer_id.h"

enum { INIT_PRODUCER_ID_VERSION = 4, ATTEMPT_MS = 5000, REQUEST_MS = 30000 };

struct producer_epochs {
    struct broker *broker;
    void (*given)(void *context, enum error error, const char *reason); /* NULL: it is freed. */
    void *context;
    int64_t id; /* PRODUCER_ID_NONE: not given yet. */
    int32_t next_epoch;
    uint32_t replacements; /* As the id was given. Another cluster gives the same id to others. */
    bool is_asking;        /* The memory stays until the answer. */
    bool is_stopping;
    enum error answer; /* To the last failed attempt. NONE: the broker did not answer. */
    struct producer_id_wait wait;
    struct client_request request;
};

/* False: the owner has gone, and so has the memory now. */
static bool asking_end(struct producer_epochs *epochs)
{
    epochs->is_asking = false;
    if (epochs->given != NULL)
        return true;
    memory_free(epochs);
    return false;
}

static void id_set(struct producer_epochs *epochs, int64_t id, int16_t epoch)
{
    epochs->id = id;
    epochs->replacements = client_backend(epochs->broker)->replacements;
    epochs->next_epoch = epoch;
    epochs->given(epochs->context, ERROR_NONE, NULL);
}

static void block_answered(struct producer_id_wait *wait)
{
    struct producer_epochs *epochs = container_of(wait, struct producer_epochs, wait);
    if (asking_end(epochs) && wait->error == ERROR_NONE)
        id_set(epochs, wait->producer_id, 0);
}

/* ---- without a block of ids ---- */

static enum error init_error(struct client_request *request)
{
    const struct init_producer_id_response *response = request->response;
    if (response->error_code == 0 && (response->producer_id < 0 || response->producer_epoch < 0))
        return ERROR_MALFORMED;
    return error_from_kafka(response->error_code);
}

static bool init_should_retry(struct client_request *request, enum error error)
{
    struct producer_epochs *epochs = container_of(request, struct producer_epochs, request);
    epochs->answer = request->response != NULL ? error : ERROR_NONE;
    return error_is_retriable(error) && !epochs->is_stopping;
}

static const char *init_refusal(enum error error)
{
    if (error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        return "the cluster gives the mount's user no producer id: that needs WRITE on a topic, "
               "and before Kafka 2.8 IDEMPOTENT_WRITE on the cluster";
    if (error == ERROR_UNSUPPORTED_VERSION)
        return "the cluster has no idempotent producers, which writing needs (Kafka 0.11)";
    return error == ERROR_SASL_AUTHENTICATION_FAILED
               ? "the cluster refuses the mount's login"
               : "the cluster refuses the request for a producer id";
}

static void init_answered(struct client_request *request)
{
    struct producer_epochs *epochs = container_of(request, struct producer_epochs, request);
    struct init_producer_id_response response = {0};
    enum error error = request->error;
    if (error == ERROR_NONE)
        response = *(const struct init_producer_id_response *)request->response;
    client_request_done(request);
    if (!asking_end(epochs))
        return;
    if (error == ERROR_NONE)
        id_set(epochs, response.producer_id, response.producer_epoch);
    else if (!error_is_retriable(error) && error != ERROR_OUT_OF_MEMORY)
        epochs->given(epochs->context, error, init_refusal(error));
}

static void init_start(struct producer_epochs *epochs)
{
    struct client_request *request = &epochs->request;
    client_request_init(request, epochs->broker, SLICE_NULL, API_INIT_PRODUCER_ID,
                        INIT_PRODUCER_ID_VERSION);
    struct init_producer_id_request *body = request->body;
    body->transactional_id = SLICE_NULL;
    body->transaction_timeout_ms = INT32_MAX;
    request->attempt_ms = ATTEMPT_MS;
    request->error_of = init_error;
    request->should_retry = init_should_retry;
    request->done = init_answered;
    client_request_start(request, REQUEST_MS);
}

/* ---- the owner's calls ---- */

struct producer_epochs *producer_epochs_new(struct broker *broker,
                                            void (*given)(void *context, enum error error,
                                                          const char *reason),
                                            void *context)
{
    struct producer_epochs *epochs = memory_new(sizeof *epochs);
    epochs->broker = broker;
    epochs->given = given;
    epochs->context = context;
    epochs->id = PRODUCER_ID_NONE;
    epochs->wait.done = block_answered;
    return epochs;
}

void producer_epochs_free(struct producer_epochs *epochs)
{
    epochs->given = NULL;
    if (epochs->is_asking)
        client_request_cancel(&epochs->request);
    else
        memory_free(epochs);
}

bool producer_epochs_are_left(const struct producer_epochs *epochs)
{
    return epochs->id != PRODUCER_ID_NONE && epochs->next_epoch <= INT16_MAX &&
           epochs->replacements == client_backend(epochs->broker)->replacements;
}

void producer_epochs_prepare(struct producer_epochs *epochs)
{
    if (producer_epochs_are_left(epochs) || epochs->is_asking)
        return;
    epochs->is_asking = true;
    if (epochs->broker->producer_ids != NULL)
        producer_ids_take(epochs->broker->producer_ids, &epochs->wait);
    else
        init_start(epochs);
}

bool producer_epochs_take(struct producer_epochs *epochs, struct client_sequence *ret_first,
                          struct text *reason)
{
    producer_epochs_prepare(epochs);
    if (!producer_epochs_are_left(epochs)) {
        text_done(reason);
        if (epochs->answer != ERROR_NONE)
            text_add(reason, "the cluster gives no producer id: %s", error_text(epochs->answer));
        return false;
    }
    *ret_first = (struct client_sequence){.producer_id = epochs->id,
                                          .producer_epoch = (int16_t)epochs->next_epoch++};
    return true;
}

void producer_epochs_stop(struct producer_epochs *epochs)
{
    epochs->is_stopping = true;
}
