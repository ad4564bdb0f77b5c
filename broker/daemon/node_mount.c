/* SPDX-License-Identifier: Apache-2.0 */
/* The node's mount, and the cases in which the port serves without it. */
#include "daemon/node.h"

#include "base/report.h"
#include "daemon/mount_point.h"
#include "daemon/notify.h"
#include "fs/kernel/mount_refusal.h"
#include "fs/process/capabilities.h"
#include "fs/process/inspector.h"

#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { MOUNT_RETRY_MS = 1000 };

static const char container_flags[] =
    "run the container with --device /dev/fuse --cap-add SYS_ADMIN -v DIR:/mnt:rshared";

static void stop_asked(struct control_call *call)
{
    node_stop(container_of(call, struct node, stop_asked));
}

/* On a thread of the mount, once: umount(8). */
static void mount_ended(void *context)
{
    struct node *node = context;
    node->stop_asked.run = stop_asked;
    control_post(&node->control, &node->stop_asked);
}

static enum error mount_begin(struct node *node, struct failure *failure)
{
    const struct settings *settings = node->settings;
    struct mount_settings mount = {
        .path = settings->mount_point,
        .mounter = node->mounter,
        .toucher = node->toucher,
        .data_directory = settings->data_directory,
        .earlier_data = settings->earlier_data,
        .keep_ms = config_node_number(settings->config, "topicfs.mount.keep.ms"),
        .options = settings->mount_options,
        .threads = (uint32_t)node->threads.mount_threads,
        .threads_max = (uint32_t)settings->budgets.mount_threads_max,
        .admission = node->admission,
        .monitor = node->control.monitor,
        .broker = &node->core.broker,
        .ended = mount_ended,
        .context = node,
    };
    node->mount_is_left = false;
    return mount_open(&mount, &node->mount, failure);
}

/* Sets the line for the health and the status line. A NULL `reason` removes it. */
static void absence_publish(struct node *node, const char *reason, const char *remedy,
                            bool is_fault)
{
    struct broker *broker = &node->core.broker;
    monitor_enter(node->control.monitor);
    if (reason != NULL)
        (void)snprintf(node->no_mount, sizeof node->no_mount, "%s: %s", reason, remedy);
    broker->no_mount = reason == NULL ? NULL : node->no_mount;
    broker->no_mount_is_fault = is_fault;
    monitor_leave(node->control.monitor);
}

static void absence_report(struct node *node, const char *reason, const char *remedy)
{
    char line[2 * REPORT_LINE_BYTES];
    absence_publish(node, reason, remedy, true);
    report(REPORT_ERROR, "not_mounted", "", "reason=\"%s\" lost=nothing do=\"%s\"", reason, remedy);
    (void)snprintf(line, sizeof line, "not mounted yet: %s; the port serves; %s", reason, remedy);
    if (node->background->descriptor >= 0)
        background_note(node->background, line);
}

/* Reports why the mount failed. True if a later attempt may succeed without a restart. */
static bool failure_report(struct node *node, enum error error, const struct failure *failure)
{
    const char *path = node->settings->mount_point;
    char remedy[REPORT_LINE_BYTES];
    struct failure cause = *failure;
    const char *known_remedy = mount_refusal_take_remedy(&cause);
    bool retries = true;
    if (error == ERROR_NOT_EMPTY) {
        (void)snprintf(remedy, sizeof remedy,
                       "mv %s %s.aside && mkdir %s; it is mounted once the directory is empty; -o "
                       "nonempty mounts over it",
                       path, path, path);
    } else if (node->settings->container) {
        (void)snprintf(remedy, sizeof remedy,
                       "%s%s%s, after install -d -o %u DIR/kafka on the host",
                       known_remedy == NULL ? "" : known_remedy, known_remedy == NULL ? "" : "; ",
                       container_flags, (unsigned)geteuid());
        retries = false;
    } else {
        retries = mounter_device_refusal() != 0;
        (void)snprintf(remedy, sizeof remedy, "%s; %s",
                       known_remedy == NULL ? "let the service mount FUSE filesystems"
                                            : known_remedy,
                       retries ? "it is mounted once /dev/fuse opens" : "then restart the service");
    }
    absence_report(node, cause.where, remedy);
    return retries;
}

static void mount_due(uv_timer_t *timer)
{
    struct node *node = timer->data;
    struct failure failure = {0};
    if (node->state != NODE_RUNNING || mounter_device_refusal() != 0)
        return;
    enum error error = mount_begin(node, &failure);
    if (error == ERROR_NOT_PERMITTED && !failure_report(node, error, &failure))
        (void)uv_timer_stop(timer);
    if (error != ERROR_NONE)
        return;
    (void)uv_timer_stop(timer);
    absence_publish(node, NULL, NULL, false);
    report(REPORT_NOTICE, "mounted", "", "path=%s", node->settings->mount_point);
}

/* A mount point that is not empty never keeps Kafka's clients waiting: a program may have written
 * its log there while the node was down. A service or a container also serves when it cannot mount,
 * because nobody sits at a terminal to start it again with --no-mount. */
static bool serves_despite(const struct node *node, enum error error)
{
    if (node->settings->container)
        return error != ERROR_INVALID_CONFIG && error != ERROR_OUT_OF_MEMORY &&
               error != ERROR_OUT_OF_THREADS;
    return error == ERROR_NOT_EMPTY || (error == ERROR_NOT_PERMITTED && notify_is_service());
}

enum error node_mount_prepare(struct node *node)
{
    const struct settings *settings = node->settings;
    /* Outside the bounding set not even the setuid fusermount3 gets the capability. */
    bool mounts = settings->mount_point != NULL && !mount_point_lacks_device(settings) &&
                  (!settings->container || prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN) != 0);
    enum error error = inspector_start(mounts, &node->failure);
    if (error == ERROR_NONE && mounts)
        error = mounter_new(&node->mounter, &node->failure);
    if (error == ERROR_NONE && mounts)
        error = toucher_new(&node->toucher, &node->failure);
    return error;
}

enum error node_mount(struct node *node)
{
    static const char no_device[] = "this container has no /dev/fuse";
    struct failure failure = {0};
    if (node->settings->mount_point == NULL || node->mount != NULL)
        return ERROR_NONE;
    if (node->mounter == NULL && mount_point_lacks_device(node->settings)) {
        absence_publish(node, no_device, container_flags, false);
        report(REPORT_NOTICE, "not_mounted", "", "reason=\"%s\" do=\"to get topics as files, %s\"",
               no_device, container_flags);
        return ERROR_NONE;
    }
    enum error error =
        node->mounter != NULL
            ? mount_begin(node, &failure)
            : failure_because(&failure, ERROR_NOT_PERMITTED, "this container has no CAP_SYS_ADMIN");
    if (error == ERROR_NONE)
        return ERROR_NONE;
    if (!serves_despite(node, error)) {
        node->failure = failure;
        size_t size = strlen(failure.where);
        if (node->settings->backup_files == NULL && mount_refusal_take_remedy(&failure) != NULL)
            (void)snprintf(node->failure.where + size, sizeof failure.where - size,
                           MOUNT_REFUSAL_ALTERNATIVE);
        return error;
    }
    if (!failure_report(node, error, &failure))
        return ERROR_NONE;
    node->mount_timer_opened = uv_timer_init(&node->control.loop, &node->mount_timer) == 0;
    node->mount_timer.data = node;
    if (node->mount_timer_opened)
        (void)uv_timer_start(&node->mount_timer, mount_due, MOUNT_RETRY_MS, MOUNT_RETRY_MS);
    return ERROR_NONE;
}
