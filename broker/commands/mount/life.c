/* SPDX-License-Identifier: Apache-2.0 */
/* Other threads only raise events. The main thread waits for them and takes the steps. */
#include "commands/mount/life.h"

#include "base/account.h"
#include "base/crash.h"
#include "base/report.h"
#include "base/report_output.h"
#include "config/node/memory_gauge.h"
#include "config/node/resources.h"
#include "daemon/confinement.h"
#include "daemon/control.h"
#include "fs/kernel/mount.h"
#include "fs/process/inspector.h"
#include "fs/process/toucher.h"
#include "handle/broker.h"
#include "registry/remote/remote.h"
#include "transport/peer.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LOOK_MS = 2 };
enum { EVENT_STARTED = 1, EVENT_STOP = 2, EVENT_PEERS_CLOSED = 4 };

#define NO_LIMIT_MS (INT64_C(1) << 42) /* More than a century. */

struct life {
    const struct command *command;
    const struct remote_properties *properties;
    struct background *background;
    char path[PATH_MAX];
    bool ignores_hangup;
    struct mounter *mounter;
    struct toucher *toucher;
    struct control control;
    struct control_call control_end;
    struct client_link link;
    struct foreign_cluster *cluster;
    struct registry *registry;
    struct mount *mount;
    pthread_mutex_t lock; /* Around the events. Nothing else is locked under it. */
    pthread_cond_t raised;
    unsigned events;
    struct failure start_failure; /* Set before EVENT_STARTED. */
};

/* ---- events ---- */

static void event_raise(struct life *life, unsigned event)
{
    (void)pthread_mutex_lock(&life->lock);
    life->events |= event;
    (void)pthread_cond_signal(&life->raised);
    (void)pthread_mutex_unlock(&life->lock);
}

/* Returns the wanted events that were raised; 0 after the timeout. */
static unsigned event_wait(struct life *life, unsigned wanted, int64_t timeout_ms)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += timeout_ms / 1000;
    (void)pthread_mutex_lock(&life->lock);
    while (!(life->events & wanted) &&
           pthread_cond_clockwait(&life->raised, &life->lock, CLOCK_MONOTONIC, &until) == 0)
        continue;
    unsigned events = life->events & wanted;
    (void)pthread_mutex_unlock(&life->lock);
    return events;
}

static void stop_asked(void *context)
{
    event_raise(context, EVENT_STOP);
}

static void hung_up(void *context)
{
    if (!((struct life *)context)->ignores_hangup)
        stop_asked(context);
}

static void peers_closed(void *context)
{
    event_raise(context, EVENT_PEERS_CLOSED);
}

static void cluster_started(void *context, enum error error, const char *reason)
{
    struct life *life = context;
    if (error != ERROR_NONE)
        (void)failure_because(&life->start_failure, error, "%s",
                              reason != NULL ? reason : error_text(error));
    event_raise(life, EVENT_STARTED);
}

/* ---- the cluster's callbacks ---- */

static bool hides_topic(void *context, struct slice name)
{
    return remote_properties_hide_topic(((struct life *)context)->properties, name);
}

/* A warning reaches `.errors` too. */
static void cluster_warned(void *context, struct slice topic, enum error error, const char *line)
{
    char name[TOPIC_NAME_BYTES_MAX + 1], subject[sizeof name + 64], said[REPORT_LINE_BYTES];
    (void)context;
    (void)snprintf(subject, sizeof subject, "error=%s%s%s", error_name(error),
                   topic.size > 0 ? " topic=" : "",
                   report_escape(topic.data, topic.size, name, sizeof name));
    report(REPORT_WARNING, "cluster_warning", subject, "reason=\"%s\"",
           report_escape(line, strlen(line), said, sizeof said));
}

/* ---- the start ---- */

/* The companions leave the working directory. */
static enum error path_complete(struct life *life, struct failure *failure)
{
    char here[PATH_MAX] = "";
    const char *directory = life->command->directory;
    if (directory[0] != '/' && getcwd(here, sizeof here) == NULL)
        return failure_because(failure, ERROR_NOT_FOUND, "%s: %s", directory, strerror(errno));
    if (directory[0] == '\0')
        return failure_because(failure, ERROR_NOT_FOUND, "the mount point is empty");
    if ((size_t)snprintf(life->path, sizeof life->path, "%s%s%s", here, here[0] == '\0' ? "" : "/",
                         directory) >= sizeof life->path)
        return failure_at(failure, ERROR_NAME_TOO_LONG, "mount point");
    return ERROR_NONE;
}

