/* SPDX-License-Identifier: Apache-2.0 */
/* The main thread opens the connections, serves timers and signals, and closes them again. */
#include "commands/client_process.h"

#include "base/account.h"
#include "commands/client_file.h"
#include "commands/local_node.h"
#include "config/node/memory_gauge.h"
#include "handle/broker.h"
#include "registry/remote/remote.h"

#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { ANSWER_WAIT_MS = 10000, LOOK_MS = 2, SAME_SIGNAL_MS = 200 };
enum { MMAP_BYTES_MIN = 16 << 20, TRIM_BYTES = 32 << 20 };

void client_process_properties(struct command_line *line, struct client_properties *client)
{
    struct failure failure = {0};
    struct login *login = client->login = login_new();
    if (login == NULL)
        tool_fail(&line->tool, "out of memory");
    if (client_file_read(line, login, &failure) != ERROR_NONE)
        tool_fail(&line->tool, "%s", failure.where);
    const char *brokers = line_value(line, OPTION_BROKERS, NULL);
    if (brokers == NULL && login_value(login, "bootstrap.servers") == NULL)
        brokers = local_node_brokers(&line->tool, client_file_protocol(login));
    if (client_properties_finish(client, brokers, NULL, &failure) != ERROR_NONE)
        tool_fail(&line->tool, "%s", failure.where);
}

/* ---- signals ---- */

static void stop_asked(void *context)
{
    struct client_process *process = context;
    int64_t now_ms = executor_monotonic_ms(monitor_executor(process->control.monitor));
    if (process->signalled_ms == 0)
        process->signalled_ms = now_ms;
    /* A second Ctrl-C ends it at once. But timeout(1) sends each of its signals twice. */
    if (now_ms - process->signalled_ms > SAME_SIGNAL_MS)
        _exit(EXIT_FAILURE);
    monitor_enter(process->control.monitor);
    process->stop(process);
    monitor_leave(process->control.monitor);
}

static void hung_up(void *context)
{
    if (!((struct client_process *)context)->ignores_hangup)
        stop_asked(context);
}

/* ---- the cluster ---- */

static void cluster_started(void *context, enum error error, const char *reason)
{
    struct client_process *process = context;
    process->started(process, error == ERROR_NONE ? NULL
                              : reason != NULL    ? reason
                                                  : error_text(error));
}

/* A command has words of its own for the cluster's other warnings. */
static void cluster_warned(void *context, struct slice topic, enum error error, const char *line)
{
    struct client_process *process = context;
    (void)topic;
    if (error == ERROR_THROTTLING_QUOTA_EXCEEDED)
        process->throttled(process, line);
}

/* Inside the monitor. */
static enum error cluster_open(struct client_process *process)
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
    process->broker = foreign_broker(process->cluster);
    const struct remote_registry_options registry = {.access = client->registry,
                                                     .monitor = process->control.monitor,
                                                     .broker = process->broker,
                                                     .timeout_ms = ANSWER_WAIT_MS,
                                                     .is_read_only = true};
    if (process->uses_registry && client->registry != NULL)
        process->registry = remote_registry_new(&registry);
    process->broker->registry = process->registry;
    return error;
}

static void cluster_close(struct client_process *process)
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

static enum error serve(struct client_process *process, struct failure *failure)
{
    enum error error = client_link_open(&process->link, process->control.monitor, failure);
    if (error != ERROR_NONE)
        return error;
    monitor_enter(process->control.monitor);
    error = cluster_open(process);
    if (error != ERROR_NONE)
        process->stop(process);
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

enum error client_process_run(struct client_process *process, struct failure *failure)
{
    const struct control_signals on = {stop_asked, stop_asked, hung_up, process};
    process->ended.control = &process->control;
    process->link = (struct client_link){.properties = process->properties,
                                         .cluster = &process->cluster,
                                         .id = process->id,
                                         .login_timeout_ms = ANSWER_WAIT_MS};
    allocator_tune();
    memory_gauge_open("/proc/self");
    account_guard_heap();
    process->ignores_hangup = signal(SIGHUP, SIG_IGN) == SIG_IGN; /* nohup(1). */
    enum error error = control_open(&process->control, process->work_threads, &on, failure);
    if (error != ERROR_NONE)
        return error;
    error = serve(process, failure);
    if (process->closed != NULL)
        process->closed(process);
    control_done(&process->control);
    return error;
}

void client_process_end(struct client_process *process)
{
    control_event_set(&process->ended);
}
