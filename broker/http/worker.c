/* SPDX-License-Identifier: Apache-2.0 */
/* A queue of calls for one thread, and a list of those that are done. */
#include "http/worker.h"

#include "base/memory.h"

#include <sys/eventfd.h>

void http_call_free(struct http_call *call)
{
    http_room_give(call);
    http_reader_done(&call->reader);
    text_done(&call->stream.waiting);
    text_done(&call->response.headers);
    text_done(&call->response.body);
    memory_free(call);
}

static void handle(struct http_call *call, void *context)
{
    if (context == NULL)
        http_response_refuse(&call->response, 503, "the node is starting or stopping");
    else
        call->route->handle(context, &call->request, &call->response);
}

static void dequeue(struct http_worker *worker, struct http_call *call)
{
    call->is_queued = false;
    worker->queued--;
}

static void call_run(struct thread_pool *pool, struct list *job, void **session)
{
    (void)session;
    struct http_worker *worker = container_of(pool, struct http_worker, pool);
    struct http_call *call = container_of(job, struct http_call, link);
    (void)pthread_mutex_lock(&worker->mutex);
    void *context = worker->contexts[call->service];
    dequeue(worker, call);
    worker->context_in_use = context;
    (void)pthread_mutex_unlock(&worker->mutex);
    handle(call, context);
    (void)pthread_mutex_lock(&worker->mutex);
    worker->context_in_use = NULL;
    list_push(&worker->done, &call->link);
    (void)pthread_cond_broadcast(&worker->changed);
    (void)eventfd_write(worker->wake, 1);
    (void)pthread_mutex_unlock(&worker->mutex);
}

bool http_worker_run(struct http_worker *worker, struct http_call *call)
{
    (void)pthread_mutex_lock(&worker->mutex);
    void *context = worker->contexts[call->service];
    if (call->route->is_quick || context == NULL) {
        handle(call, context);
    } else if (worker->queued == HTTP_WAITING_MAX) {
        http_response_refuse(&call->response, 503, "too many requests are waiting: try again");
    } else if (!thread_pool_submit(&worker->pool, &call->link)) {
        http_response_refuse(&call->response, 503, error_text(ERROR_OUT_OF_THREADS));
    } else {
        call->is_queued = true;
        worker->queued++;
    }
    bool is_done = !call->is_queued;
    (void)pthread_mutex_unlock(&worker->mutex);
    return is_done;
}

bool http_worker_lend(struct http_worker *worker, size_t lent_max)
{
    (void)pthread_mutex_lock(&worker->mutex);
    bool has_room = worker->lent < lent_max;
    worker->lent += has_room;
    (void)pthread_mutex_unlock(&worker->mutex);
    return has_room;
}

void http_worker_give_back(struct http_worker *worker, struct http_call *call, bool wakes)
{
    (void)pthread_mutex_lock(&worker->mutex);
    worker->lent--;
    list_remove(&call->stream.link);
    list_push(&worker->done, &call->link);
    (void)pthread_cond_broadcast(&worker->changed);
    if (wakes)
        (void)eventfd_write(worker->wake, 1);
    (void)pthread_mutex_unlock(&worker->mutex);
}

struct http_call *http_worker_take_done(struct http_worker *worker)
{
    (void)pthread_mutex_lock(&worker->mutex);
    struct list *link = list_take(&worker->done);
    (void)pthread_mutex_unlock(&worker->mutex);
    return link == NULL ? NULL : container_of(link, struct http_call, link);
}

void http_worker_cancel(struct http_worker *worker, struct http_call *call)
{
    (void)pthread_mutex_lock(&worker->mutex);
    if (call->is_queued && thread_pool_withdraw(&worker->pool, &call->link)) {
        dequeue(worker, call);
        http_call_free(call);
    }
    (void)pthread_mutex_unlock(&worker->mutex);
}

void http_worker_set_context(struct http_worker *worker, size_t service, void *context)
{
    (void)pthread_mutex_lock(&worker->mutex);
    void *old = worker->contexts[service];
    worker->contexts[service] = context;
    while (old != NULL && old != context && worker->context_in_use == old)
        (void)pthread_cond_wait(&worker->changed, &worker->mutex);
    (void)pthread_mutex_unlock(&worker->mutex);
}

void http_worker_open(struct http_worker *worker, int wake)
{
    static const struct thread_pool_ops ops = {.run = call_run};
    *worker = (struct http_worker){
        .wake = wake, .mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
    list_init(&worker->done);
    list_init(&worker->flowing);
    thread_pool_init(&worker->pool, &ops, "http worker", 1);
}

void http_worker_close(struct http_worker *worker)
{
    (void)pthread_mutex_lock(&worker->mutex);
    while (worker->lent > 0)
        (void)pthread_cond_wait(&worker->changed, &worker->mutex);
    (void)pthread_mutex_unlock(&worker->mutex);
    thread_pool_close(&worker->pool);
    for (struct http_call *call; (call = http_worker_take_done(worker)) != NULL;)
        http_call_free(call);
}
