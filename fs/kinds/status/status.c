/* SPDX-License-Identifier: Apache-2.0 */
/* .errors, .health, and .brokers/: what is known of each node. */
#include "fs/kinds/status/status.h"
#include "fs/formats/name.h"
#include "fs/kinds/status/health_filter.h"
#include "fs/tree/kept.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"
#include "handle/proposal.h"
#include "health/health.h"

#include <stdio.h>
#include <unistd.h>

/* ---- .errors ---- */

static size_t errors_file_size(struct tree *tree, const struct inode *inode)
{
    (void)inode;
    return errors_size(&tree->errors);
}

static size_t errors_file_read(struct tree *tree, const struct inode *inode, size_t position,
                               void *out, size_t size)
{
    (void)inode;
    return errors_read(&tree->errors, position, out, size);
}

const struct inode_class errors_class = {
    .name = "errors",
    .mode = S_IFREG | 0444,
    .file = &growing_file_ops,
    .size = errors_file_size,
    .read = errors_file_read,
};

/* What others than the owner find under the name where access rules hold: their own failures. The
 * inode is named by the user. */
static struct error_list *own_errors(struct tree *tree, const struct inode *inode)
{
    return &guard_user_of(tree, inode)->errors;
}

static size_t own_errors_size(struct tree *tree, const struct inode *inode)
{
    return errors_size(own_errors(tree, inode));
}

static size_t own_errors_read(struct tree *tree, const struct inode *inode, size_t position,
                              void *out, size_t size)
{
    return errors_read(own_errors(tree, inode), position, out, size);
}

static void own_errors_save(struct tree *tree, const struct inode *inode, struct kept_inode *saved)
{
    (void)saved;
    kept_put(tree->kept, KEPT_USER, inode->kernel_number, inode->name, strlen(inode->name));
}

static const struct inode_ops own_errors_attributes = {.save = own_errors_save};

const struct inode_class own_errors_class = {
    .name = "own-errors",
    .mode = S_IFREG | 0444,
    .file = &growing_file_ops,
    .attributes = &own_errors_attributes,
    .size = own_errors_size,
    .read = own_errors_read,
};

/* ---- .health ---- */

static bool caller_sees_topic(void *context, struct slice name)
{
    const struct op *op = context;
    const struct catalog_topic *topic = catalog_topic_find(op->tree->broker->catalog, name);
    return topic != NULL && guard_sees_topic(op->tree, op->caller, topic);
}

/* grep -q ^ok tells whether all is well. */
static void health_render_run(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    if (!tree_can(tree)->knows_health) {
        foreign_health_await(op);
        return;
    }
    /* The same class serves .cluster/health-details. */
    struct health_survey survey = {.is_detailed = op->op.inode->parent != tree->root};
    survey.lines.without_mount = tree->guard.visitors != NULL; /* `topicfs files` */
    while (!health_survey_turn(&survey, tree->broker, HEALTH_PARTITIONS_MAX)) {
        if (!node_op_pause_await(op, 0)) {
            health_survey_done(&survey);
            return;
        }
    }
    if (guard_sees_cluster(tree, op->op.caller))
        health_lines_write(&survey.lines, &op->text);
    else
        health_filter(&survey.lines, caller_sees_topic, &op->op, &op->text);
    health_survey_done(&survey);
    node_op_done(op, ERROR_NONE);
}

const struct inode_class health_class = {
    .name = "health",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = health_render_run,
};

/* ---- .brokers/N/ ---- */

enum { NODE_NAME_BYTES = 16 };

static const struct catalog_node *node_of(const struct node_op *op)
{
    return catalog_node_find(op->op.tree->broker->catalog, op->op.inode->index);
}

static void node_host_render(struct node_op *op)
{
    const struct catalog_node *node = node_of(op);
    text_add(&op->text, "%s\n", node != NULL ? node->host : "");
    node_op_done(op, ERROR_NONE);
}

static void node_port_render(struct node_op *op)
{
    const struct catalog_node *node = node_of(op);
    text_add(&op->text, "%d\n", node != NULL ? node->port : 0);
    node_op_done(op, ERROR_NONE);
}

static void node_rack_render(struct node_op *op)
{
    const struct catalog_node *node = node_of(op);
    text_add(&op->text, "%s\n", node != NULL ? node->rack : "");
    node_op_done(op, ERROR_NONE);
}

