/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a node follow its cluster if it lacks authorizer.class.name, or a key of node_gates.c. The
 * mount and the ports learn both at the start, so the node starts again to add a guard.
 * It keeps a guard that the cluster has dropped until its next start. */
#include "daemon/node.h"

#include "base/report.h"
#include "catalog/roles.h"
#include "daemon/remote_logins.h"
#include "daemon/tokenless.h"
#include "handle/security/access.h"

/* ---- the settings ---- */

/* A node that is only a controller has no clients, but it may have a mount. */
static bool has_users(const struct node *node)
{
    return (node->settings->cluster.roles & ROLES_CONTROLLER_ONLY) == 0 ||
           node->settings->mount_point != NULL;
}

const struct core_access *node_access_options(struct node *node)
{
    struct core_access *options = &node->access.options;
    options->has_logins = has_users(node) && remote_logins_need_decision(node->settings);
    options->decided = has_users(node) ? node->access.next : ENFORCEMENT_UNSET;
    node->access.next = ENFORCEMENT_UNKNOWN;
    return options;
}

/* ---- reports ---- */

static bool serves_other_machines(const struct node *node)
{
    for (uint32_t i = 0; i < node->settings->listener_count; i++) {
        if (!net_is_loopback(node->net, i) &&
            !node_is_for_controllers(node->settings, node->settings->listeners[i].name))
            return true;
    }
    return false;
}

/* In a container a listener is open by default, so its operator may not have chosen that. */
static bool report_open_listener(const struct node *node)
{
    const struct settings *settings = node->settings;
    for (uint32_t i = 0; settings->container && settings->insecure && i < settings->listener_count;
         i++) {
        if (net_is_loopback(node->net, i) ||
            settings_know_clients(settings, &settings->listeners[i]))
            continue;
        report(REPORT_WARNING, "listener_open", "",
               "listener=%s reason=\"clients of other hosts need no login\" lost=nothing do=\"to "
               "secure it, give it SASL_SSL in KAFKA_LISTENER_SECURITY_PROTOCOL_MAP and set "
               "KAFKA_AUTHORIZER_CLASS_NAME: see CONTAINERS in topicfs(1)\"",
               settings->listeners[i].name);
        return true;
    }
    return false;
}

/* One line for an operator who has not chosen. */
void node_access_report(const struct node *node)
{
    monitor_enter(node->control.monitor);
    bool is_default = enforcement_is_default(node->core.broker.catalog);
    monitor_leave(node->control.monitor);
    if (report_open_listener(node) || access_is_configured(node->settings->config))
        return;
    if (node->core.broker.access != NULL && !is_default)
        report(REPORT_NOTICE, "access_rules_kept", "",
               "reason=\"this node lacks authorizer.class.name, and a missing key turns no rules "
               "off\" do=\"start it with its file, or set the key; an empty value turns the rules "
               "off\"");
    else if (node->core.broker.access != NULL)
        report(REPORT_NOTICE, "access_denied_by_default", "",
               "reason=\"this cluster got logins for other machines before it was used\" "
               "do=\"write rules with echo 'RULE' > .acls, or set super.users\"");
    else if (node->settings->insecure && serves_other_machines(node))
        report(REPORT_WARNING, "access_open", "",
               "reason=\"clients of other machines may do everything\" lost=nothing do=\"%sset "
               "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer on "
               "every node and write rules with echo 'RULE' > .acls: man topicfs\"",
               !node->settings->container ? "replace topicfs.insecure by a SASL_SSL listener, "
                                          : "");
}

/* ---- following the cluster ---- */

static bool is_open_follower(const struct node *node)
{
    return node->settings->cluster.node_count > 0 && !node->core.broker.only_reads &&
           has_users(node) && !access_is_configured(node->settings->config) &&
           node->core.broker.access == NULL;
}

