/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the thread that made a topic or a group, and the name that it is making there. */
#include "fs/tree/restore.h"

#include "fs/tree/tree.h"

#include <fcntl.h>

enum { SIGN_FILE = 1, SIGN_DIRECTORY = 2, SIGN_OVER = 4 };

/* The topic or group that is or holds it. */
static struct inode *made_around(const struct inode *inode)
{
    const struct inode *topic = topic_around(inode);
    while (topic == NULL && inode != NULL && inode->class->scope != SCOPE_GROUP)
        inode = inode->parent;
    return (struct inode *)(topic != NULL ? topic : inode);
}

enum creation restore_creation(const struct inode *directory, pid_t thread)
{
    const struct inode *made = made_around(directory);
    if (made == NULL || atomic_load(&made->maker) != (thread != 0 ? thread : MAKER_UNSEEN))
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

void restore_note_found(struct node_op *op, const struct inode *found)
{
    char path[1024];
    struct inode *made = made_around(op->op.inode);
    int sign = S_ISDIR(found->class->mode) ? SIGN_DIRECTORY : SIGN_FILE;
    /* Any path to a setting passes a directory and a file, so only the topic's own entries count.
     */
    if (made != op->op.inode ||
        (atomic_fetch_or(&made->restore_signs, sign) | sign) != (SIGN_FILE | SIGN_DIRECTORY))
        return;
    atomic_fetch_or(&made->restore_signs, SIGN_OVER);
    guard_note(op->op.tree, op->op.caller, "create", inode_path(made, path, sizeof path),
               ERROR_EXISTS,
               "if cp -r or tar x says File exists: they cannot restore a topic here, because the "
               "node cannot read their /proc; rmdir the topic and use: mkdir TOPIC; cp -r "
               "SAVED/.config TOPIC/; cp SAVED/* TOPIC/");
}

void restore_note_open(const struct inode *inode)
{
    struct inode *made = made_around(inode);
    if (made != NULL && !(atomic_load(&made->restore_signs) & SIGN_OVER))
        atomic_fetch_or(&made->restore_signs, SIGN_OVER);
}
