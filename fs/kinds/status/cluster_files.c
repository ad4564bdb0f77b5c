/* SPDX-License-Identifier: Apache-2.0 */
/* .cluster/: who leads the metadata quorum, who is in it, what has happened. */
#include "fs/kinds/status/clients.h"
#include "fs/kinds/status/status.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/feature_table.h"
#include "handle/cluster/quorum_describe.h"
#include "health/backup_state.h"
#include "health/login_state.h"
#include "health/memory_state.h"
#include "health/rack_loss.h"
#include "health/setting_state.h"
#include "health/token_change.h"
#include "wire/api_describe_quorum.h"

enum { DESCRIBE_QUORUM_VERSION = 2, QUORUM_WAIT_MS = 2000 };

static void cluster_id_add(struct node_op *op)
{
    struct cluster_name id = broker_cluster_id(op->op.tree->broker);
    text_add(&op->text, "%s\n", id.text);
    node_op_done(op, ERROR_NONE);
}

static void cluster_id_render(struct node_op *op)
{
    node_op_refresh(op, FOREIGN_BROKERS, SLICE_NULL, REFRESH_LISTING_MS, cluster_id_add);
}

static void controller_add(struct node_op *op)
{
    text_add(&op->text, "%d\n", broker_controller_id(op->op.tree->broker));
    node_op_done(op, ERROR_NONE);
}

static void cluster_controller_render(struct node_op *op)
{
    node_op_refresh(op, FOREIGN_BROKERS, SLICE_NULL, REFRESH_LISTING_MS, controller_add);
}

static void cluster_topics_render(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    text_add(&op->text, "%u\n",
             guard_sees_cluster(tree, op->op.caller)
                 ? catalog_topic_count(tree->broker->catalog)
                 : guard_totals(tree, op->op.caller, -1).topics);
    node_op_done(op, ERROR_NONE);
}

static void cluster_partitions_render(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    text_add(&op->text, "%u\n",
             guard_sees_cluster(tree, op->op.caller)
                 ? catalog_partition_count(tree->broker->catalog)
                 : guard_totals(tree, op->op.caller, -1).partitions);
    node_op_done(op, ERROR_NONE);
}

static void add_event(void *context, const struct cluster_event *event)
{
    char when[TIME_TEXT_BYTES];
    text_add(context, "%s\t%s\n", text_time(event->wall_clock_ms, when), event->text);
}

static void cluster_events_render(struct node_op *op)
{
    const struct cluster_view *view = op->op.tree->broker->cluster_view;
    text_add(&op->text, "time\tevent\n");
    if (view != NULL)
        cluster_view_event_each(view, add_event, &op->text);
    node_op_done(op, ERROR_NONE);
}

static void cluster_version_render(struct node_op *op)
{
    text_add(&op->text, "%s\n", TOPICFS_VERSION);
    node_op_done(op, ERROR_NONE);
}

static void cluster_token_render(struct node_op *op)
{
    token_change_write(&op->text, op->op.tree->broker);
    node_op_done(op, ERROR_NONE);
}

/* ---- quorum ---- */

/* How far behind the leader's last entry, "-": nobody knows. */
static void add_quorum_member(struct text *text,
                              const struct describe_quorum_response_partition_data *quorum,
                              const struct describe_quorum_response_replica_state *member,
                              const char *role, int64_t end)
{
    char fetched[TIME_TEXT_BYTES] = "-", caught_up[TIME_TEXT_BYTES] = "-";
    if (member->replica_id == quorum->leader_id)
        role = "leader";
    if (member->last_fetch_timestamp >= 0)
        (void)text_time(member->last_fetch_timestamp, fetched);
    if (member->last_caught_up_timestamp >= 0)
        (void)text_time(member->last_caught_up_timestamp, caught_up);
    text_add(text, "%d\t%s", member->replica_id, role);
    if (member->log_end_offset >= 0)
        text_add(text, "\t%lld\t%lld", (long long)member->log_end_offset,
                 (long long)(end > member->log_end_offset ? end - member->log_end_offset : 0));
    else
        text_add(text, "\t-\t-");
    text_add(text, "\t%s\t%s\n", fetched, caught_up);
}

static void quorum_add(struct node_op *op)
{
    const struct describe_quorum_response *response = op->request.response;
    if (op->request.error == ERROR_NONE && response->error_code == 0 &&
        response->topics_count == 1 && response->topics[0].partitions_count == 1 &&
        response->topics[0].partitions[0].error_code == 0) {
        const struct describe_quorum_response_partition_data *quorum =
            &response->topics[0].partitions[0];
        int64_t end = quorum->high_watermark;
        for (uint32_t i = 0; i < quorum->current_voters_count; i++) {
            if (quorum->current_voters[i].replica_id == quorum->leader_id)
                end = quorum->current_voters[i].log_end_offset;
        }
        for (uint32_t i = 0; i < quorum->current_voters_count; i++)
            add_quorum_member(&op->text, quorum, &quorum->current_voters[i], "voter", end);
        for (uint32_t i = 0; i < quorum->observers_count; i++)
            add_quorum_member(&op->text, quorum, &quorum->observers[i], "observer", end);
    }
}

/* Without a controller nobody knows how far the members are: which voters there are, and which of
 * them this node does not reach. */
static void add_voters(struct node_op *op)
{
    enum { VOTERS_MAX = 64 };
    struct quorum_describe *quorum = op->op.tree->broker->quorum_describe;
    struct quorum_voter voters[VOTERS_MAX];
    uint32_t count = quorum == NULL ? 0 : quorum->ops->voters(quorum, voters, VOTERS_MAX);
    for (uint32_t i = 0; i < count; i++)
        text_add(&op->text, "%d\t%s\t-\t-\t-\t-\n", voters[i].node_id,
                 voters[i].silent ? "unreachable" : "voter");
}

