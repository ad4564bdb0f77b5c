/* SPDX-License-Identifier: Apache-2.0 */
/* A request's life; apart from the handlers, so that a door can be tested without them. */
#include "handle/request.h"

#include "base/assertion.h"
#include "handle/clients/requests.h"
#include "handle/handlers.h"
#include "handle/security/quotas.h"

#include <string.h>

void request_init(struct request *request, struct broker *broker, const struct api *api,
                  int16_t version)
{
    *request = (struct request){.broker = broker, .api = api, .version = version};
    request->requester.peer_node_id = PEER_CLIENT;
    arena_init(&request->arena, REQUEST_ARENA_BYTES_MAX);
    list_init(&request->task.link);
}

void request_done(struct request *request)
{
    if (request->drop_response != NULL && !request->response_taken)
        request->drop_response(request);
    request->drop_response = NULL;
    arena_done(&request->arena);
    buffer_unref(request->frame);
    request->frame = NULL;
}

void *request_response(struct request *request)
{
    if (request->response == NULL) {
        request->response = arena_take_fixed(&request->arena, request->api->response.size);
        request->api->response.init(request->response);
    }
    return request->response;
}

static void run_done(struct task *task)
{
    struct request *request = container_of(task, struct request, task);
    request->done(request);
}

static void request_measure(const struct request *request)
{
    struct broker *broker = request->broker;
    enum api_key key = request->api->key;
    enum timed kind = key == API_PRODUCE                           ? TIMED_PRODUCE
                      : key == API_FETCH || key == API_SHARE_FETCH ? TIMED_FETCH
                                                                   : TIMED_REQUEST;
    latency_add(&broker->latencies[kind],
                executor_monotonic_ns(broker->executor) - request->started_ns);
}

void request_complete(struct request *request)
{
    ASSERT(!request->completed);
    if (request->started_ns != 0)
        request_measure(request);
    quotas_charge(request);
    roster_request_end(request);
    log_lookup_end(&request->lookup);
    request->completed = true;
    request->cancel = NULL;
    request->task.run = run_done;
    executor_post(request->broker->executor, &request->task);
}

void request_fail(struct request *request)
{
    request->response = NULL;
    request->close_connection = true;
    request_complete(request);
}

void request_refuse_stranger(struct request *request, size_t error_code_at)
{
    uint8_t *response = request_response(request);
    int16_t code = error_to_kafka(ERROR_CLUSTER_AUTHORIZATION_FAILED);
    memcpy(response + error_code_at, &code, sizeof code);
    request->close_after = true;
    request_complete(request);
}

void request_end(struct request *request, bool answered)
{
    if (answered)
        request_complete(request);
    else
        request_fail(request);
}

static void disk_answered(struct log_lookup *lookup)
{
    struct request *request = container_of(lookup, struct request, lookup);
    request->cancel = NULL;
    request->again(request);
}

static void disk_given_up(struct request *request)
{
    log_lookup_end(&request->lookup);
    request->again(request);
}

bool request_wait_for_disk(struct request *request, void (*again)(struct request *request))
{
    if (request->is_cancelled)
        log_lookup_end(&request->lookup);
    if (!log_lookup_wait(&request->lookup, request->broker->executor, disk_answered))
        return false;
    request->again = again;
    request->cancel = disk_given_up;
    return true;
}

int64_t request_bucket_wait_ms(struct request *request)
{
    int64_t now_ms = executor_monotonic_ms(request->broker->executor);
    if (request->bucket_asked_ms == 0)
        request->bucket_asked_ms = now_ms;
    return now_ms - request->bucket_asked_ms;
}

void request_end_attempt(struct request *request, bool answered,
                         void (*handler)(struct request *request))
{
    if (answered && request_wait_for_disk(request, handler))
        request->response = NULL;
    else
        request_end(request, answered);
}

void request_hold(struct request *request)
{
    ASSERT(!request->completed);
    request->holds++;
}

void request_release(struct request *request)
{
    ASSERT(request->holds > 0);
    if (--request->holds == 0)
        request_complete(request);
}

void request_cancel(struct request *request)
{
    void (*cancel)(struct request *) = request->cancel;
    request->is_cancelled = true;
    request->cancel = NULL;
    if (!request->completed && cancel != NULL)
        cancel(request);
}
