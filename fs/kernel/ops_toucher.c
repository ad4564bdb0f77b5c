/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of the process that causes inotify events. The kernel may cache none of the answers,
 * because no other caller may be given them. */
#include "fs/kernel/ops.h"

#include "fs/kernel/splice.h"
#include "fs/kinds/kinds.h"

#include <errno.h>

/* After any other error the kernel drops the name, and /proc calls its open files deleted. */
enum { ERRNO_KEEPS_NAME = ENOMEM };

bool ops_is_by_toucher(fuse_req_t request)
{
    return notifier_is_toucher(tree_of(request), fuse_req_ctx(request)->pid);
}

static struct stat stat_of(const struct touched *touched)
{
    struct stat stat = touched->stat;
    if (touched->inode != NULL && inode_is_stream(touched->inode))
        stat.st_size = (off_t)STREAM_SIZE;
    return stat;
}

/* Inside the monitor. */
static void look_up_count(enum error error, const struct touched *touched)
{
    if (error == ERROR_NONE && touched->inode != NULL)
        atomic_fetch_add(&inode_ref(touched->inode)->look_ups, 1);
}

/* The kernel refuses the answer only when the mount has gone. */
static void reply_touched(fuse_req_t request, enum error error, const struct touched *touched)
{
    const struct fuse_entry_param entry = {
        .ino = touched->number, .generation = touched->generation, .attr = stat_of(touched)};
    if (error == ERROR_NONE)
        (void)fuse_reply_entry(request, &entry);
    else
        (void)fuse_reply_err(request, error == ERROR_NOT_FOUND ? ENOENT : ERRNO_KEEPS_NAME);
}

static bool reply_adopted(struct op *op)
{
    struct touched touched = {0};
    struct inode *found = node_op_of(op)->found;
    node_op_of(op)->found = NULL;
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    enum error error =
        op->error == ERROR_NONE ? notifier_adopt(op->tree, found, &touched) : ERROR_PENDING;
    look_up_count(error, &touched);
    inode_unref(&op->tree->inodes, found, 1);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
    reply_touched(op->fuse, error, &touched);
    return true;
}

void ops_toucher_lookup(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    struct touched touched = {0};
    struct tree *tree = tree_of(request);
    struct inode *directory = inode_of(tree, parent);
    monitor_enter(tree->monitor);
    enum error error = notifier_look_up(tree, directory, name, &touched);
    look_up_count(error, &touched);
    monitor_leave(tree->monitor);
    if (error != ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        reply_touched(request, error, &touched);
        return;
    }
    struct node_op *op = call_on_name(tree, request, directory, name, NULL, reply_adopted);
    if (op == NULL)
        return;
    op->finds = &op->found; /* No log is opened, and no leader is asked. */
    op->op.caller = NULL;
    node_op_run(op, NEED_SEE, directory->class->lookup);
}

void ops_toucher_setattr(fuse_req_t request, fuse_ino_t number)
{
    struct touched touched = {0};
    struct tree *tree = tree_of(request);
    monitor_enter(tree->monitor);
    enum error error = notifier_touch(tree, number, &touched);
    struct stat stat = stat_of(&touched);
    monitor_leave(tree->monitor);
    if (error == ERROR_NONE)
        (void)fuse_reply_attr(request, &stat, 0);
    else
        (void)fuse_reply_err(request, EAGAIN);
}