static void node_state_render(struct node_op *op)
{
    const struct catalog_node *node = node_of(op);
    const char *state = node == NULL          ? "gone"
                        : node->fenced        ? "fenced"
                        : node->shutting_down ? "shutting down"
                        : node->draining      ? "draining"
                                              : "online";
    text_add(&op->text, "%s\n", state);
    node_op_done(op, ERROR_NONE);
}

/* What heartbeats say of the node; false: there is no such view, or no such node. */
static bool view_of(const struct node_op *op, struct cluster_node_view *ret_view)
{
    struct cluster_view *view = op->op.tree->broker->cluster_view;
    return view != NULL && cluster_view_node(view, op->op.inode->index, ret_view);
}

static void add_known(struct node_op *op, bool known, int64_t value)
{
    if (known)
        text_add(&op->text, "%lld\n", (long long)value);
    else
        text_add(&op->text, "-\n");
    node_op_done(op, ERROR_NONE);
}

/* Of this node its own; of others what they said last. */
static void broker_version_render(struct node_op *op)
{
    struct cluster_node_view view;
    const char *version = "-";
    if (op->op.inode->index == op->op.tree->broker->node_id)
        version = TOPICFS_VERSION;
    else if (view_of(op, &view) && view.report.version[0] != '\0')
        version = view.report.version;
    text_add(&op->text, "%s\n", version);
    node_op_done(op, ERROR_NONE);
}

/* Seconds since it registered. */
static void node_uptime_render(struct node_op *op)
{
    struct cluster_node_view view = {.uptime_ms = -1};
    bool known = view_of(op, &view) && view.uptime_ms >= 0;
    add_known(op, known, view.uptime_ms / 1000);
}

static void node_leaders_render(struct node_op *op)
{
    struct cluster_node_view view = {0};
    bool known = view_of(op, &view);
    if (!guard_sees_cluster(op->op.tree, op->op.caller))
        view.leaders = guard_totals(op->op.tree, op->op.caller, op->op.inode->index).leaders;
    add_known(op, known, view.leaders);
}

static void node_replicas_render(struct node_op *op)
{
    struct cluster_node_view view = {0};
    bool known = view_of(op, &view);
    if (!guard_sees_cluster(op->op.tree, op->op.caller))
        view.replicas = guard_totals(op->op.tree, op->op.caller, op->op.inode->index).replicas;
    add_known(op, known, view.replicas);
}

/* "total N" and "free N", in bytes. */
static void node_disk_render(struct node_op *op)
{
    struct cluster_node_view view;
    struct storage_space space;
    struct broker *broker = op->op.tree->broker;
    int64_t total = -1, free = -1;
    if (op->op.inode->index == broker->node_id &&
        storage_space(broker->storage, &space) == ERROR_NONE) {
        total = (int64_t)space.total_bytes;
        free = (int64_t)space.free_bytes;
    } else if (view_of(op, &view)) {
        total = view.report.disk_total_bytes;
        free = view.report.disk_free_bytes;
    }
    if (total >= 0)
        text_add(&op->text, "total\tfree\n%lld\t%lld\n", (long long)total, (long long)free);
    else
        text_add(&op->text, "total\tfree\n-\t-\n");
    node_op_done(op, ERROR_NONE);
}

/* ---- .brokers/N/.ctl ---- */

/* A command that an interrupted writer leaves behind goes on. */
static void control_store_await(struct node_op *op)
{
    struct catalog_command command = {.kind = CATALOG_NODE_DRAIN, .node_id = op->op.inode->index};
    if (node_order_is_meant(op->input)) {
        node_order_await(op);
        return;
    }
    if (slice_equals_text(op->input, "drain")) {
        command.draining = true;
    } else if (slice_equals_text(op->input, "remove")) {
        command.kind = CATALOG_NODE_UNREGISTER;
    } else if (!slice_equals_text(op->input, "undrain")) {
        node_op_fail(
            op, ERROR_INVALID_REQUEST,
            "unknown command: write drain, undrain, remove, scrub, copy-anew, accept-loss, "
            "allow-stale or refuse-stale");
        return;
    }
    if (op->only_checks) {
        node_op_done(op, ERROR_NONE);
        return;
    }
    char node[NODE_NAME_BYTES];
    struct catalog_outcome outcome;
    (void)snprintf(node, sizeof node, "%d", command.node_id);
    (void)proposal_await(&op->procedure, op->op.tree->broker, &command,
                         op->op.tree->options.write_timeout_ms, &outcome);
    guard_audit(&op->op, "BROKER", slice_of(node), op->input, outcome.error);
    if (!op->op.complete)
        node_op_done(op, outcome.error);
}

