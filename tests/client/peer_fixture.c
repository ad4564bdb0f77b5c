/* SPDX-License-Identifier: Apache-2.0 */
/* The seam of wire/call.h as a queue. */
#include "client/peer_fixture.h"

#include "wire/api_produce.h"

#include <cmocka.h>

static void call_started(struct caller *caller, struct call *call)
{
    struct peers *peers = container_of(caller, struct peers, caller);
    list_push(&peers->calls, &call->link);
    peers->started++;
}

static void call_cancelled(struct caller *caller, struct call *call)
{
    struct peers *peers = container_of(caller, struct peers, caller);
    if (list_empty(&call->link))
        return;
    list_remove(&call->link);
    call_complete(peers->f->broker.executor, call, ERROR_INTERRUPTED);
}

void peers_begin(struct peers *peers, struct broker_fixture *f)
{
    static const struct caller_ops ops = {.start = call_started, .cancel = call_cancelled};
    *peers = (struct peers){.caller.ops = &ops, .f = f};
    list_init(&peers->calls);
    f->broker.caller = &peers->caller;
}

struct call *peers_call(struct peers *peers)
{
    assert_false(list_empty(&peers->calls));
    return container_of(peers->calls.next, struct call, link);
}

void *peers_response(struct peers *peers)
{
    struct call *call = peers_call(peers);
    call->response = arena_allocate(&call->arena, call->api->response.size);
    call->api->response.init(call->response);
    return call->response;
}

void peers_end(struct peers *peers, enum error error)
{
    struct call *call = peers_call(peers);
    list_remove(&call->link);
    call_complete(peers->f->broker.executor, call, error);
    simulated_executor_run_for(peers->f->executor, 0);
}

void peers_answer_produce(struct peers *peers, enum error error)
{
    struct call *call = peers_call(peers);
    const struct produce_request *body = call->body;
    struct produce_response *response = peers_response(peers);
    struct produce_response_partition_produce_response *answer =
        arena_allocate(&call->arena, sizeof *answer);
    answer->index = body->topic_data[0].partition_data[0].index;
    answer->error_code = error_to_kafka(error);
    response->responses = arena_allocate(&call->arena, sizeof *response->responses);
    response->responses_count = 1;
    response->responses[0].partition_responses = answer;
    response->responses[0].partition_responses_count = 1;
    peers_end(peers, ERROR_NONE);
}

void count_context(void *context)
{
    int *count = context;
    (*count)++;
}

void count_done(struct client_request *request)
{
    assert_false(request->is_running);
    count_context(request->context);
}
