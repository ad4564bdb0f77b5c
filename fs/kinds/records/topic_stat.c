/* SPDX-License-Identifier: Apache-2.0 */
/* A topic's time is that of its newest record, which the leaders of its partitions know. */
#include "fs/kinds/records/topic_stat.h"

#include "base/memory.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/records/op_look.h"
#include "fs/kinds/records/partition_file.h"
#include "handle/broker.h"
#include "wire/api_text_stat.h"

enum { TOPIC_STAT_WAIT_MS = 500 };

/* Without a replica, the leader's last answer counts. */
static int64_t topic_modified_ms(struct tree *tree, const struct catalog_topic *topic)
{
    int64_t newest_ms = topic->created_ms;
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
        struct source source;
        source_glance(&source, tree, &topic->id, i);
        int64_t written_ms = source_figure(&source, FIGURE_NEWEST_TIME);
        if (written_ms > newest_ms)
            newest_ms = written_ms;
    }
    return newest_ms;
}

static uint32_t topic_partitions_to_ask(struct tree *tree, const struct catalog_topic *topic)
{
    uint32_t count = 0;
    for (int32_t i = 0; topic != NULL && i < (int32_t)topic->partition_count; i++)
        count += tree_can(tree)->asks_for_time(tree->broker, &topic->id, i);
    return count;
}

static void topic_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (topic != NULL)
        stat_set_time(stat,
                      topic->deleted_ms != 0 ? topic->deleted_ms : topic_modified_ms(tree, topic));
}

static bool topic_must_wait(struct tree *tree, struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic_partitions_to_ask(tree, topic) > 0 || !topic_logs_wait(tree, topic, NULL);
}

static void topic_looked(struct node_op *op)
{
    struct stat *stat = &op->found_stat;
    guard_stat(op->op.tree, op->op.caller, op->op.inode, stat);
    for (uint32_t i = 0; i < leader_stats_of(op)->count; i++) {
        const struct text_stat_response_partition_answer *answer =
            leader_stats_of(op)->each[i].answer;
        int64_t newest_ms = answer == NULL ? -1 : answer->max_timestamp;
        if (newest_ms > stat->st_mtim.tv_sec * 1000 + stat->st_mtim.tv_nsec / 1000000)
            stat_set_time(stat, newest_ms);
    }
    node_op_done(op, ERROR_NONE);
}

static void topic_heard(struct node_op *op)
{
    node_op_look(op, op->op.inode, 0, 0, topic_looked);
}

/* A leader that does not answer is not waited for long: an old time is better than a listing that
 * hangs. */
static void topic_getattr(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    const struct catalog_topic *topic = inode_topic(tree, op->op.inode);
    uint32_t count = 0;
    uint32_t wanted = topic_partitions_to_ask(tree, topic);
    if (!leader_stats_make(op, wanted))
        return;
    for (int32_t i = 0; count < wanted; i++) {
        if (!tree_can(tree)->asks_for_time(tree->broker, &topic->id, i))
            continue;
        leader_stats_of(op)->each[count].topic_id = topic->id;
        leader_stats_of(op)->each[count++].index = i;
    }
    leader_stats_gather(op, TOPIC_STAT_WAIT_MS, topic_heard);
}

static void found_looked(struct node_op *op)
{
    guard_stat(op->op.tree, op->op.caller, op->found, &op->found_stat);
    node_op_found_end(op);
}

static void topic_found(struct node_op *op)
{
    if (topic_logs_wait(op->op.tree, inode_topic(op->op.tree, op->found), NULL))
        found_looked(op);
    else
        node_op_await_log(op, op->found, found_looked);
}

/* A look-up does not ask other leaders for the time. */
static void topic_describe(const struct inode *inode, struct inode_entry *entry)
{
    (void)inode;
    entry->stat_seconds = 0;
}

/* When it is moved back the kernel has to look the topic up. */
static void deleted_topic_describe(const struct inode *inode, struct inode_entry *entry)
{
    (void)inode;
    entry->name_seconds = 0;
}

const struct inode_ops topic_attributes = {
    .state_size = sizeof(struct topic_state),
    .stat = topic_stat,
    .must_wait = topic_must_wait,
    .getattr = topic_getattr,
    .found = topic_found,
    .describe = topic_describe,
    .xattrs = records_xattrs,
};

const struct inode_ops deleted_topic_attributes = {
    .state_size = sizeof(struct topic_state),
    .stat = topic_stat,
    .describe = deleted_topic_describe,
};
