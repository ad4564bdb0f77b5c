/* SPDX-License-Identifier: Apache-2.0 */
/* The node from first to last. */
#include "daemon/node.h"

#include "base/descriptors.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/report_output.h"
#include "base/thread.h"
#include "config/node/memory_gauge.h"
#include "config/node/settings_file.h"
#include "daemon/confinement.h"
#include "daemon/crash_file.h"
#include "daemon/notify.h"
#include "daemon/process.h"
#include "daemon/sole_broker.h"
#include "fs/process/inspector.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void stop_by_signal(void *context)
{
    node_stop(context);
}

/* The next program is about to start: whoever uses the mount waits for it. */
static void give_way_by_signal(void *context)
{
    struct node *node = context;
    node->gives_way = true;
    node_stop(node);
}

/* The file of reports was renamed away. */
static void reopen_by_signal(void *context)
{
    struct node *node = context;
    struct failure failure = {0};
    if (background_redirect(node->background, node->settings->report_file, &failure) != ERROR_NONE)
        report(REPORT_WARNING, "reopen_failed", "", "reason=\"%s\" lost=nothing", failure.where);
}

static void refuse(struct node *node)
{
    char line[2 * sizeof node->failure.where];
    (void)snprintf(line, sizeof line, "%s%s", node->failure.where,
                   data_advice(node->settings, &node->data, &node->failure));
    background_refuse(node->background, line);
}

/* From node_start to node_done. */
static enum error run_once(struct node *node)
{
    const struct control_signals on = {stop_by_signal, give_way_by_signal, reopen_by_signal, node};
    enum error error =
        control_open(&node->control, resources_work_threads(node->settings->budgets.resources), &on,
                     &node->failure);
    if (error == ERROR_NONE) {
        node->control_opened = true;
        monitor_limit_pools(node->control.monitor, node->threads.work_pools);
        node->stopping.control = &node->control;
        node_readiness_watch(node);
        node_start(node);
        if (node->minority.catalog != NULL && !node->alone.is_stray)
            node_minority_wait_for_majority(node);
        (void)node_wait(node, NULL, CONTROL_FOREVER);
        node_shut_down(node);
        error = node->failure.code;
    }
    node_done(node);
    return error;
}

/* Keeps what belongs to the process. The helpers cannot be started again: it is confined now. */
static void node_reset(struct node *node)
{
    *node = (struct node){.settings = node->settings,
                          .background = node->background,
                          .threads = node->threads,
                          .cpu = node->cpu,
                          .data = node->data,
                          .http = node->http,
                          .gates = node->gates,
                          .alone.found = node->alone.found,
                          .access.next = node->access.next,
                          .registry_refusal_is_reported = node->registry_refusal_is_reported,
                          .mounter = node->mounter,
                          .toucher = node->toucher,
                          .pid_file_written = node->pid_file_written,
                          .mount_is_left = node->mount_is_left};
}

static enum error run_to_the_end(struct node *node)
{
    enum error error = sole_broker_begin(node->settings, &node->http->probes, &node->failure);
    bool is_stopped = error == ERROR_CLOSING;
    if (error == ERROR_NONE)
        error = run_once(node);
    while (error == ERROR_NONE && node->restarts) {
        node_reset(node);
        error = node_gates_apply(node);
        if (error == ERROR_NONE)
            error = run_once(node);
    }
    node_gates_blame(node);
    enum error ending = sole_broker_end(error == ERROR_NONE ? &node->failure : NULL);
    if (is_stopped)
        return ERROR_NONE;
    return error != ERROR_NONE ? error : ending;
}

static void process_end(struct node *node)
{
    struct failure failure = {0};
    bool keeps_mount = config_node_number(node->settings->config, "topicfs.mount.keep.ms") > 0;
    if (node->mount_is_left && keeps_mount && !node->gives_way &&
        mounter_unmount(node->mounter, &failure) != ERROR_NONE)
        report(REPORT_WARNING, "not_unmounted", "",
               "reason=\"%s\" lost=nothing do=\"fusermount3 -uz %s\"", failure.where,
               node->settings->mount_point);
    http_port_close(node->http);
    inspector_stop();
    /* The mounter goes first, because it answers a request that the killed toucher has left. */
    mounter_free(node->mounter, node->gives_way);
    toucher_free(node->toucher);
    report_output_flush();
    if (node->pid_file_written)
        (void)unlink(node->settings->pid_file);
    data_close(&node->data);
    cpu_gauge_close(&node->cpu);
}

/* Before the process has helpers and threads. */
static enum error limits_share(struct node *node)
{
    struct task_limit limit = resources_task_limit("/proc/self");
    char cpu_group[PATH_MAX];
    resources_cpu_group("/proc/self", cpu_group);
    cpu_gauge_open(&node->cpu, cpu_group);
    if (!web_port_is_wanted(node->settings))
        descriptors_forgo(DESCRIPTORS_FILES_PORT);
    enum error error = thread_shares_fit(node->settings, limit, &node->threads, &node->failure);
    if (error == ERROR_NONE && limit.most < INT_MAX)
        thread_limit_set((int)limit.most, node->threads.spares);
    return error;
}

int node_run(const struct options *options, const struct settings *settings,
             struct background *background)
{
    process_prepare();
    memory_gauge_open("/proc/self");
    struct node *node = memory_allocate(sizeof *node);
    if (node == NULL) {
        background_refuse(background, "out of memory");
        return EXIT_FAILURE;
    }
    struct http_port http = {0};
    struct node_gates gates = {.file = settings};
    node->http = &http;
    node->gates = &gates;
    node->settings = settings;
    node->background = background;
    node->data.lock = -1;

    struct takeover *takeover = NULL;
    enum error error = limits_share(node);
    if (error == ERROR_NONE)
        error = data_survey(settings, background, &takeover, &node->failure);
    if (error == ERROR_NONE)
        error = data_lock(settings, &node->data, &node->failure);
    node->data.takeover = takeover;
    /* Early: the metadata log's room may take the rest of a small disk. */
    if (error == ERROR_NONE)
        error = pid_file_write(settings->pid_file, &node->failure);
    node->pid_file_written = error == ERROR_NONE;
    if (error == ERROR_NONE)
        error = background_redirect(background, settings->report_file, &node->failure);
    if (error == ERROR_NONE) {
        crash_file_begin(settings->data_directory, background);
        error = node_mount_prepare(node);
    }
    if (error == ERROR_NONE)
        error = confine(settings, &node->failure);
    if (error == ERROR_NONE) {
        http_port_open(node->http, settings);
        error = run_to_the_end(node);
    }
    if (error != ERROR_NONE) {
        settings_file_name_line(options, &node->failure);
        (void)failure_at(&node->failure, error, "cannot start");
        refuse(node);
    }
    process_end(node);
    bool succeeded = error == ERROR_NONE && !node->has_lost_data;
    node_gates_done(&gates);
    memory_free(node);
    return succeeded ? EXIT_SUCCESS : EXIT_FAILURE;
}
