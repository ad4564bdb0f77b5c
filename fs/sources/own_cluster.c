/* SPDX-License-Identifier: Apache-2.0 */
/* The abilities of a node's own cluster. */
#include "config/config_group.h"
#include "fs/sources/appending.h"
#include "fs/sources/failures.h"
#include "fs/sources/rows.h"
#include "handle/cluster/reassignment.h"

enum { TX_BATCH_BYTES = 64 << 10 };

static const struct client_name no_rows[] = {{0}};

static int64_t answer_wait_ms(const struct tree *tree, int64_t fast_link_ms)
{
    (void)tree;
    return fast_link_ms;
}

static bool asks_for_time(const struct broker *broker, const struct uuid *topic_id, int32_t index)
{
    return partition_table_find_id(broker->partitions, topic_id, index) == NULL;
}

/* On a node only reads move a place: see source_cursor_rely. */
static void place_extend(struct client_place *place, int64_t offset, int32_t leader_epoch)
{
    (void)place, (void)offset, (void)leader_epoch;
}

/* Our own coordinators give only offsets that are right for the present log. */
static int32_t committed_epoch(const struct broker *broker, const struct uuid *topic_id,
                               int32_t index, int32_t stored)
{
    if (stored > 0) /* Some clients always send 0. */
        return stored;
    const struct catalog_topic *topic = catalog_topic_find_id(broker->catalog, topic_id);
    struct catalog_partition found;
    return partition_table_is_leased(broker->partitions) && topic != NULL &&
                   catalog_partition_find(broker->catalog, topic, index, &found)
               ? found.leader_epoch
               : -1;
}

static void writes_prepare(struct tree *tree)
{
    if (tree->kept != NULL)
        client_producer_prepare(tree->appending->producer);
}

/* A leader on this node checks such a batch inside the monitor. */
static struct append_settings tx_settings(struct tree *tree, const struct catalog_topic *topic,
                                          int32_t index)
{
    struct append_settings settings = topic_settings_as_node(tree, topic, index);
    settings.batch_bytes_wanted = TX_BATCH_BYTES;
    settings.codec = CODEC_NONE;
    return settings;
}

static bool may_compact(struct tree *tree, const struct uuid *topic_id)
{
    const struct catalog_topic *topic = catalog_held_find_id(tree->broker->catalog, topic_id);
    return topic_settings_as_node(tree, topic, 0).compacted;
}

static bool has_topic_key(const struct catalog_topic *topic, const char *key)
{
    (void)topic;
    return config_find(CONFIG_TOPIC, key) != NULL;
}

static void topic_keys_each(const struct catalog_topic *topic,
                            void (*each)(void *context, const char *key, const char *value),
                            void *context)
{
    for (uint32_t i = 0; i < config_row_count; i++)
        if (config_rows[i].scope & CONFIG_TOPIC)
            each(context, config_rows[i].key, config_set_get(topic->config, config_rows[i].key));
}

struct awaited_factor {
    struct factor_change change;
    struct procedure *waiter;
};

static void factor_changed(struct factor_change *change)
{
    procedure_resume(container_of(change, struct awaited_factor, change)->waiter);
}

/* A change that an interrupted writer leaves behind goes on. */
static void replicas_change_await(struct node_op *op, struct slice topic, uint32_t before,
                                  uint32_t count)
{
    struct awaited_factor awaited = {.change.done = factor_changed, .waiter = &op->procedure};
    enum error error;
    (void)before;
    if (op->only_checks) {
        error = replication_factor_check(op->op.tree->broker, topic, count);
    } else {
        replication_factor_change(op->op.tree->broker, topic, count, &awaited.change);
        if (operation_await(&op->procedure, NULL, NULL) != ERROR_NONE)
            return;
        error = awaited.change.error;
    }
    if (error == ERROR_INVALID_REPLICATION_FACTOR)
        node_op_fail(op, error, "there are not that many nodes to put replicas on");
    else
        node_op_done(op, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}

static bool is_cut_off(const struct broker *broker)
{
    return broker_controller_id(broker) < 0;
}

static const char *refusal_explain(const struct op *op, const char *reason, char *out)
{
    (void)op, (void)out;
    return reason;
}

/* The coordinators have the assignors and the limits of this program. */
static const char *group_explain(enum error error, bool is_queue)
{
    (void)error, (void)is_queue;
    return NULL;
}

const struct abilities own_cluster_abilities = {
    .has_replicas = true,
    .has_text_positions = true,
    .has_exact_sizes = true,
    .tells_setbacks = true,
    .has_conditions = true,
    .syncs = true,
    .has_fast_link = true,
    .checks_rights = true,
    .knows_health = true,
    .knows_coordinators = true,
    .keeps_empty_groups = true,
    .follower_grace_ms = INT64_MAX,
    .names = no_rows,
    .policy_error = ERROR_QUOTA_EXCEEDED,
    .help = &own_cluster_help,
    .server_word = "node",
    .damage_advice = ", or missing in the bucket: see its .health",
    .deletion_advice = "kafka-topics --delete deletes them",
    .answer_wait_ms = answer_wait_ms,
    .asks_for_time = asks_for_time,
    .place_extend = place_extend,
    .committed_epoch = committed_epoch,
    .writes_prepare = writes_prepare,
    .append_settings = topic_settings_as_node,
    .tx_settings = tx_settings,
    .may_compact = may_compact,
    .has_topic_key = has_topic_key,
    .topic_keys_each = topic_keys_each,
    .group_value = config_group_value,
    .replicas_change_await = replicas_change_await,
    .is_cut_off = is_cut_off,
    .refusal_explain = refusal_explain,
    .group_explain = group_explain,
    .tx_explain = tx_explain_as_node,
    .explain = failure_explain_as_node,
    .request_fail = request_fail_as_node,
};