/* kinit and a command for tokens may need anything: the keyring, sudo, the namespaces of a snap. */
static enum error companions_start(struct life *life, struct failure *failure)
{
    enum error error = inspector_start(true, failure);
    if (error == ERROR_NONE)
        error = mounter_new(&life->mounter, failure);
    if (error == ERROR_NONE)
        error = toucher_new(&life->toucher, failure);
    if (error == ERROR_NONE)
        memory_gauge_open("/proc/self");
    if (error == ERROR_NONE && !remote_properties_run_programs(life->properties))
        error = confine_rights(failure);
    return error;
}

static enum error cluster_open(struct life *life, struct failure *failure)
{
    const struct remote_properties *properties = life->properties;
    const struct command *command = life->command;
    life->link = (struct client_link){.properties = &properties->client,
                                      .cluster = &life->cluster,
                                      .id = "topicfs-mount",
                                      .login_timeout_ms = command->options.answer_timeout_ms};
    enum error error = client_link_open(&life->link, life->control.monitor, failure);
    if (error != ERROR_NONE)
        return error;
    const struct foreign_options options = {
        .executor = monitor_executor(life->control.monitor),
        .link = peers_caller(life->link.peers),
        .bootstrap = properties->client.brokers.each,
        .bootstrap_count = properties->client.brokers.count,
        .transactional_id = login_value(properties->client.login, "transactional.id"),
        .hides_topic = hides_topic,
        .ignores_text = command->compat,
        .lacks_api_versions = login_lacks_api_versions(properties->client.login),
        .warn = cluster_warned,
        .start_timeout_ms =
            command->waits_for_cluster ? NO_LIMIT_MS : command->options.answer_timeout_ms,
        .started = cluster_started,
        .context = life};
    monitor_enter(life->control.monitor);
    error = foreign_open(&options, &life->cluster);
    monitor_leave(life->control.monitor);
    return error;
}

static void registry_open(struct life *life)
{
    const struct remote_registry_options options = {
        .access = life->properties->client.registry,
        .monitor = life->control.monitor,
        .broker = foreign_broker(life->cluster),
        .timeout_ms = life->command->options.answer_timeout_ms,
        .is_read_only = life->command->options.read_only};
    life->registry = options.access == NULL ? NULL : remote_registry_new(&options);
    options.broker->registry = life->registry;
}

static enum error start_outcome(const struct life *life, struct failure *failure)
{
    const struct failure *outcome = &life->start_failure;
    if (outcome->code == ERROR_NONE)
        return ERROR_NONE;
    return failure_because(failure, outcome->code, "%s", outcome->where);
}

static enum error mount_begin(struct life *life, struct failure *failure)
{
    uint32_t threads_max =
        (uint32_t)resources_threads(resources_of_process(), 1, MOUNT_THREADS_DEFAULT);
    const struct mount_settings settings = {.path = life->path,
                                            .mounter = life->mounter,
                                            .toucher = life->toucher,
                                            .options = life->command->options,
                                            .source = life->properties->source,
                                            .fuse_options = life->command->fuse_options,
                                            .threads = MOUNT_THREADS_DEFAULT,
                                            .threads_max = threads_max,
                                            .monitor = life->control.monitor,
                                            .broker = foreign_broker(life->cluster),
                                            .ended = stop_asked,
                                            .context = life};
    /* The command that waits for the mount was interrupted. */
    if (poll(&(struct pollfd){.fd = life->background->descriptor}, 1, 0) > 0)
        return failure_at(failure, ERROR_INTERRUPTED, "mount");
    return mount_open(&settings, &life->mount, failure);
}

