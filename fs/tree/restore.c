/* SPDX-License-Identifier: Apache-2.0 */
/* Who made a topic or a group, what it is making in it, and whether a partition ever held a record.
 */
#include "fs/tree/restore.h"

#include "fs/kinds/groups/group_files.h"
#include "fs/tree/tree.h"
#include "wire/api_text_stat.h"

#include <fcntl.h>

/* ---- who, and what it is doing ---- */

/* The topic or group that is or holds it. */
static const struct inode *made_around(const struct inode *inode)
{
    const struct inode *topic = topic_around(inode);
    while (topic == NULL && inode != NULL && inode->class != &group_class)
        inode = inode->parent;
    return topic != NULL ? topic : inode;
}

enum creation restore_creation(const struct inode *directory, pid_t thread)
{
    const struct inode *made = made_around(directory);
    if (made == NULL || thread == 0 || atomic_load(&made->maker) != thread)
        return CREATION_NONE;
    return writer_creation(thread);
}

bool restore_is_by_maker(const struct inode *inode, pid_t thread)
{
    const struct inode *made = made_around(inode);
    pid_t maker = made == NULL ? 0 : atomic_load(&made->maker);
    if (maker == 0 || maker == thread)
        return maker != 0;
    return writer_parent(thread) == maker;
}

/* ---- what was never written ---- */

static void emptiness_known(struct node_op *op)
{
    const struct leader_stat *stat = &op->stats.each[0];
    if (stat->answer == NULL)
        node_op_done(op,
                     stat->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : stat->error);
    else if (stat->answer->log_end_offset == 0 || op->emptiness == EMPTINESS_ASKED) {
        op->emptiness = stat->answer->log_end_offset == 0 ? EMPTINESS_YES : EMPTINESS_NO;
        op->emptied(op);
    } else if (op->flags & O_EXCL)
        node_op_fail(op, ERROR_EXISTS, "the partition has records already");
    else
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "append only: write with >>, not with > (O_TRUNC); records are removed by "
                     "retention or by deleting the topic");
}

void restore_need_empty(struct node_op *op, const struct inode *partition,
                        void (*go_on)(struct node_op *op))
{
    op->emptied = go_on;
    if (!leader_stats_make(op, 1))
        return;
    op->stats.each[0].topic_id = partition->topic_id;
    op->stats.each[0].index = partition->index;
    leader_stats_gather(op, op->op.tree->options.write_timeout_ms, emptiness_known);
}