/* Only the controller knows how far the members are. */
static void cluster_quorum_run(struct node_op *op)
{
    int32_t controller = broker_controller_id(op->op.tree->broker);
    text_add(&op->text, "node\trole\tend\tlag\tlast-fetch\tlast-caught-up\n");
    if (controller < 0) {
        add_voters(op);
        node_op_done(op, ERROR_NONE);
        return;
    }
    struct describe_quorum_request *body =
        node_op_request(op, API_DESCRIBE_QUORUM, DESCRIBE_QUORUM_VERSION);
    struct describe_quorum_request_partition_data partition = {0};
    struct describe_quorum_request_topic_data topic = {.topic_name = slice_of("__cluster_metadata"),
                                                       .partitions = &partition,
                                                       .partitions_count = 1};
    body->topics = &topic;
    body->topics_count = 1;
    op->request.target = client_to_node(controller);
    op->request.should_retry = client_never_retry;
    if (!node_op_send_await(op, QUORUM_WAIT_MS))
        return;
    size_t heading_size = op->text.size;
    quorum_add(op);
    if (op->text.size == heading_size)
        add_voters(op);
    node_op_done(op, ERROR_NONE);
}

static void cluster_quorum_render(struct node_op *op)
{
    node_op_spawn(op, cluster_quorum_run);
}

/* ---- features ---- */

static void cluster_features_render(struct node_op *op)
{
    text_add(&op->text, "feature\tlevel\tmin\tmax\n");
    for (uint32_t i = 0; i < feature_count; i++)
        text_add(&op->text, "%s\t%d\t%d\t%d\n", features[i].name,
                 feature_level(&features[i], op->op.tree->broker->catalog), features[i].level_min,
                 features[i].level_max);
    node_op_done(op, ERROR_NONE);
}

static void cluster_racks_render(struct node_op *op)
{
    rack_loss_write_table(&op->text, op->op.tree->broker);
    node_op_done(op, ERROR_NONE);
}

static void cluster_backup_render(struct node_op *op)
{
    backup_write_file(&op->text, op->op.tree->broker);
    node_op_done(op, ERROR_NONE);
}

static void cluster_access_render(struct node_op *op)
{
    login_state_write_access(&op->text, op->op.tree->broker);
    node_op_done(op, ERROR_NONE);
}

static void cluster_settings_render(struct node_op *op)
{
    setting_state_write(&op->text, op->op.tree->broker);
    node_op_done(op, ERROR_NONE);
}

static void cluster_memory_render(struct node_op *op)
{
    memory_write_table(&op->text);
    node_op_done(op, ERROR_NONE);
}

/* ---- the directory ---- */

#define SMALL_FILE(variable, label, function)                                                      \
    static const struct inode_class variable = {                                                   \
        .name = label, .mode = S_IFREG | 0444, .file = &report_file_ops, .render = function}

SMALL_FILE(cluster_access_class, "cluster-access", cluster_access_render);
SMALL_FILE(cluster_settings_class, "cluster-settings", cluster_settings_render);
SMALL_FILE(cluster_memory_class, "cluster-memory", cluster_memory_render);
SMALL_FILE(cluster_backup_class, "cluster-backup", cluster_backup_render);
SMALL_FILE(cluster_features_class, "cluster-features", cluster_features_render);
SMALL_FILE(cluster_quorum_class, "cluster-quorum", cluster_quorum_render);
SMALL_FILE(cluster_token_class, "cluster-token", cluster_token_render);
SMALL_FILE(cluster_racks_class, "cluster-racks", cluster_racks_render);
SMALL_FILE(cluster_version_class, "cluster-version", cluster_version_render);
SMALL_FILE(cluster_events_class, "cluster-events", cluster_events_render);
SMALL_FILE(cluster_id_class, "cluster-id", cluster_id_render);
SMALL_FILE(cluster_controller_class, "cluster-controller", cluster_controller_render);
SMALL_FILE(cluster_topics_class, "cluster-topics", cluster_topics_render);
SMALL_FILE(cluster_partitions_class, "cluster-partitions", cluster_partitions_render);

static const struct fixed_entry cluster_entries[] = {
    {"access", &cluster_access_class, true},
    {"backup", &cluster_backup_class, true},
    {"clients", &clients_class, true},
    {"clients-partial", &clients_partial_class, true},
    {"controller", &cluster_controller_class, false},
    {"events", &cluster_events_class, false},
    {"features", &cluster_features_class, false},
    {"health-details", &health_class, true},
    {"id", &cluster_id_class, false},
    {"memory", &cluster_memory_class, true},
    {"partitions", &cluster_partitions_class, false},
    {"quorum", &cluster_quorum_class, false},
    {"racks", &cluster_racks_class, false},
    {"settings", &cluster_settings_class, true},
    {"token", &cluster_token_class, false},
    {"topics", &cluster_topics_class, false},
    {"version", &cluster_version_class, false},
    {NULL, NULL, false},
};

static struct inode *cluster_entry(struct tree *tree, struct inode *directory, const char *name)
{
    return fixed_inode(tree, directory, cluster_entries, name);
}

static void cluster_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, cluster_entries))
        node_op_done(op, ERROR_NOT_FOUND);
}

static void cluster_list(struct node_op *op)
{
    fixed_list(op, cluster_entries);
    node_op_done(op, ERROR_NONE);
}

const struct inode_class cluster_class = {
    .name = "cluster",
    .mode = S_IFDIR | 0555,
    .lookup = cluster_lookup,
    .list = cluster_list,
    .entry = cluster_entry,
};
