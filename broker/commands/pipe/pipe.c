/* SPDX-License-Identifier: Apache-2.0 */
/* The main thread opens the connections, serves timers and signals, and closes them again. */
#include "commands/pipe/pipe.h"

#include "commands/pipe/progress.h"
#include "daemon/control.h"
#include "handle/broker.h"
#include "pipe/worker/messages.h"
#include "registry/remote/remote.h"

#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { ANSWER_WAIT_MS = 10000, LOOK_MS = 2, SPARE_THREADS = 2, SAME_SIGNAL_MS = 200 };
enum { MMAP_BYTES_MIN = 16 << 20, TRIM_BYTES = 32 << 20 };

struct process {
    struct pipe_worker worker;
    struct pipe_progress progress;
    struct control control;
    struct control_event ended;
    struct client_link link;
    struct foreign_cluster *cluster;
    struct registry *registry;
    bool ignores_hangup;
    int64_t signalled_ms; /* 0: no signal has come. */
};

/* ---- signals ---- */

static void stop_asked(void *context)
{
    struct process *process = context;
    int64_t now_ms = executor_monotonic_ms(monitor_executor(process->control.monitor));
    if (process->signalled_ms == 0)
        process->signalled_ms = now_ms;
    /* A second Ctrl-C ends it at once. But timeout(1) sends each of its signals twice. */
    if (now_ms - process->signalled_ms > SAME_SIGNAL_MS)
        _exit(EXIT_FAILURE);
    monitor_enter(process->control.monitor);
    pipe_worker_stop(&process->worker);
    if (!procedure_is_running(&process->worker.procedure))
        control_event_set(&process->ended);
    monitor_leave(process->control.monitor);
}

static void hung_up(void *context)
{
    if (!((struct process *)context)->ignores_hangup)
        stop_asked(context);
}

/* ---- the cluster ---- */

static void worker_ended(struct procedure *self)
{
    control_event_set(&container_of(self, struct process, worker.procedure)->ended);
}

static void cluster_started(void *context, enum error error, const char *reason)
{
    struct process *process = context;
    struct pipe_worker *worker = &process->worker;
    if (error != ERROR_NONE)
        (void)pipe_fail(worker, "%s", reason != NULL ? reason : error_text(error));
    if (worker->is_stopping)
        control_event_set(&process->ended);
    else
        pipe_worker_start(worker, worker->broker->executor, worker_ended);
}

/* The worker has words of its own for the cluster's other warnings. */
static void cluster_warned(void *context, struct slice topic, enum error error, const char *line)
{
    (void)topic;
    if (error == ERROR_THROTTLING_QUOTA_EXCEEDED)
        pipe_say(&((struct process *)context)->worker, "%s", line);
}

/* Inside the monitor. */
static enum error cluster_open(struct process *process)
{
    const struct client_properties *client = process->link.properties;
    const struct foreign_options options = {.executor = monitor_executor(process->control.monitor),
                                            .link = peers_caller(process->link.peers),
                                            .bootstrap = client->brokers.each,
                                            .bootstrap_count = client->brokers.count,
                                            .keeps_cluster = true,
                                            .start_timeout_ms = ANSWER_WAIT_MS,
                                            .gives_up_early = true,
                                            .started = cluster_started,
                                            .warn = cluster_warned,
                                            .context = process};
    enum error error = foreign_open(&options, &process->cluster);
    if (error != ERROR_NONE)
        return error;
    process->worker.broker = foreign_broker(process->cluster);
    const struct remote_registry_options registry = {.access = client->registry,
                                                     .monitor = process->control.monitor,
                                                     .broker = process->worker.broker,
                                                     .timeout_ms = ANSWER_WAIT_MS,
                                                     .is_read_only = true};
    if (client->registry != NULL)
        error = remote_registry_new(&registry, &process->registry);
    process->worker.broker->registry = process->registry;
    return error;
}

static void cluster_close(struct process *process)
{
    struct control *control = &process->control;
    struct control_event closed = {.control = control};
    remote_registry_stop(process->registry);
    monitor_enter(control->monitor);
    foreign_stop(process->cluster);
    monitor_leave(control->monitor);
    peers_close(process->link.peers, control_event_set, &closed);
    (void)control_wait(control, &closed, NULL, CONTROL_FOREVER);
    monitor_enter(control->monitor);
    while (!foreign_is_idle(process->cluster) || !remote_registry_is_idle(process->registry)) {
        monitor_leave(control->monitor);
        (void)control_wait(control, NULL, NULL, LOOK_MS);
        monitor_enter(control->monitor);
    }
    monitor_leave(control->monitor);
    remote_registry_free(process->registry);
    monitor_enter(control->monitor);
    foreign_free(process->cluster);
    monitor_leave(control->monitor);
    peers_free(process->link.peers);
}

static enum error serve(struct process *process, struct failure *failure)
{
    enum error error = client_link_open(&process->link, process->control.monitor, failure);
    if (error != ERROR_NONE)
        return error;
    monitor_enter(process->control.monitor);
    error = cluster_open(process);
    if (error != ERROR_NONE)
        pipe_worker_stop(&process->worker);
    monitor_leave(process->control.monitor);
    if (error == ERROR_NONE)
        (void)control_wait(&process->control, &process->ended, NULL, CONTROL_FOREVER);
    cluster_close(process);
    return error;
}

/* Batches pass from thread to thread. In one heap each reuses the warm pages of the last. */
static void allocator_tune(void)
{
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_MMAP_THRESHOLD, MMAP_BYTES_MIN);
    (void)mallopt(M_TRIM_THRESHOLD, TRIM_BYTES);
}

int pipe_run(const struct pipe_options *options, const struct client_properties *client)
{
    struct failure failure = {0};
    struct process process = {.worker = {.options = options, .screen = &process.progress.screen},
                              .progress.screen = pipe_terminal,
                              .ended.control = &process.control,
                              .link = {.properties = client,
                                       .cluster = &process.cluster,
                                       .id = "topicfs-pipe",
                                       .login_timeout_ms = ANSWER_WAIT_MS}};
    struct pipe_worker *worker = &process.worker;
    const struct control_signals on = {stop_asked, stop_asked, hung_up, &process};
    if (options->view == PIPE_VIEW_DECODED && client->registry == NULL) {
        pipe_say(worker, "--view decoded needs a registry: add -X schema.registry.url=URL");
        return EXIT_FAILURE;
    }
    allocator_tune();
    process.ignores_hangup = signal(SIGHUP, SIG_IGN) == SIG_IGN; /* nohup(1). */
    enum error error =
        control_open(&process.control, (int)options->jobs + SPARE_THREADS, &on, &failure);
    if (error == ERROR_NONE) {
        struct child_run last = {0};
        error = serve(&process, &failure);
        if (!options->tallies)
            child_runner_finish(options->runner, &last);
        if (last.outcome != CHILD_OK)
            (void)pipe_fail(worker, "%s", last.cause);
        control_done(&process.control);
    }
    if (error != ERROR_NONE)
        (void)pipe_fail(worker, "%s",
                        failure.code == ERROR_NONE ? error_text(error) : failure.where);
    if (options->until_end && !worker->has_caught_up)
        (void)pipe_fail(worker, "stopped before the end of %s", options->input);
    return worker->has_failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
