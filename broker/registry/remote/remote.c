/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a remote registry, and its threads. They are not the pool's, because a registry that
 * is away would hold those up, and plain files with them.
 *
 * Jobs are taken in order and have the same time. So a job gets a thread before its deadline. */
#include "base/assertion.h"
#include "base/clock.h"
#include "base/thread.h"
#include "registry/remote/job.h"

enum {
    STACK_BYTES = 8 << 20, /* These threads parse schemas, and run the monitor's tasks. */
    MARGIN_MS = 100,       /* A job ends before its caller's timer, which knows no reason. */
};

/* ---- on the threads ---- */

static void job_run(struct remote *remote, struct remote_job *job, CURL **handle)
{
    const struct registry_access *access = remote->options.access;
    bool has_library = access->failure.code == ERROR_NONE;
    if (*handle == NULL && has_library)
        *handle = access->libraries.easy_init();
    struct talk talk = {.access = access,
                        .channel = {.libraries = &access->libraries,
                                    .handle = *handle,
                                    .tls = &access->tls,
                                    .is_stopped = &remote->is_stopped},
                        .preferred = &remote->preferred,
                        .deadline_ms = job->deadline_ms,
                        .reason = job->problem.reason};
    job->error = *handle == NULL && has_library ? ERROR_OUT_OF_MEMORY : job->run(job, &talk);
    talk_done(&talk);
}

/* NULL: the registry is being freed. */
static struct remote_job *job_take(struct remote *remote)
{
    (void)pthread_mutex_lock(&remote->mutex);
    while (list_empty(&remote->queue) && !remote->is_closing)
        (void)pthread_cond_wait(&remote->added, &remote->mutex);
    struct list *link = list_take(&remote->queue);
    (void)pthread_mutex_unlock(&remote->mutex);
    return link == NULL ? NULL : container_of(link, struct remote_job, task.link);
}

static void *thread_run(void *argument)
{
    struct remote *remote = argument;
    struct monitor *monitor = remote->options.monitor;
    CURL *handle = NULL;
    for (struct remote_job *job; (job = job_take(remote)) != NULL;) {
        job_run(remote, job, &handle);
        monitor_enter(monitor);
        executor_post(monitor_executor(monitor), &job->task);
        monitor_leave(monitor);
    }
    if (handle != NULL)
        remote->options.access->libraries.easy_cleanup(handle);
    return NULL;
}

/* ---- inside the monitor ---- */

/* If the system refuses a thread, the others do its work. */
static void thread_add(struct remote *remote)
{
    if (thread_start_without_signals(&remote->threads[remote->thread_count], STACK_BYTES,
                                     thread_run, remote))
        remote->thread_count++;
}

static void job_deliver(struct task *task)
{
    struct remote_job *job = container_of(task, struct remote_job, task);
    job->remote->job_count--;
    job->done(job);
}

void remote_job_start(struct remote *remote, struct remote_job *job)
{
    job->remote = remote;
    job->task.run = job_deliver;
    job->deadline_ms = clock_now_ms() + remote->options.timeout_ms - MARGIN_MS;
    if (++remote->job_count > remote->thread_count && remote->thread_count < REMOTE_THREADS_MAX)
        thread_add(remote);
    if (remote->thread_count == 0) {
        job->error = ERROR_OUT_OF_MEMORY;
        executor_post(monitor_executor(remote->options.monitor), &job->task);
        return;
    }
    (void)pthread_mutex_lock(&remote->mutex);
    list_push(&remote->queue, &job->task.link);
    (void)pthread_cond_signal(&remote->added);
    (void)pthread_mutex_unlock(&remote->mutex);
}

static const char *silence(const struct registry *registry)
{
    return remote_of(registry)->silence;
}

enum error remote_registry_new(const struct remote_registry_options *options,
                               struct registry **ret_registry)
{
    static const struct registry_back_end back_end = {.ask = remote_ask,
                                                      .load_start = remote_load_start,
                                                      .request_start = remote_request_start,
                                                      .has_schema = remote_has_schema,
                                                      .silence = silence};
    const struct registry_access *access = options->access;
    struct remote *remote = memory_allocate(sizeof *remote);
    if (remote == NULL || !state_init(&remote->registry)) {
        memory_free(remote);
        return ERROR_OUT_OF_MEMORY;
    }
    remote->registry.remote = &back_end;
    remote->registry.broker = options->broker;
    remote->options = *options;
    (void)snprintf(remote->silence, sizeof remote->silence,
                   "the schema registry at %.200s has not answered within timeo",
                   access->failure.code == ERROR_NONE ? access->urls[0].shown
                                                      : "schema.registry.url");
    (void)pthread_mutex_init(&remote->mutex, NULL);
    (void)pthread_cond_init(&remote->added, NULL);
    list_init(&remote->queue);
    list_init(&remote->recent);
    *ret_registry = &remote->registry;
    return ERROR_NONE;
}

void remote_registry_stop(struct registry *registry)
{
    if (registry != NULL)
        remote_of(registry)->is_stopped = true;
}

bool remote_registry_is_idle(const struct registry *registry)
{
    return registry == NULL || (registry->under_way == 0 && remote_of(registry)->job_count == 0);
}

void remote_registry_free(struct registry *registry)
{
    if (registry == NULL)
        return;
    struct remote *remote = remote_of(registry);
    ASSERT(remote_registry_is_idle(registry));
    (void)pthread_mutex_lock(&remote->mutex);
    remote->is_closing = true;
    (void)pthread_cond_broadcast(&remote->added);
    (void)pthread_mutex_unlock(&remote->mutex);
    for (uint32_t i = 0; i < remote->thread_count; i++)
        (void)pthread_join(remote->threads[i], NULL);
    (void)pthread_cond_destroy(&remote->added);
    (void)pthread_mutex_destroy(&remote->mutex);
    remote_schemas_free(remote);
    state_done(registry);
    memory_free(remote);
}
