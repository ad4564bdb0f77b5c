/* SPDX-License-Identifier: Apache-2.0 */
/* The stop of a node. A failed start goes through it too, so every part may be missing. */
#include "daemon/node.h"

#include "backup/backup.h"
#include "base/admission.h"
#include "base/assertion.h"
#include "base/report.h"
#include "base/report_output.h"
#include "client/audit_log.h"
#include "daemon/notify.h"
#include "daemon/remote_logins.h"
#include "handle/clients/roster.h"
#include "handle/records/fetch_session.h"
#include "partition/handover.h"
#include "registry/rest/rest.h"
#include "s3/open.h"
#include "web/web.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    HAND_OVER_MS = 15000,    /* For others to take over. */
    PORT_GRACE_MS = 5000,    /* For answers not sent yet. */
    PORT_DEADLINE_MS = 8000, /* Then requests end as the engine does. */
    QUIET_MS = 1000,         /* For requests to other nodes to end by themselves. */
    LAST_WRITES_MS = 500,    /* For writes under way to be stored. */
    AUDIT_MS = 1000,         /* For the audit's last events to be stored. */
    STOP_DEADLINE_MS = 60000,
    CHECK_INTERVAL_MS = 2,
};

static int64_t now_ms(const struct node *node)
{
    return executor_monotonic_ms(monitor_executor(node->control.monitor));
}

void node_start_failed(struct node *node, enum error error, const char *step)
{
    if (step == node->core_step && node->core.lacks_decision)
        (void)remote_logins_refuse(&node->failure);
    if (step == node->core_step && node->core.refusal.code != ERROR_NONE)
        node->failure = node->core.refusal;
    if (node->failure.code == ERROR_NONE)
        (void)failure_at(&node->failure, error, "%s", step);
    if (step == node->core_step && error == ERROR_INCONSISTENT_CLUSTER_ID)
        (void)data_blame(&node->data, error);
    node_stop(node);
}

static void stop_ask(struct node *node)
{
    if (node->state == NODE_STOPPING || node->state == NODE_STOPPED)
        return;
    node->has_run = node->state == NODE_RUNNING;
    node->state = NODE_STOPPING;
    node->stop_started_ms = now_ms(node);
    control_event_set(&node->stopping);
}

void node_stop(struct node *node)
{
    node->restarts = false;
    stop_ask(node);
}

void node_restart(struct node *node)
{
    ASSERT(node->state == NODE_STARTING || node->state == NODE_RUNNING);
    node->restarts = true;
    stop_ask(node);
}

/* ---- the steps ---- */

static void event_wait(const struct control_event *event)
{
    (void)control_wait(event->control, event, NULL, CONTROL_FOREVER);
}

/* A client of HTTP cannot safely repeat a change that was cut off. A transaction that was cut off
 * may also stay open, and hold back the readers of its partitions. */
static void web_changes_wait(struct node *node)
{
    int64_t until_ms = now_ms(node) + (node->restarts ? 0 : PORT_GRACE_MS);
    while (!web_drain(node->web_port.web) && now_ms(node) < until_ms)
        (void)control_wait(&node->control, NULL, NULL, CHECK_INTERVAL_MS);
}

static void files_close(struct node *node)
{
    web_changes_wait(node);
    web_stop(node->web_port.web);
    files_door_close(node->files);
    node->mount_is_left = node->mount_is_left || (node->restarts && node->mount != NULL);
    if (node->gives_way || node->restarts)
        mount_leave(node->mount);
    else
        mount_close(node->mount);
}

/* Other nodes become the leaders of this node's partitions. It stops even if none can. A node that
 * was removed leads nothing, and nobody would answer it. A restart within the process is
 * urgent, so it does not wait. */
static void leaderships_hand_over(struct node *node)
{
    struct control_event handed_over = {.control = &node->control};
    if (!node->has_run || atomic_load(&node->is_removed) || node->restarts ||
        !config_node_boolean(node->settings->config, "controlled.shutdown.enable"))
        return;
    monitor_enter(node->control.monitor);
    bool has_begun = core_hand_over(&node->core, HAND_OVER_MS, control_event_end, &handed_over);
    monitor_leave(node->control.monitor);
    if (has_begun)
        event_wait(&handed_over);
    if (handed_over.error != ERROR_NONE)
        report(
            REPORT_WARNING, "handover_incomplete", "",
            "reason=\"%s\" lost=nothing do=\"nothing: other nodes take this node's partitions over "
            "when they see that it is gone\"",
            error_text(handed_over.error));
}

static void requests_stop(struct node *node)
{
    monitor_enter(node->control.monitor);
    node_cluster_stop_finding(node);
    node_alone_stop(node);
    node_access_unwatch(node);
    rest_stop(node->registry_port.rest);
    core_stop_requests(&node->core);
    monitor_leave(node->control.monitor);
}