static const struct inode_class control_class = {
    .name = "broker-control",
    .mode = S_IFREG | 0200,
    .file = &value_file_ops,
    .needs_controller = true,
    .is_order = node_order_is_meant,
    .store_await = control_store_await,
};

#define STATUS_FILE(variable, label, function)                                                     \
    static const struct inode_class variable = {                                                   \
        .name = label, .mode = S_IFREG | 0444, .file = &report_file_ops, .render = function}

STATUS_FILE(node_host_class, "broker-host", node_host_render);
STATUS_FILE(node_port_class, "broker-port", node_port_render);
STATUS_FILE(node_rack_class, "broker-rack", node_rack_render);
STATUS_FILE(node_state_class, "broker-state", node_state_render);
STATUS_FILE(broker_version_class, "node-version", broker_version_render);
STATUS_FILE(node_uptime_class, "broker-uptime", node_uptime_render);
STATUS_FILE(node_leaders_class, "broker-leaders", node_leaders_render);
STATUS_FILE(node_replicas_class, "broker-replicas", node_replicas_render);
STATUS_FILE(node_disk_class, "broker-disk", node_disk_render);

static const struct fixed_entry node_entries[] = {
    {".ctl", &control_class, true},
    {"disk", &node_disk_class, false},
    {"host", &node_host_class, false},
    {"leaders", &node_leaders_class, false},
    {"port", &node_port_class, false},
    {"rack", &node_rack_class, false},
    {"replicas", &node_replicas_class, false},
    {"state", &node_state_class, false},
    {"uptime", &node_uptime_class, false},
    {"version", &broker_version_class, false},
    {NULL, NULL, false},
};

static bool node_alive(struct tree *tree, const struct inode *inode)
{
    return catalog_node_find(tree->broker->catalog, inode->index) != NULL;
}

static void fixed_only_lookup(struct node_op *op, const struct fixed_entry *entries)
{
    if (!fixed_lookup(op, entries))
        node_op_done(op, ERROR_NOT_FOUND);
}

static void node_lookup(struct node_op *op)
{
    fixed_only_lookup(op, node_entries);
}

static void node_list(struct node_op *op)
{
    fixed_list(op, node_entries);
    node_op_done(op, ERROR_NONE);
}

static const struct inode_class node_class = {
    .name = "broker",
    .mode = S_IFDIR | 0555,
    .alive = node_alive,
    .lookup = node_lookup,
    .list = node_list,
};

static void broker_find(struct node_op *op)
{
    int32_t id;
    struct tree *tree = op->op.tree;
    if (!name_to_partition(op->name, &id) || catalog_node_find(tree->broker->catalog, id) == NULL) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    struct inode_key key = {&node_class, op->op.inode, NULL, id, slice_of(op->name), NULL};
    node_op_found(op, inode_get(&tree->inodes, &key));
}

static void brokers_lookup(struct node_op *op)
{
    node_op_refresh(op, FOREIGN_BROKERS, SLICE_NULL, REFRESH_LISTING_MS, broker_find);
}

static void brokers_add(struct node_op *op)
{
    catalog_for_nodes(node, op->op.tree->broker->catalog) {
        char name[NODE_NAME_BYTES];
        (void)snprintf(name, sizeof name, "%d", node->id);
        listing_add(&op->listing, true, name);
    }
    node_op_done(op, ERROR_NONE);
}

static void brokers_list(struct node_op *op)
{
    node_op_refresh(op, FOREIGN_BROKERS, SLICE_NULL, REFRESH_LISTING_MS, brokers_add);
}

const struct inode_class brokers_class = {
    .name = "brokers",
    .mode = S_IFDIR | 0555,
    .lookup = brokers_lookup,
    .list = brokers_list,
};
