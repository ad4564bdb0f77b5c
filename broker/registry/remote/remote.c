/* SPDX-License-Identifier: Apache-2.0 */
/* The life of a remote registry, and its threads. They are not the executor's, because a registry
 * that is away would hold those up, and plain files with them.
 *
 * Jobs are taken in order and have the same time. So a job gets a thread before its deadline. */
#include "base/assertion.h"
#include "base/clock.h"
#include "base/thread.h"
#include "registry/remote/job.h"

enum {
    THREADS_SMALL = 4,
    MARGIN_MS = 100, /* A job ends before its caller's timer, which knows no reason. */
};

/* ---- on the threads ---- */

static void job_run(struct thread_pool *pool, struct list *link, void **handle)
{
    struct remote *remote = container_of(pool, struct remote, pool);
    struct remote_job *job = container_of(link, struct remote_job, task.link);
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
                        .habits = &remote->habits,
                        .deadline_ms = job->deadline_ms,
                        .reason = job->problem.reason};
    job->error = *handle == NULL && has_library ? ERROR_OUT_OF_MEMORY : job->run(job, &talk);
    talk_done(&talk);
}

void remote_talk_renew(const struct remote_job *job, struct talk *talk)
{
    talk->deadline_ms = clock_now_ms() + job->remote->options.timeout_ms;
    talk->is_patient = true;
}

static void job_post(struct thread_pool *pool, struct list *link)
{
    struct monitor *monitor = container_of(pool, struct remote, pool)->options.monitor;
    monitor_enter(monitor);
    executor_post(monitor_executor(monitor), container_of(link, struct task, link));
    monitor_leave(monitor);
}

static void handle_free(struct thread_pool *pool, void *handle)
{
    container_of(pool, struct remote, pool)->options.access->libraries.easy_cleanup(handle);
}

/* ---- inside the monitor ---- */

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
    remote->job_count++;
    if (!thread_pool_submit(&remote->pool, &job->task.link)) {
        job->error = ERROR_OUT_OF_THREADS;
        executor_post(monitor_executor(remote->options.monitor), &job->task);
    }
}

static const char *silence(const struct registry *registry)
{
    return remote_of(registry)->silence;
}

struct registry *remote_registry_new(const struct remote_registry_options *options)
{
    static const struct registry_back_end back_end = {.ask = remote_ask,
                                                      .load_start = remote_load_start,
                                                      .request_start = remote_request_start,
                                                      .export_start = remote_export_start,
                                                      .has_schema = remote_has_schema,
                                                      .silence = silence};
    const struct registry_access *access = options->access;
    struct remote *remote = memory_new(sizeof *remote);
    state_init(&remote->registry);
    remote->registry.remote = &back_end;
    remote->registry.broker = options->broker;
    remote->options = *options;
    (void)snprintf(remote->silence, sizeof remote->silence,
                   "the schema registry at %.200s has not answered within timeo",
                   access->failure.code == ERROR_NONE ? access->urls[0].shown
                                                      : "schema.registry.url");
    static const struct thread_pool_ops ops = {job_run, job_post, handle_free};
    thread_pool_init(&remote->pool, &ops, "registry",
                     (int)executor_width(monitor_executor(options->monitor), THREADS_SMALL));
    list_init(&remote->recent);
    return &remote->registry;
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
    thread_pool_close(&remote->pool);
    remote_schemas_free(remote);
    state_done(registry);
    memory_free(remote);
}
