/* SPDX-License-Identifier: Apache-2.0 */
/* A queue of calls for one thread, and a list of those that are done. */
#include "http/worker.h"

#include "base/memory.h"

#include <signal.h>
#include <sys/eventfd.h>

void http_call_free(struct http_call *call)
{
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
    list_remove(&call->link);
    call->is_queued = false;
    worker->queued--;
}

static void *work(void *argument)
{
    struct http_worker *worker = argument;
    (void)pthread_mutex_lock(&worker->mutex);
    while (!worker->stops) {
        if (worker->queued == 0) {
            (void)pthread_cond_wait(&worker->changed, &worker->mutex);
            continue;
        }
        struct http_call *call = container_of(worker->queue.next, struct http_call, link);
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
    }
    (void)pthread_mutex_unlock(&worker->mutex);
    return NULL;
}

bool http_worker_run(struct http_worker *worker, struct http_call *call)
{
    (void)pthread_mutex_lock(&worker->mutex);
    void *context = worker->contexts[call->service];
    if (call->route->is_quick || context == NULL) {
        handle(call, context);
    } else if (worker->queued == HTTP_WAITING_MAX) {
        http_response_refuse(&call->response, 503, "too many requests are waiting: try again");
    } else {
        list_push(&worker->queue, &call->link);
        call->is_queued = true;
        worker->queued++;
        (void)pthread_cond_broadcast(&worker->changed);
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
    if (call->is_queued) {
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

bool http_thread_start(pthread_t *ret_thread, const char *name, void *(*run)(void *),
                       void *argument)
{
    sigset_t all;
    sigset_t before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int refused = pthread_create(ret_thread, NULL, run, argument);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (refused == 0)
        (void)pthread_setname_np(*ret_thread, name);
    return refused == 0;
}

bool http_worker_open(struct http_worker *worker, int wake, bool wants_thread)
{
    *worker = (struct http_worker){
        .wake = wake, .mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
    list_init(&worker->queue);
    list_init(&worker->done);
    worker->has_thread =
        wants_thread && http_thread_start(&worker->thread, "http worker", work, worker);
    return worker->has_thread == wants_thread;
}

void http_worker_close(struct http_worker *worker)
{
    (void)pthread_mutex_lock(&worker->mutex);
    worker->stops = true;
    (void)pthread_cond_broadcast(&worker->changed);
    while (worker->lent > 0)
        (void)pthread_cond_wait(&worker->changed, &worker->mutex);
    (void)pthread_mutex_unlock(&worker->mutex);
    if (worker->has_thread)
        (void)pthread_join(worker->thread, NULL);
    for (struct http_call *call; (call = http_worker_take_done(worker)) != NULL;)
        http_call_free(call);
}
