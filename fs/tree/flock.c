/* SPDX-License-Identifier: Apache-2.0 */
/* A lock is a field of its open file. A waiter is a parked op whose timer a release fires. */
#include "fs/tree/flock.h"

#include "fs/tree/kept.h"
#include "fs/tree/tree.h"

#include <sys/file.h>

/* close(2) returns before the node hears of it, so even LOCK_NB waits a moment for a release. */
enum { RELEASE_WAIT_MS = 50, WAIT_MS = 3600 * 1000 };

static bool is_same_file(const struct open_file *one, const struct open_file *other)
{
    return one->inode->identity == other->inode->identity;
}

static bool is_refused(const struct tree *tree, const struct open_file *file, int mode)
{
    list_for_each(link, &tree->open_files)
    {
        const struct open_file *other = container_of(link, struct open_file, link);
        if (other != file && other->lock != 0 && is_same_file(file, other) &&
            (mode == LOCK_EX || other->lock == LOCK_EX))
            return true;
    }
    return false;
}

static void lock_set(struct tree *tree, struct open_file *file, int mode)
{
    file->lock = (uint8_t)mode;
    if (mode == 0)
        kept_drop(tree->kept, KEPT_LOCK, file->kernel_number);
    else
        kept_put(tree->kept, KEPT_LOCK, file->kernel_number, &file->lock, sizeof file->lock);
}

static void lock_try(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    int mode = op->flags & ~LOCK_NB;
    bool waits = !(op->flags & LOCK_NB);
    bool is_free = !is_refused(tree, op->file, mode);
    int64_t waited_ms = (executor_monotonic_ns(tree_executor(tree)) - op->op.started_ns) / 1000000;
    op->op.is_interruptible = !is_free && waits;
    if (is_free)
        lock_set(tree, op->file, mode);
    if (is_free || (!waits && waited_ms >= RELEASE_WAIT_MS))
        node_op_done(op, is_free ? ERROR_NONE : ERROR_PENDING);
    else
        node_op_again(op, waits ? WAIT_MS : RELEASE_WAIT_MS - waited_ms, lock_try);
}

void flock_release(struct tree *tree, struct open_file *file)
{
    if (file->lock == 0)
        return;
    lock_set(tree, file, 0);
    list_for_each(link, &tree->parked)
    {
        struct op *op = container_of(link, struct op, link);
        if (op->waits_for_lock && is_same_file(file, node_op_of(op)->file))
            node_op_again(node_op_of(op), 0, lock_try);
    }
}

/* As on a local file, a lock that changes its mode is given up first. */
void flock_start(struct node_op *op)
{
    int mode = op->flags & ~LOCK_NB;
    if (mode != op->file->lock)
        flock_release(op->op.tree, op->file);
    op->op.waits_for_lock = mode != LOCK_UN;
    if (mode == LOCK_UN)
        node_op_done(op, ERROR_NONE);
    else
        lock_try(op);
}

void flock_resume(struct tree *tree, struct open_file *file)
{
    struct slice left = kept_left(tree->kept, KEPT_LOCK, file->kernel_number);
    if (left.size > 0)
        lock_set(tree, file, left.data[0]);
}