static void port_close(struct node *node, struct control_event *closed)
{
    if (node->net_started)
        net_close(node->net, PORT_GRACE_MS, control_event_set, closed);
    else
        control_event_set(closed);
}

static bool is_quiet(struct core *core)
{
    return core_quiet(core);
}

/* False: the time is up. */
static bool core_wait(struct node *node, bool (*condition)(struct core *core), int64_t until_ms)
{
    for (;;) {
        monitor_enter(node->control.monitor);
        bool holds = condition(&node->core);
        monitor_leave(node->control.monitor);
        if (holds || now_ms(node) >= until_ms)
            return holds;
        (void)control_wait(&node->control, NULL, NULL, CHECK_INTERVAL_MS);
    }
}

static bool saves_last_checkpoint(struct node *node)
{
    monitor_enter(node->control.monitor);
    bool saves = node->has_run && node->core.backup != NULL &&
                 catalog_node_count(node->core.broker.catalog) == 1;
    monitor_leave(node->control.monitor);
    return saves;
}

static bool is_backup_idle(struct core *core)
{
    return backup_idle(core->backup);
}

static bool is_audit_stored(struct core *core)
{
    return audit_log_drain(core->broker.audit);
}

/* A single node's backup ends with a round. That round needs the node's leaderships, lease and
 * coordinators, so only the port closes before it. */
static void service_end(struct node *node, struct control_event *port_closed)
{
    bool saves = saves_last_checkpoint(node);
    if (node->has_run && !node->restarts)
        (void)core_wait(node, is_audit_stored, now_ms(node) + AUDIT_MS);
    if (saves) {
        port_close(node, port_closed);
        (void)control_wait(&node->control, port_closed, NULL, LAST_WRITES_MS);
        monitor_enter(node->control.monitor);
        rest_stop(node->registry_port.rest);
        backup_stop(node->core.backup);
        monitor_leave(node->control.monitor);
        (void)core_wait(node, is_backup_idle, now_ms(node) + PORT_GRACE_MS);
    }
    leaderships_hand_over(node);
    requests_stop(node);
    if (!saves)
        port_close(node, port_closed);
}

/* The followers can no longer fetch. A write that waits for them would hold the port open, and
 * keep the other nodes from taking over. */
static void last_writes_end(struct node *node, const struct control_event *port_closed)
{
    if (!node->has_run || control_wait(&node->control, port_closed, NULL, LAST_WRITES_MS))
        return;
    monitor_enter(node->control.monitor);
    if (catalog_node_count(node->core.broker.catalog) > 1)
        partition_table_time_out_appends(node->core.broker.partitions);
    monitor_leave(node->control.monitor);
}

/* A proposal may wait for a leader that never comes. The engine's end ends it. */
static void quorum_leave(struct node *node)
{
    struct control_event closed = {.control = &node->control};
    monitor_enter(node->control.monitor);
    core_stop_cluster(&node->core);
    monitor_leave(node->control.monitor);
    (void)core_wait(node, is_quiet, now_ms(node) + QUIET_MS);
    monitor_enter(node->control.monitor);
    node->cluster.quorum.engine = NULL; /* Changes of its members end as CLOSING from now on. */
    monitor_leave(node->control.monitor);
    if (node->engine != NULL) {
        engine_close(node->engine, control_event_set, &closed);
        event_wait(&closed);
    }
}

static void threads_close(struct node *node, struct lane_threads *threads)
{
    struct control_event closed = {.control = &node->control};
    if (threads->peers[0] == NULL)
        return;
    lane_threads_close(threads, control_event_set, &closed);
    event_wait(&closed);
}

/* Every call to another node ends, also at a node that does not answer. */
static void links_close(struct node *node)
{
    threads_close(node, &node->alone.links);
    threads_close(node, &node->cluster.links);
    (void)core_wait(node, is_quiet, INT64_MAX);
    node_cluster_free_transport(node);
}

/* Each line has its own number, because reports with one subject are left out. */
static void audit_event_report(void *context, struct slice event)
{
    uint32_t *count = context;
    char subject[sizeof "number=4294967295"];
    (void)snprintf(subject, sizeof subject, "number=%u", ++*count);
    report(REPORT_WARNING, "audit_not_stored", subject,
           "lost=nothing do=\"keep this line\" record=%.*s", SLICE_PRINT(event));
}

