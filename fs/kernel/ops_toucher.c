/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of the process that causes inotify events. The kernel may cache none of the answers,
 * because no other caller may be given them. */
#include "fs/kernel/ops.h"

#include "fs/kernel/gate.h"
#include "fs/kernel/splice.h"
#include "fs/kinds/kinds.h"

#include <errno.h>
#include <unistd.h>

/* After any other error the kernel drops the name, and /proc calls its open files deleted. */
enum { ERRNO_KEEPS_NAME = ENOMEM };

bool ops_is_by_toucher(fuse_req_t request)
{
    return notifier_is_toucher(tree_of(request), fuse_req_ctx(request)->pid);
}

static struct stat stat_of(const struct tree *tree, const struct touched *touched)
{
    struct stat stat = touched->stat;
    if (touched->inode != NULL && inode_is_stream(touched->inode))
        stat.st_size = (off_t)STREAM_SIZE;
    gate_show_owners(tree, &stat);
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
    const struct fuse_entry_param entry = {.ino = touched->number,
                                           .generation = touched->generation,
                                           .attr = stat_of(tree_of(request), touched)};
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
    op->op.rehearsed = NULL;
    node_op_run(op, NEED_SEE, directory->class->lookup);
}

void ops_toucher_setattr(fuse_req_t request, fuse_ino_t number)
{
    struct touched touched = {0};
    struct tree *tree = tree_of(request);
    monitor_enter(tree->monitor);
    enum error error = notifier_touch(tree, number, fuse_req_ctx(request)->pid, &touched);
    struct stat stat = stat_of(tree, &touched);
    monitor_leave(tree->monitor);
    if (error == ERROR_NONE)
        (void)fuse_reply_attr(request, &stat, 0);
    else
        (void)fuse_reply_err(request, EAGAIN);
}

/* ---- the requests of others that may have overlapped a touch ---- */

static void seek_reply(fuse_req_t request, const struct stat *stat)
{
    (void)(stat != NULL ? fuse_reply_attr(request, stat, 0) : fuse_reply_err(request, EIO));
}

bool ops_toucher_holds_seek(fuse_req_t request, const struct inode *inode, const struct stat *stat,
                            bool inside)
{
    static const struct seek_ops ops = {splice_withhold_size, seek_reply};
    struct tree *tree = tree_of(request);
    if (!notifier_guards_size(tree, inode))
        return false;
    if (!inside)
        monitor_enter(tree->monitor);
    bool is_held = notifier_holds_seek(tree, inode, request, stat, &ops);
    if (!inside)
        monitor_leave(tree->monitor);
    return is_held;
}

void ops_toucher_before_open(struct tree *tree, struct inode *inode)
{
    uint64_t size;
    if (!notifier_settle(tree, inode, false, &size))
        return;
    splice_withhold_size(tree, inode);
    if (size > 0)
        tree->kernel->raise_size(tree->session, inode->kernel_number, size);
}

/* The kernel asks again only after a read-ahead, which is how it begins a file. */
bool ops_toucher_refuses_pages(struct tree *tree, const struct open_file *file, size_t bytes)
{
    struct inode *inode = file->inode;
    uint64_t size;
    if (!notifier_settle(tree, inode, true, &size) ||
        (file->was_read && bytes <= (size_t)sysconf(_SC_PAGESIZE)))
        return false;
    splice_withhold_size(tree, inode);
    return true;
}