/* With -o bg the cluster's start may end after the mount has begun. */
static enum error serve(struct life *life, struct failure *failure)
{
    const struct command *command = life->command;
    int64_t wait_ms = command->waits_for_cluster ? command->options.answer_timeout_ms : NO_LIMIT_MS;
    unsigned events = event_wait(life, EVENT_STARTED | EVENT_STOP, wait_ms);
    if (events & EVENT_STOP)
        return failure_because(failure, ERROR_INTERRUPTED, "stopped before the cluster answered");
    enum error error = events == 0 ? ERROR_NONE : start_outcome(life, failure);
    if (error == ERROR_NONE)
        error = mount_begin(life, failure);
    if (error != ERROR_NONE)
        return error;
    account_guard_heap();
    if (events == 0)
        background_note(life->background, "no broker answers yet: mounted anyway, see .health");
    report(REPORT_INFO, "mounted", "", "path=%s brokers=%s access=%s", life->path,
           life->properties->source, command->options.read_only ? "read-only" : "write");
    background_ready(life->background);
    (void)!chdir("/");
    report_output_start();
    if (event_wait(life, EVENT_STARTED | EVENT_STOP, NO_LIMIT_MS) & EVENT_STARTED)
        error = start_outcome(life, failure);
    if (error == ERROR_NONE)
        (void)event_wait(life, EVENT_STOP, NO_LIMIT_MS);
    return error;
}

/* ---- the stop ---- */

static void pause_briefly(void)
{
    (void)nanosleep(&(struct timespec){.tv_nsec = LOOK_MS * 1000000L}, NULL);
}

/* Members leave their groups, and transactions are aborted. */
static void farewells_wait(const struct life *life)
{
    struct executor *executor = monitor_executor(life->control.monitor);
    int64_t until_ms = executor_monotonic_ms(executor) + life->command->options.answer_timeout_ms;
    while (!mount_is_idle(life->mount) && executor_monotonic_ms(executor) < until_ms)
        pause_briefly();
}

static bool cluster_is_idle(const struct life *life)
{
    monitor_enter(life->control.monitor);
    bool is_idle = foreign_is_idle(life->cluster) && remote_registry_is_idle(life->registry);
    monitor_leave(life->control.monitor);
    return is_idle;
}

/* Every part may be missing. */
static void parts_stop(struct life *life)
{
    struct monitor *monitor = life->control.monitor;
    mount_close(life->mount);
    remote_registry_stop(life->registry);
    farewells_wait(life);
    monitor_enter(monitor);
    foreign_stop(life->cluster);
    monitor_leave(monitor);
    if (life->link.peers != NULL) {
        peers_close(life->link.peers, peers_closed, life);
        (void)event_wait(life, EVENT_PEERS_CLOSED, NO_LIMIT_MS);
    }
    mount_free(life->mount);
    while (!cluster_is_idle(life))
        pause_briefly();
    remote_registry_free(life->registry);
    monitor_enter(monitor);
    foreign_free(life->cluster);
    monitor_leave(monitor);
    peers_free(life->link.peers);
}

/* ---- the control thread ---- */

static void *control_serve(void *context)
{
    control_run(context);
    return NULL;
}

static void control_end(struct control_call *call)
{
    control_close(&container_of(call, struct life, control_end)->control);
}

static enum error run_with_control(struct life *life, struct failure *failure)
{
    const struct control_signals on = {stop_asked, stop_asked, hung_up, life};
    pthread_t thread;
    life->ignores_hangup = signal(SIGHUP, SIG_IGN) == SIG_IGN; /* nohup(1). */
    enum error error =
        control_open(&life->control, resources_work_threads(resources_of_process()), &on, failure);
    if (error != ERROR_NONE)
        return error;
    if (crash_thread_create(&thread, NULL, control_serve, &life->control) != 0) {
        control_done(&life->control);
        return failure_at(failure, ERROR_OUT_OF_THREADS, "start the control thread");
    }
    error = cluster_open(life, failure);
    if (error == ERROR_NONE) {
        registry_open(life);
        error = serve(life, failure);
    }
    parts_stop(life);
    life->control_end.run = control_end;
    control_post(&life->control, &life->control_end);
    (void)pthread_join(thread, NULL);
    control_done(&life->control);
    return error;
}

enum error life_run(const struct command *command, const struct remote_properties *properties,
                    struct background *background, struct failure *failure)
{
    struct life life = {.command = command,
                        .properties = properties,
                        .background = background,
                        .lock = PTHREAD_MUTEX_INITIALIZER,
                        .raised = PTHREAD_COND_INITIALIZER};
    enum error error = path_complete(&life, failure);
    if (error == ERROR_NONE)
        error = companions_start(&life, failure);
    if (error == ERROR_NONE)
        error = run_with_control(&life, failure);
    inspector_stop();
    mounter_free(life.mounter, false);
    toucher_free(life.toucher);
    return error;
}
