/* SPDX-License-Identifier: Apache-2.0 */
/* topic/.info: one line a partition, tab-separated, under a line of column names. Offsets are the
 * leader's; where it does not answer, those of this node's replica if that has every record. */
#include "catalog/mirroring.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/status/status.h"
#include "fs/sources/source.h"
#include "handle/broker.h"
#include "handle/topics/tier_keys.h"
#include "partition/tiering.h"
#include "wire/api_text_stat.h"

/* A node without a controller is cut off from most leaders: cat asks twice, for size and text. */
enum { LEADERS_WAIT_MS = 2000, CUT_OFF_WAIT_MS = 1000 };

static void add_nodes(struct text *text, const int32_t *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        text_add(text, "%s%d", i > 0 ? "," : "", nodes[i]);
}

struct info_columns {
    struct partition_offsets offsets;
    int64_t size_bytes;
    int64_t max_timestamp;
    int64_t local_start; /* -1: not known. */
    bool is_unsettled;   /* A new leader does not know yet which records are committed. */
};

/* What this node can say without the leader. */
static bool columns_here(struct node_op *op, const struct catalog_topic *topic, int32_t index,
                         struct info_columns *ret_columns)
{
    struct source source;
    source_glance(&source, op->op.tree, &topic->id, index);
    source.inode = op->op.inode;
    struct source_extent extent = source_extent(&source);
    *ret_columns = (struct info_columns){.max_timestamp = -1};
    if (extent.state == EXTENT_UNKNOWN || extent.may_lag ||
        !(reader_accepts_stale(op) ||
          (source.ops->has_live_extent && source_end_is_proved(&source))))
        return false;
    if (extent.state != EXTENT_UNUSED)
        *ret_columns =
            (struct info_columns){.offsets = extent.offsets,
                                  .size_bytes = source_figure(&source, FIGURE_DISK_BYTES),
                                  .max_timestamp = source_figure(&source, FIGURE_LARGEST_TIME),
                                  .local_start = source_figure(&source, FIGURE_DISK_START_OFFSET)};
    return true;
}

static struct info_columns columns_of(const struct text_stat_response_partition_answer *answer)
{
    return (struct info_columns){.offsets = {.log_start_offset = answer->log_start_offset,
                                             .high_watermark = answer->high_watermark,
                                             .last_stable_offset = answer->last_stable_offset,
                                             .log_end_offset = answer->log_end_offset},
                                 .is_unsettled = answer->unsettled,
                                 .size_bytes = answer->log_size_bytes,
                                 .max_timestamp = answer->max_timestamp,
                                 .local_start = answer->local_start_offset < 0
                                                    ? answer->log_start_offset
                                                    : answer->local_start_offset};
}

/* How many records each replica is behind, in the order of the replicas; "-": nobody knows. */
static void add_lags(struct text *text, const struct catalog_partition *partition,
                     const struct text_stat_response_partition_answer *answer)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        int64_t lag = -1;
        for (uint32_t k = 0; answer != NULL && k < answer->replicas_count; k++) {
            if (answer->replicas[k].node_id == partition->replicas[i] &&
                answer->replicas[k].end_offset >= 0)
                lag = answer->log_end_offset - answer->replicas[k].end_offset;
        }
        text_add(text, i > 0 ? "," : "\t");
        if (lag < 0)
            text_add(text, "-");
        else
            text_add(text, "%lld", (long long)lag);
    }
}

static void add_columns(struct text *text, const struct info_columns *columns)
{
    text_add(text, "\t%lld", (long long)columns->offsets.log_start_offset);
    if (columns->is_unsettled)
        text_add(text, "\t-\t-");
    else
        text_add(text, "\t%lld\t%lld", (long long)columns->offsets.high_watermark,
                 (long long)columns->offsets.last_stable_offset);
    text_add(text, "\t%lld", (long long)columns->offsets.log_end_offset);
    if (columns->size_bytes < 0) /* Kafka tells it only to those who may describe the cluster. */
        text_add(text, "\t-");
    else
        text_add(text, "\t%lld", (long long)columns->size_bytes);
    text_add(text, "\t%lld", (long long)columns->max_timestamp);
}