static void change_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, access.change);
    const char *reason;
    if (node->state != NODE_STARTING && node->state != NODE_RUNNING)
        return;
    if (node->access.closes) {
        node->access.next = ENFORCEMENT_HELD;
        reason = "the cluster enforces access rules";
    } else if (config_set_count(node->gates->wanted) < config_set_count(node->gates->held)) {
        reason = "all nodes have dropped a key that this node kept";
    } else {
        reason = "this node lacks a key that guards the other nodes";
    }
    report(REPORT_NOTICE, "starting_again", "", "reason=\"%s\" lost=nothing", reason);
    node_restart(node);
}

/* A node without a majority stores nothing, so core_access.c has not checked its logins. An unused
 * cluster will enforce the rules, and has nothing to read until then. */
static bool reading_confirm(struct node *node)
{
    const struct broker *broker = &node->core.broker;
    monitor_enter(node->control.monitor);
    bool is_decided = !node->access.options.has_logins || broker->access != NULL ||
                      access_is_configured(node->settings->config) ||
                      enforcement_is_declined(broker);
    bool is_unused = enforcement_cluster_is_unused(broker->catalog);
    monitor_leave(node->control.monitor);
    if (is_decided)
        return true;
    if (is_unused && !node->alone.is_stray)
        node_minority_wait_for_majority(node);
    else
        node_start_failed(node, remote_logins_refuse(&node->failure), "start");
    return false;
}

/* Only the metadata tells that the rules are on without the key, or that a node has joined. */
static bool token_confirm(struct node *node)
{
    const struct broker *broker = &node->core.broker;
    monitor_enter(node->control.monitor);
    bool is_closed = node->cluster.admits_no_node && catalog_node_count(broker->catalog) <= 1;
    monitor_leave(node->control.monitor);
    if (broker->access == NULL || is_closed || !tokenless_undoes_rules(node->settings))
        return true;
    node_start_failed(node, tokenless_refuse(&node->failure), "start");
    return false;
}

bool node_access_confirm(struct node *node)
{
    const struct broker *broker = &node->core.broker;
    bool gates_are_right;
    if ((broker->only_reads && !reading_confirm(node)) || !token_confirm(node))
        return false;
    monitor_enter(node->control.monitor);
    node->access.closes = is_open_follower(node) && enforcement_is_due(broker, node->core.is_new);
    enum error error = node_gates_compare(node, &gates_are_right);
    monitor_leave(node->control.monitor);
    if (error != ERROR_NONE)
        node_start_failed(node, error, "compare the keys with those of the other nodes");
    else if (node->access.closes || !gates_are_right)
        change_run(&node->access.change);
    return node->state == NODE_STARTING;
}

static void look(struct timer *timer)
{
    struct node *node = container_of(timer, struct node, access.timer);
    bool is_open = is_open_follower(node);
    node->access.closes = is_open && enforcement_is_due(&node->core.broker, false);
    node->access.awaits_nodes = is_open && !node->access.closes;
    if (node->access.closes) {
        node->access.change.run = change_run;
        control_post(&node->control, &node->access.change);
    }
}

/* A node registers after it has stored its note and the mark. */
static void nodes_changed(struct catalog_watcher *watcher)
{
    struct node *node = container_of(watcher, struct node, access.watcher);
    if (node->access.awaits_nodes)
        executor_timer_start(node->core.broker.executor, &node->access.timer, 0);
    node->access.awaits_nodes = false;
}

void node_access_watch(struct node *node)
{
    if (node->settings->cluster.node_count == 0 || node->core.broker.only_reads)
        return;
    node->access.timer.fire = look;
    node->access.watcher.nodes_changed = nodes_changed;
    catalog_watch(node->catalog, &node->access.watcher);
    look(&node->access.timer);
}

void node_access_unwatch(struct node *node)
{
    if (node->access.timer.fire == NULL)
        return;
    executor_timer_stop(node->core.broker.executor, &node->access.timer);
    catalog_unwatch(node->catalog, &node->access.watcher);
}
