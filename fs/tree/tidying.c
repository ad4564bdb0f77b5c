/* SPDX-License-Identifier: Apache-2.0 */
/* Most tools try to remove a directory in which they could not remove a name. The mark for that is
 * the thread's and not the directory's, because a group without offsets lists nothing. Tools that
 * begin with rmdir(2) give no such sign, and are known by their process. */
#include "fs/tree/tidying.h"

#include "fs/process/writer.h"
#include "fs/tree/op.h"
#include "fs/tree/tree.h"

#include <stdio.h>

/* All callers outside the node's pid namespace have the thread -1, so their mark ends sooner. */
enum { MARK_MS = 60000, UNSEEN_MARK_MS = 2000 };

static int64_t now_ms(const struct node_op *op)
{
    return executor_monotonic_ms(tree_executor(op->op.tree));
}

static struct remover *remover_find(const struct node_op *op)
{
    struct remover *removers = op->op.tree->removers;
    for (int i = 0; i < REMOVERS_MAX; i++)
        if (removers[i].thread == op->thread && removers[i].until_ms > now_ms(op))
            return &removers[i];
    return NULL;
}

static struct remover *remover_add(const struct node_op *op)
{
    struct remover *removers = op->op.tree->removers, *oldest = removers;
    for (int i = 1; i < REMOVERS_MAX; i++)
        if (removers[i].until_ms < oldest->until_ms)
            oldest = &removers[i];
    *oldest = (struct remover){.thread = op->thread};
    return oldest;
}

void tidying_note_refusal(const struct node_op *op)
{
    if (op->op.inode->parent == NULL) /* The root is never removed. */
        return;
    struct remover *remover = remover_find(op);
    if (remover == NULL)
        remover = remover_add(op);
    remover->until_ms = now_ms(op) + (op->thread > 0 ? MARK_MS : UNSEEN_MARK_MS);
    remover->parent = op->op.inode->parent->identity;
    (void)snprintf(remover->directory, sizeof remover->directory, "%s", op->op.inode->file_name);
    remover->was_number = op->name[strspn(op->name, "0123456789")] == '\0';
}

static bool was_refused_in(const struct remover *remover, const struct inode *parent,
                           const char *directory)
{
    return remover->parent == parent->identity && strcmp(remover->directory, directory) == 0;
}

bool tidying_empties_directory(const struct node_op *op)
{
    const struct inode *directory = op->op.inode;
    struct remover *remover = remover_find(op);
    if (op->thread > 0 && writer_removes_trees(op->thread))
        return true;
    if (remover == NULL)
        return false;
    if (!remover->was_number && was_refused_in(remover, directory->parent, directory->file_name))
        remover->is_tidying = true;
    return remover->is_tidying;
}

static void tool_refuse(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_EMPTY,
                 "this program removes a whole tree or may do so, as find -delete, rsync --delete "
                 "and programs in Go or Node.js do, so the directory stays: run the command rmdir "
                 "to delete it");
}

static void rmdir_start(struct node_op *op)
{
    struct remover *remover = remover_find(op);
    if (remover != NULL && was_refused_in(remover, op->op.inode, op->name))
        remover->is_tidying = true;
    if (remover != NULL && remover->is_tidying)
        tool_refuse(op);
    else
        op->op.inode->class->remove_directory(op);
}

void tidying_rmdir_run(struct node_op *op)
{
    if (op->op.inode->class->remove_directory == NULL)
        node_op_run(op, NEED_CHANGE, NULL);
    else if (op->thread > 0 && writer_removes_trees(op->thread))
        node_op_run(op, NEED_CHANGE, tool_refuse);
    else
        node_op_run(op, NEED_CHANGE, rmdir_start);
}
