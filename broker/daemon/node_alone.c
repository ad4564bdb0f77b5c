/* SPDX-License-Identifier: Apache-2.0 */
/* A node that has never had another member, and whose list names other nodes. Either it is the
 * first node of a growing cluster, or it is a second cluster by mistake. Silent peers do not tell
 * which. So a node with unused data moves it away, and starts as a new node. Any other asks the
 * list before it serves, and again until another node has joined it.
 *
 *   no listed node is in another cluster --> it serves
 *   one is --------------------------------> it serves only reads, and takes no node in
 *
 * Only a start decides, while no client can write and no node can join. So a running node starts
 * again when the answer changes. */
#include "daemon/node.h"

#include "base/report.h"
#include "catalog/solitude.h"
#include "config/node/data_origin.h"
#include "daemon/unused_data.h"
#include "replicate/core/strangers.h"
#include "replicate/engine/stored_metadata.h"

/* An empty file. The metadata forgets a node that was removed. */
#define GROWN_FILE "topicfs.grown"

static struct executor *executor_of(struct node *node)
{
    return monitor_executor(node->control.monitor);
}

static bool lists_others(const struct node *node)
{
    const struct cluster_settings *settings = &node->settings->cluster;
    return settings->node_count > (settings->self >= 0 ? 1 : 0);
}

static bool began_alone(const struct founding *founding)
{
    return founding->agreed && founding->member_count <= 1 && founding->lineage.count == 0;
}

/* ---- the stored data ---- */

static enum error stored_read(struct node *node, struct catalog **ret_catalog,
                              struct failure *failure)
{
    struct stored_metadata stored;
    struct catalog *catalog;
    enum error error = catalog_new(executor_of(node), &catalog);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "make the catalog");
    /* A lone voter commits every entry that it has stored. */
    error =
        stored_metadata_read(node->data.storage, DATA_RAFT_NAME, NULL, catalog, &stored, failure);
    if (error == ERROR_NONE)
        *ret_catalog = catalog;
    else
        catalog_free(catalog);
    return error;
}

/* A log that cannot be read proves nothing. The engine converts, mends or refuses it. */
static enum error stored_judge(struct node *node, bool *ret_is_alone, bool *ret_is_unused)
{
    struct failure failure = {0};
    struct catalog *stored = NULL;
    enum error error = stored_read(node, &stored, &failure);
    *ret_is_alone =
        error == ERROR_NONE &&
        !solitude_has_ended(stored, log_directory_identity(node->data.directory)->node_id);
    *ret_is_unused = *ret_is_alone && unused_data_is(&node->data, stored);
    catalog_free(stored);
    if (!error_is_shortage(error))
        return ERROR_NONE;
    node->failure = failure;
    return error;
}

/* The package's first start is node 1 of a cluster with a random id. */
static bool is_refused_for_ids(struct node *node)
{
    struct failure failure = {0};
    const struct log_directory *directory = node->data.directory;
    return lists_others(node) && directory != NULL &&
           data_check_identity(node->settings, log_directory_identity(directory), &failure) !=
               ERROR_NONE &&
           data_origin_read(node->settings->data_directory).ran_alone;
}

/* With the directory's ids the node would start, but only as a second cluster. The message has no
 * room for the directory's path. */
static enum error used_data_refuse(struct node *node, enum error error)
{
    struct failure first = node->failure;
    const char *finding = strstr(first.where, " belongs to ");
    char *advice = strstr(first.where, ": correct the id");
    if (finding == NULL || advice == NULL)
        return error;
    *advice = '\0';
    node->failure = (struct failure){0};
    return failure_because(&node->failure, error,
                           "log.dirs%s. It ran alone and has a user's data: move that data away to "
                           "join the listed nodes, or correct the id to let them join this node",
                           finding);
}

enum error node_alone_open_data(struct node *node)
{
    bool is_alone = false, is_unused = false;
    enum error error = unused_data_finish(&node->data, &node->failure);
    if (error != ERROR_NONE)
        return error;
    error = data_open(node->settings, executor_of(node), &node->data, &node->failure);
    if (error == ERROR_NONE || !is_refused_for_ids(node) ||
        stored_judge(node, &is_alone, &is_unused) != ERROR_NONE || !is_alone)
        return error;
    if (!is_unused)
        return used_data_refuse(node, error);
    node->failure = (struct failure){0};
    data_forget(&node->data);
    error = unused_data_leave(&node->data, "it now has other nodes and another id", &node->failure);
    if (error == ERROR_NONE)
        error = unused_data_finish(&node->data, &node->failure);
    return error != ERROR_NONE
               ? error
               : data_open(node->settings, executor_of(node), &node->data, &node->failure);
}

/* ---- another node joins ---- */

/* After a failed write the next start tries again, when it replays the metadata log. */
static void growth_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, alone.growth);
    monitor_enter(node->control.monitor);
    node_alone_stop(node);
    monitor_leave(node->control.monitor);
    if (node->state == NODE_STARTING || node->state == NODE_RUNNING)
        (void)storage_write_whole(node->data.storage, GROWN_FILE, "", 0);
}

