/* SPDX-License-Identifier: Apache-2.0 */
/* Fails the ops of a node that is locked out of its cluster. */
#include "fs/tree/lockout.h"

#include "fs/tree/tree.h"
#include "handle/broker.h"

bool path_tells_of_node(const char *path)
{
    static const char *const names[] = {".access", ".brokers", ".cluster", ".config",
                                        ".errors", ".health",  ".help",    ".metrics"};
    struct slice first = slice_from(path, strcspn(path, "/"));
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (slice_equals_text(first, names[i]))
            return true;
    }
    return false;
}

static bool is_about_node(const struct node_op *op)
{
    const struct inode *inode = op->op.inode;
    if (inode->parent == NULL)
        return op->op.name != NULL ? path_tells_of_node(op->op.name) : op->need != NEED_LIST;
    while (inode->parent->parent != NULL)
        inode = inode->parent;
    return path_tells_of_node(inode->name);
}

bool lockout_refuses(struct node_op *op)
{
    char cause[CLUSTER_CAUSE_BYTES];
    const struct tree *tree = op->op.tree;
    /* The door has its own check, which a caller can waive. */
    if (tree->guard.visitors != NULL || !cluster_cause_locked_out(tree->broker, cause) ||
        is_about_node(op))
        return false;
    if (op->op.verb == NULL)
        op->op.verb = "lookup"; /* So that .errors has the cause. */
    node_op_fail(op, ERROR_STORAGE, "%s", cause);
    return true;
}
