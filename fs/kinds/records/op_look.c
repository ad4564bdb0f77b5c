/* SPDX-License-Identifier: Apache-2.0 */
/* What an op waits for before it can tell a file's attributes, or open it:
 *
 *   the log here is open --> its committed records are known --> the places of a view --> looked
 *                                  '-- no replica here: the leader is asked --------------^
 *
 * Only other nodes are given a time. The disk is waited for, as by a call on a local file. */
#include "fs/tree/op.h"

#include "fs/kinds/records/partition_file.h"
#include "fs/tree/tree.h"

enum { SETTLING_RETRY_MS = 2 };

static void disk_answered(struct log_lookup *lookup)
{
    struct node_op *op = container_of(lookup, struct node_op, lookup);
    op->again(op);
}

static bool waits_for_disk(struct node_op *op, void (*again)(struct node_op *op))
{
    op->again = again;
    return log_lookup_wait(&op->lookup, tree_executor(op->op.tree), disk_answered);
}

static void look_end(struct node_op *op, enum error error)
{
    log_lookup_end(&op->lookup);
    op->look.error = error;
    op->looked(op);
}

static enum error logs_await(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inode *inode = op->settling;
    if (inode->class == &topic_class)
        (void)topic_logs_await(tree, inode_topic(tree, inode), &op->lookup);
    struct partition *replica = inode->class->is_partition ? inode_replica(tree, inode) : NULL;
    if (replica == NULL)
        return ERROR_NONE;
    return op->makes_log ? partition_await(replica, &op->lookup)
                         : partition_await_stored(replica, &op->lookup);
}

static void log_attempt(struct node_op *op)
{
    enum error error = logs_await(op);
    if (!waits_for_disk(op, log_attempt))
        look_end(op, error == ERROR_NONE ? op->look.error : error);
}

/* A replica may have come meanwhile. */
static void leader_answered(struct remote_look *look)
{
    log_attempt(container_of(look, struct node_op, look));
}

static void look_attempt(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inode *inode = op->settling;
    enum error error = logs_await(op);
    if (waits_for_disk(op, look_attempt))
        return;
    if (error != ERROR_NONE || !inode->class->is_partition) {
        look_end(op, error);
    } else if (!partition_file_is_settled(tree, inode)) {
        if (executor_monotonic_ms(tree_executor(tree)) < op->retry_until_ms)
            node_op_again(op, SETTLING_RETRY_MS, look_attempt);
        else
            look_end(op, ERROR_REQUEST_TIMED_OUT);
    } else if (inode_replica(tree, inode) != NULL) {
        error = view_places_find(tree, inode, &op->look, &op->lookup);
        if (!waits_for_disk(op, look_attempt))
            look_end(op, error);
    } else if (!inode->class->is_selection &&
               remote_is_fresh(tree, &inode->topic_id, inode->index, op->look_age_ms)) {
        look_end(op, ERROR_NONE);
    } else {
        remote_look_start(tree, &op->look);
    }
}

void node_op_look(struct node_op *op, struct inode *inode, int64_t age_ms, int64_t timeout_ms,
                  void (*looked)(struct node_op *op))
{
    op->looked = looked;
    op->settling = inode;
    op->look_age_ms = age_ms;
    op->look = (struct remote_look){.topic_id = inode->topic_id,
                                    .index = inode->index,
                                    .timeout_ms = timeout_ms,
                                    .done = leader_answered};
    if (inode->class->is_partition) {
        op->retry_until_ms = executor_monotonic_ms(tree_executor(op->op.tree)) + timeout_ms;
        if (inode->class->is_selection)
            view_places(op->op.tree, inode, &op->look);
    }
    look_attempt(op);
}

void node_op_await_log(struct node_op *op, struct inode *inode, void (*looked)(struct node_op *op))
{
    op->looked = looked;
    op->settling = inode;
    op->look.error = ERROR_NONE;
    log_attempt(op);
}
