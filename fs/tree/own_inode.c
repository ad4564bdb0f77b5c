/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses between the inode of a name and a new one. */
#include "fs/tree/own_inode.h"

#include "fs/tree/sent_back.h"
#include "fs/tree/tree.h"

/* The time from a look-up to its open(2) on a busy machine. */
enum { RESERVED_MS = 250 };

static bool has_own_inodes(const struct inode *inode)
{
    const struct inode_class *class = inode->class;
    return class->render != NULL ||
           (class->file != NULL && class->file->has_own_inodes && (class->mode & S_IWUSR) != 0);
}

bool own_inode_has_writer(const struct inode *inode)
{
    return inode->writers > 0 && has_own_inodes(inode);
}

bool own_inode_is_taken(const struct inode *inode)
{
    return inode->class->render != NULL ? inode->open_files > 0 : own_inode_has_writer(inode);
}

struct inode *own_inode_choose(struct tree *tree, struct inode *inode, pid_t thread)
{
    if (!has_own_inodes(inode))
        return sent_back_choose(tree, inode, thread);
    int64_t now_ms = executor_monotonic_ms(tree_executor(tree));
    bool is_reserved =
        now_ms < inode->reserved_until_ms && (thread == 0 || thread != inode->reserved_by);
    if (!is_reserved && !own_inode_is_taken(inode)) {
        inode->reserved_by = thread;
        inode->reserved_until_ms = now_ms + RESERVED_MS;
        return inode;
    }
    struct inode *own = inode_renew(&tree->inodes, inode);
    if (own == NULL)
        return inode; /* Without memory the writers share one inode and take turns. */
    own->replaced = true;
    inode->replaced = false; /* The name returns to it when it is free. */
    inode_unref(&tree->inodes, inode, 1);
    return own;
}