static void nodes_changed(struct catalog_watcher *watcher)
{
    struct node *node = container_of(watcher, struct node, alone.watcher);
    const struct founding *founding = &node->cluster.founding;
    if (node->alone.growth.run != NULL || !began_alone(founding) ||
        !solitude_has_ended(node->catalog, founding->node_id))
        return;
    node->alone.growth.run = growth_run;
    control_post(&node->control, &node->alone.growth);
}

enum error node_alone_open(struct node *node)
{
    struct node_alone *alone = &node->alone;
    struct storage_file *file = NULL;
    enum error error = storage_open(node->data.storage, GROWN_FILE, STORAGE_READ, &file);
    if (error == ERROR_NONE) {
        storage_close(file);
        return ERROR_NONE;
    }
    if (error != ERROR_NOT_FOUND)
        return failure_at(&node->failure, error, "open " GROWN_FILE);
    alone->watcher.nodes_changed = nodes_changed;
    monitor_enter(node->control.monitor);
    catalog_watch(node->catalog, &alone->watcher);
    monitor_leave(node->control.monitor);
    if (!lists_others(node) || !began_alone(&node->cluster.founding) ||
        !data_is_identified(&node->data))
        return ERROR_NONE;
    return stored_judge(node, &alone->asks, &alone->is_unused);
}

/* ---- asking the list ---- */

static void change_run(struct control_call *call)
{
    struct node *node = container_of(call, struct node, alone.change);
    if (node->state == NODE_STARTING || node->state == NODE_RUNNING)
        node_restart(node);
}

static void heard(void *context, uint64_t found, bool has_asked_all)
{
    struct node *node = context;
    struct node_alone *alone = &node->alone;
    bool is_first = !atomic_load(&alone->looked.is_set);
    alone->found = found;
    if (found != 0 && (is_first || alone->is_stray))
        node->cluster.description.stranger = &node->settings->cluster.nodes[__builtin_ctzll(found)];
    if (is_first && (found != 0 || has_asked_all)) {
        alone->is_stray = found != 0;
        control_event_set(&alone->looked);
    } else if (!is_first && alone->is_stray != (found != 0) && alone->change.run == NULL &&
               alone->growth.run == NULL) {
        alone->change.run = change_run;
        control_post(&node->control, &alone->change);
    }
}

static enum error asking_begin(struct node *node)
{
    struct node_alone *alone = &node->alone;
    const struct node_cluster *cluster = &node->cluster;
    const struct cluster_settings *settings = &node->settings->cluster;
    alone->guest = cluster->doorkeeper;
    alone->guest.identity =
        (struct peer_identity){.node_id = -1, .node_uuid = cluster->founding.node_uuid};
    struct peers_options links = cluster->links.options;
    links.prover = node_prover_init(&alone->prover, node->control.monitor, &alone->guest);
    enum error error = lane_threads_open(&alone->links, &links, &node->failure);
    if (error != ERROR_NONE)
        return error;
    struct strangers_options options = {
        .executor = executor_of(node),
        .caller = &alone->links.caller,
        .addresses = settings->nodes,
        .address_count = settings->node_count,
        .self = settings->self,
        .advertised = node_cluster_advertised(node),
        .cluster_id = cluster->founding.cluster_id,
        .node_uuid = cluster->founding.node_uuid,
        .incarnation_id = cluster->incarnation_id,
        .found = alone->found,
        .heard = heard,
        .context = node,
    };
    alone->looked.control = &node->control;
    monitor_enter(node->control.monitor);
    alone->strangers = strangers_start(&options);
    monitor_leave(node->control.monitor);
    return ERROR_NONE;
}

static void start_as_new(struct node *node)
{
    enum error error = unused_data_leave(&node->data, "it now has other nodes", &node->failure);
    if (error == ERROR_NONE)
        node_restart(node);
    else
        node_start_failed(node, error, "start as a new node");
}

bool node_alone_look(struct node *node)
{
    struct node_alone *alone = &node->alone;
    if (!alone->asks)
        return true;
    if (alone->is_unused) {
        start_as_new(node);
        return false;
    }
    enum error error = asking_begin(node);
    if (error == ERROR_NONE && !node_wait(node, &alone->looked, CONTROL_FOREVER))
        return false;
    if (error == ERROR_NONE && alone->is_stray)
        error = stored_read(node, &node->minority.catalog, &node->failure);
    if (error != ERROR_NONE)
        node_start_failed(node, error, "ask the other nodes");
    return node->state == NODE_STARTING;
}

void node_alone_report(struct node *node)
{
    struct controller_absence absence;
    monitor_enter(node->control.monitor);
    if (node->alone.is_stray && cluster_controller_absence(&node->core.broker, &absence))
        report(REPORT_ERROR, "other_cluster", "", "reason=\"%s\" lost=nothing do=\"%s\"",
               absence.finding, absence.remedy);
    monitor_leave(node->control.monitor);
}

void node_alone_stop(struct node *node)
{
    struct node_alone *alone = &node->alone;
    strangers_stop(alone->strangers);
    alone->strangers = NULL;
    if (alone->watcher.nodes_changed != NULL)
        catalog_unwatch(node->catalog, &alone->watcher);
    alone->watcher.nodes_changed = NULL;
}
