/* SPDX-License-Identifier: Apache-2.0 */
/* The locks of flock(2) and fcntl(2). */
#include "fs/kernel/ops.h"

#include "fs/kernel/receivers.h"
#include "fs/tree/flock.h"

static struct node_op *lock_op_new(fuse_req_t request, fuse_ino_t number,
                                   const struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct node_op *op = node_op_new(tree, request, inode_of(tree, number), NULL, op_reply_status);
    op->op.caller = NULL; /* Having the file open is enough. */
    op->file = file_of(tree, info);
    return op;
}

static void ops_flock(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info,
                      int operation)
{
    struct node_op *op = lock_op_new(request, number, info);
    op->flags = operation;
    node_op_run(op, NEED_SEE, flock_start);
}

/* Also waits for the releases before this request: close(2) does not, and they may end locks. */
static struct range_lock range_take(struct tree *tree, const struct fuse_file_info *info,
                                    const struct flock *lock)
{
    if (tree->range_lock_count > 0 && lock->l_type != F_UNLCK)
        receivers_await_releases(tree->receivers);
    int64_t last = lock->l_len == 0 ? INT64_MAX : lock->l_start + (lock->l_len - 1);
    return (struct range_lock){info->lock_owner, lock->l_start, last, lock->l_type, lock->l_pid};
}

static void ops_getlk(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info,
                      struct flock *lock)
{
    (void)number;
    struct tree *tree = tree_of(request);
    const struct range_lock wanted = range_take(tree, info, lock);
    struct flock answer = {.l_type = F_UNLCK};
    monitor_enter(tree->monitor);
    const struct range_lock *other = range_lock_against(tree, file_of(tree, info), &wanted);
    if (other != NULL) {
        answer.l_type = (short)other->type;
        answer.l_start = other->first;
        answer.l_len = other->last == INT64_MAX ? 0 : other->last - other->first + 1;
        answer.l_pid = other->process;
    }
    monitor_leave(tree->monitor);
    (void)fuse_reply_lock(request, &answer);
}

static void ops_setlk(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info,
                      struct flock *lock, int waits)
{
    struct node_op *op = lock_op_new(request, number, info);
    op->range = range_take(op->op.tree, info, lock);
    range_lock_run(op, waits != 0);
}

void ops_fill_locks(struct fuse_lowlevel_ops *ops)
{
    ops->flock = ops_flock;
    ops->getlk = ops_getlk;
    ops->setlk = ops_setlk;
}
