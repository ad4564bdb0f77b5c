/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the thread that made a topic or a group, and the name that it is making there. */
#include "fs/tree/restore.h"

#include "fs/tree/tree.h"

#include <fcntl.h>

/* The topic or group that is or holds it. */
static const struct inode *made_around(const struct inode *inode)
{
    const struct inode *topic = topic_around(inode);
    while (topic == NULL && inode != NULL && inode->class->scope != SCOPE_GROUP)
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