static void partitions_stop(struct node *node)
{
    uint32_t event_count = 0;
    if (node->data.storage != NULL) /* Port, mount and quorum are closed: nobody waits any more. */
        storage_directory_guard(node->data.disk, NULL);
    monitor_enter(node->control.monitor);
    shadowed_passwords_unwatch(&node->shadowed_passwords);
    producer_expiry_stop(&node->producer_expiry);
    dead_rules_unwatch(&node->dead_rules);
    audit_log_take_rest(node->core.broker.audit, audit_event_report, &event_count);
    core_stop(&node->core);
    monitor_leave(node->control.monitor);
    if (core_wait(node, core_idle, node->stop_started_ms + STOP_DEADLINE_MS))
        return;
    report(REPORT_ERROR, "stop_unclean", "",
           "reason=\"the disk did not finish in time\" lost=nothing do=\"check the disk; the next "
           "start recovers the logs\"");
    report_output_flush();
    _exit(EXIT_FAILURE);
}

static void unclean_report(enum error error)
{
    if (error != ERROR_NONE)
        report(REPORT_ERROR, "stop_unclean", "",
               "reason=\"%s\" lost=nothing do=\"nothing: the next start recovers the logs\"",
               error_text(error));
}

static void partitions_close(struct node *node)
{
    mount_free(node->mount); /* Its inodes hold partitions. */
    node->mount = NULL;
    files_door_free(node->files);
    node->files = NULL;
    monitor_enter(node->control.monitor);
    /* A start that failed on the way has perhaps not recovered everything. */
    enum error error = core_close(&node->core, node->net_started);
    monitor_leave(node->control.monitor);
    node->has_lost_data = node->has_run && !node->restarts && disk_probe_is_gone(&node->probe);
    disk_probe_close(&node->probe);
    if (node->has_lost_data)
        report(REPORT_ERROR, "stop_unclean", "",
               "reason=\"log.dirs was deleted, moved or replaced\" lost=\"all records that only "
               "this node had, unless the directory still exists\" do=\"%s\"",
               verdict_remedy(VERDICT_DIRECTORY_GONE));
    else
        unclean_report(error);
}

static void loop_end(struct node *node)
{
    if (node->reserve_timer_opened)
        uv_close((uv_handle_t *)&node->reserve_timer, NULL);
    node_readiness_unwatch(node);
    service_status_end(&node->service_status);
    certificates_unwatch(&node->certificates);
    if (node->mount_timer_opened)
        uv_close((uv_handle_t *)&node->mount_timer, NULL);
    node->state = NODE_STOPPED;
    control_close(&node->control);
    control_run(&node->control);
}

void node_shut_down(struct node *node)
{
    struct control_event port_closed = {.control = &node->control};
    ASSERT(node->state == NODE_STOPPING);
    node_readiness_update(node);
    if (node->has_run && !node->restarts) {
        notify_service_manager("STOPPING=1");
        report(REPORT_INFO, "node_stopping", "", "node=%d", node->core.broker.node_id);
    }
    files_close(node);
    service_end(node, &port_closed);
    last_writes_end(node, &port_closed);
    /* A request that waits for the quorum keeps the port open until the engine has ended. */
    (void)control_wait(&node->control, &port_closed, NULL, PORT_DEADLINE_MS);
    quorum_leave(node);
    event_wait(&port_closed);
    links_close(node);
    partitions_stop(node);
    node_applied_store(node);
    partitions_close(node);
    loop_end(node);
}

/* ---- after the loop ---- */

/* The start has removed the mark of a clean stop, and has touched no log. */
static void clean_mark_keep(struct node *node)
{
    struct log_directory *directory = node->data.directory;
    bool restarts_early = node->restarts && node->core.options.catalog == NULL;
    bool met_old_node = node->core.refusal.code == ERROR_UNSUPPORTED_VERSION && !node->core.opened;
    if (!(restarts_early || met_old_node) || !log_directory_was_clean(directory))
        return;
    unclean_report(log_directory_mark_clean(directory));
}

void node_done(struct node *node)
{
    bucket_close(node->bucket); /* First: its threads may still be running the monitor's tasks. */
    clean_mark_keep(node);
    http_port_hide_pages(node->http); /* Since broker.stopping they only say that. */
    registry_port_close(&node->registry_port);
    web_port_close(&node->web_port);
    net_free(node->net);
    certificates_done(&node->certificates);
    token_keys_close(&node->token_keys);
    keytabs_close(&node->keytabs);
    mount_free(node->mount);
    files_door_free(node->files);
    admission_free(node->admission); /* The ports use it until they are closed. */
    fetch_sessions_free(node->core.broker.fetch_sessions);
    roster_free(node->core.broker.roster);
    if (node->engine != NULL)
        engine_free(node->engine);
    node_cluster_done(node);
    if (node->state == NODE_STOPPED && node->net_started && node->failure.code == ERROR_NONE &&
        !node->restarts)
        report(REPORT_INFO, "node_stopped", "", "node=%d took_ms=%lld", node->core.broker.node_id,
               (long long)(now_ms(node) - node->stop_started_ms));
    if (node->control_opened)
        control_done(&node->control);
    catalog_free(node->catalog);
    catalog_free(node->minority.catalog);
    data_forget(&node->data);
}
