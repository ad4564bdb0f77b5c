/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the last few threads whose unlink(2) was refused. The mark is the thread's and not the
 * group's, because a group looks empty once the same tool has moved its topics to the trash. */
#include "fs/kinds/groups/tidying.h"

#include "fs/kinds/records/kinds_state.h"

#include <stdio.h>

/* All callers outside the node's pid namespace have the thread -1, so their mark ends sooner. */
enum { MARK_MS = 60000, UNSEEN_MARK_MS = 2000 };

static int64_t now_ms(const struct node_op *op)
{
    return executor_monotonic_ms(tree_executor(op->op.tree));
}

static struct remover *remover_find(const struct node_op *op)
{
    struct remover *removers = op->op.tree->kinds->removers;
    for (int i = 0; i < REMOVERS_MAX; i++)
        if (removers[i].thread == op->thread && removers[i].until_ms > now_ms(op))
            return &removers[i];
    return NULL;
}

static struct remover *remover_add(const struct node_op *op)
{
    struct remover *removers = op->op.tree->kinds->removers, *oldest = removers;
    for (int i = 1; i < REMOVERS_MAX; i++)
        if (removers[i].until_ms < oldest->until_ms)
            oldest = &removers[i];
    *oldest = (struct remover){.thread = op->thread};
    return oldest;
}

void tidying_note_refusal(const struct node_op *op)
{
    if (op->thread == 0) /* The door's callers have no thread. */
        return;
    struct remover *remover = remover_find(op);
    if (remover == NULL)
        remover = remover_add(op);
    remover->until_ms = now_ms(op) + (op->thread > 0 ? MARK_MS : UNSEEN_MARK_MS);
    remover->parent = op->op.inode->parent->identity;
    (void)snprintf(remover->directory, sizeof remover->directory, "%s", op->op.inode->file_name);
}

bool tidying_note_rmdir(const struct node_op *op)
{
    struct remover *remover = remover_find(op);
    if (remover == NULL)
        return false;
    remover->is_tidying |=
        remover->parent == op->op.inode->identity && strcmp(remover->directory, op->name) == 0;
    return remover->is_tidying;
}

bool tidying_is_refused(struct node_op *op)
{
    if (!tidying_note_rmdir(op))
        return false;
    node_op_fail(op, ERROR_NOT_EMPTY,
                 "this program removes a whole tree, as find -delete and rsync --delete do, and "
                 "groups keep their offsets then: rmdir by itself deletes a group");
    return true;
}
