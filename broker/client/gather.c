/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the requests that are running. */
#include "client/gather.h"

#include "base/assertion.h"
#include "base/memory.h"

struct gathered_request {
    struct client_request request;
    struct client_gather *gather;
};

void client_gather_init(struct client_gather *gather, struct broker *broker, struct slice user)
{
    *gather = (struct client_gather){.broker = broker, .user = user};
    list_init(&gather->requests);
    list_init(&gather->task.link);
}

static void request_ended(struct client_request *request)
{
    struct client_gather *gather = container_of(request, struct gathered_request, request)->gather;
    if (gather->answered != NULL && !gather->is_cancelled)
        gather->answered(gather, request);
    if (--gather->running == 0)
        gather->done(gather);
}

struct client_request *client_gather_add(struct client_gather *gather, int16_t api_key,
                                         int16_t version)
{
    struct gathered_request *added = memory_new(sizeof *added);
    struct client_request *request = &added->request;
    client_request_init(request, gather->broker, gather->user, api_key, version);
    added->gather = gather;
    request->done = request_ended;
    list_push(&gather->requests, &request->link);
    return request;
}

void client_gather_send(struct client_request *request, int64_t timeout_ms)
{
    container_of(request, struct gathered_request, request)->gather->running++;
    client_request_start(request, timeout_ms);
}

static void nothing_was_sent(struct task *task)
{
    struct client_gather *gather = container_of(task, struct client_gather, task);
    gather->done(gather);
}

void client_gather_wait(struct client_gather *gather, void (*done)(struct client_gather *gather))
{
    gather->done = done;
    if (gather->running > 0)
        return;
    gather->task.run = nothing_was_sent;
    executor_post(gather->broker->executor, &gather->task);
}

void client_gather_cancel(struct client_gather *gather)
{
    if (gather->running == 0)
        return;
    gather->is_cancelled = true;
    list_each(struct client_request, request, &gather->requests, link)
        client_request_cancel(request);
}

void client_gather_done(struct client_gather *gather)
{
    ASSERT(gather->running == 0);
    if (gather->broker == NULL)
        return;
    for (struct list *link; (link = list_take(&gather->requests)) != NULL;) {
        struct gathered_request *added = container_of(link, struct gathered_request, request.link);
        client_request_done(&added->request);
        memory_free(added);
    }
}
