/* SPDX-License-Identifier: Apache-2.0 */
/* An offset file and the directories of its group have the time of their last commit. Only stat(2)
 * asks the coordinator for it, so neither a listing nor the look-up of a path costs more. */
#include "fs/kinds/groups/group_files.h"

struct group_time {
    int64_t committed_ms; /* From the coordinator's last answer. 0: it has told none. */
    int64_t seen_ms;      /* When the mount first showed the group. */
};

/* Without a commit, or with a coordinator that tells no times, the group must not look older than
 * it is. The present time would do that too, but tar would take it for a change. */
static int64_t seen_ms_of(struct tree *tree, const struct inode *inode)
{
    while (inode->class != &group_class)
        inode = inode->parent;
    struct group_time *time = inode->state;
    if (time->seen_ms == 0)
        time->seen_ms = executor_wall_clock_ms(tree_executor(tree));
    return time->seen_ms;
}

static void time_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    const struct group_time *time = inode->state;
    stat_set_time(stat, time->committed_ms > 0 ? time->committed_ms : seen_ms_of(tree, inode));
}

void group_time_take(struct node_op *op, const group_offsets *fetched)
{
    struct inode *inode = op->op.inode;
    const struct inode *directory = S_ISDIR(inode->class->mode) ? inode : inode->parent;
    struct group_time *time = inode->state;
    time->committed_ms = 0;
    for (uint32_t i = 0; i < fetched->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &fetched->topics[i];
        if (directory->class != &group_class && !slice_equals(topic->name, inode_name(directory)))
            continue;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].commit_timestamp > time->committed_ms)
                time->committed_ms = topic->partitions[k].commit_timestamp;
        }
    }
    time_stat(op->op.tree, inode, &op->found_stat);
}

/* The text of an offset file brings its time along. */
const struct inode_ops group_offset_attributes = {
    .state_size = sizeof(struct group_time),
    .stat = time_stat,
};

/* ---- directories ---- */

/* Over a slow link `ls -l` would pay more round trips for each group, and Apache Kafka tells no
 * times. */
static bool directory_must_wait(struct tree *tree, struct inode *inode)
{
    (void)inode;
    return tree_can(tree)->has_fast_link;
}

static void directory_getattr_run(struct node_op *op)
{
    const group_offsets *fetched = group_fetch_await(op, SLICE_NULL, -1);
    if (fetched == NULL)
        return;
    group_time_take(op, fetched);
    node_op_done(op, ERROR_NONE);
}

static void directory_getattr(struct node_op *op)
{
    guard_stat(op->op.tree, op->op.caller, op->op.inode, &op->found_stat);
    if (directory_must_wait(op->op.tree, op->op.inode))
        node_op_spawn(op, directory_getattr_run);
    else
        node_op_done(op, ERROR_NONE);
}

static void directory_describe(const struct inode *inode, struct inode_entry *entry)
{
    (void)inode;
    entry->stat_seconds = 0;
}

const struct inode_ops group_directory_attributes = {
    .state_size = sizeof(struct group_time),
    .stat = time_stat,
    .must_wait = directory_must_wait,
    .getattr = directory_getattr,
    .describe = directory_describe,
};