static void add_reach(struct node_op *op, const struct text_stat_response_partition_answer *answer)
{
    if (answer == NULL || answer->unsettled)
        text_add(&op->text, "\t-\t-\n");
    else
        text_add(&op->text, "\t%lld\t%lld\n", (long long)answer->log_start_offset,
                 (long long)tree_end_offset(op->op.tree, answer->high_watermark,
                                            answer->last_stable_offset));
}

/* Whether a mirror still feeds the topic. */
static bool is_mirrored(const struct node_op *op, const struct catalog_topic *topic,
                        struct mirrored_topic *ret_note)
{
    return mirrored_topic_find(op->op.tree->broker->catalog, &topic->id, ret_note) &&
           !ret_note->is_switched;
}

static void add_partition(struct node_op *op, const struct catalog_topic *topic,
                          const struct client_stat *stat)
{
    struct catalog_partition partition;
    struct info_columns columns;
    struct mirrored_topic note;
    struct text *text = &op->text;
    if (!catalog_partition_find(op->op.tree->broker->catalog, topic, stat->index, &partition))
        return;
    text_add(text, "%d\t%d\t", stat->index, partition.leader);
    add_nodes(text, partition.replicas, partition.replica_count);
    text_add(text, "\t");
    add_nodes(text, partition.isr, partition.isr_count);
    if (op->op.tree->options.only_looks) {
        add_reach(op, stat->answer);
        return;
    }
    bool known = stat->answer != NULL || columns_here(op, topic, stat->index, &columns);
    if (stat->answer != NULL)
        columns = columns_of(stat->answer);
    if (known)
        add_columns(text, &columns);
    else
        text_add(text, "\t-\t-\t-\t-\t-\t-");
    add_lags(text, &partition, stat->answer);
    if (tier_keys_enabled(topic->config) && known && columns.local_start >= 0)
        text_add(text, "\t%lld", (long long)columns.local_start);
    else if (tier_keys_enabled(topic->config))
        text_add(text, "\t-");
    if (is_mirrored(op, topic, &note))
        text_add(text, "\t%s", note.mirror);
    text_add(text, "\n");
}

static void info_render_run(struct node_op *op)
{
    struct mirrored_topic note;
    struct tree *tree = op->op.tree;
    int64_t wait_ms = broker_controller_id(tree->broker) < 0 ? CUT_OFF_WAIT_MS : LEADERS_WAIT_MS;
    const struct catalog_topic *topic = inode_topic(tree, op->op.inode);
    if (topic != NULL) {
        if (leader_stats_of_topic(op, topic) == NULL)
            return;
        leader_stats_of(op)->with_replicas = true;
        if (!leader_stats_await(op, tree_answer_wait_ms(tree, wait_ms)))
            return;
        topic = inode_topic(tree, op->op.inode);
    }
    if (topic == NULL) {
        node_op_done(op, ERROR_STALE);
        return;
    }
    if (op->op.tree->options.only_looks)
        text_add(&op->text, "partition\tleader\treplicas\tisr\tstart\tend\n");
    else
        text_add(&op->text,
                 "partition\tleader\treplicas\tisr\tstart\thwm\tlso\tend\tsize\tts-last\tlag%s%s\n",
                 tier_keys_enabled(topic->config) ? "\tlocal-start" : "",
                 is_mirrored(op, topic, &note) ? "\tmirror" : "");
    for (uint32_t i = 0; i < leader_stats_of(op)->count; i++)
        add_partition(op, topic, &leader_stats_of(op)->each[i]);
    node_op_done(op, ERROR_NONE);
}

const struct inode_class topic_info_class = {
    .name = "info",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render_waits = true,
    .render = info_render_run,
};
