/* SPDX-License-Identifier: Apache-2.0 */
/* A lock is a field of its open file. A waiter is a parked op that a release signals. */
#include "fs/tree/flock.h"

#include "fs/tree/kept.h"
#include "fs/tree/tree.h"

#include <sys/file.h>

/* close(2) returns before the node hears of it, so even LOCK_NB waits a moment for a release. */
enum { RELEASE_WAIT_MS = 50 };

bool lock_is_same_file(const struct open_file *one, const struct open_file *other)
{
    return one->inode->identity == other->inode->identity;
}

static bool is_refused(const struct tree *tree, const struct open_file *file, int mode)
{
    list_each(const struct open_file, other, &tree->open_files, link)
        if (other != file && other->lock != 0 && lock_is_same_file(file, other) &&
            (mode == LOCK_EX || other->lock == LOCK_EX))
            return true;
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

/* True: the op has the lock, and is complete. */
static bool lock_try(struct node_op *op)
{
    int mode = op->flags & ~LOCK_NB;
    if (is_refused(op->op.tree, op->file, mode))
        return false;
    op->op.is_interruptible = false;
    lock_set(op->op.tree, op->file, mode);
    node_op_done(op, ERROR_NONE);
    return true;
}

void lock_await(struct node_op *op, bool (*attempt)(struct node_op *op))
{
    bool waits = !(op->flags & LOCK_NB);
    op->op.is_interruptible = waits;
    while (!op->op.complete && !attempt(op)) {
        int64_t waited_ns = executor_monotonic_ns(op->procedure.executor) - op->op.started_ns;
        int64_t left_ms = waits ? PROCEDURE_FOREVER : RELEASE_WAIT_MS - waited_ns / 1000000;
        if (left_ms > 0)
            (void)signal_await(&op->procedure, left_ms);
        else
            node_op_done(op, ERROR_PENDING);
    }
}

static void lock_wait_run(struct node_op *op)
{
    lock_await(op, lock_try);
}

void lock_waiters_wake(struct tree *tree, const struct open_file *file)
{
    list_each(struct op, op, &tree->parked, link)
        if (op->waits_for_lock && lock_is_same_file(file, node_op_of(op)->file))
            procedure_signal(&node_op_of(op)->procedure);
}

void flock_release(struct tree *tree, struct open_file *file)
{
    if (file->lock == 0)
        return;
    lock_set(tree, file, 0);
    lock_waiters_wake(tree, file);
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
    else if (!lock_try(op))
        node_op_spawn(op, lock_wait_run);
}

void flock_resume(struct tree *tree, struct open_file *file)
{
    struct slice left = kept_left(tree->kept, KEPT_LOCK, file->kernel_number);
    if (left.size > 0)
        lock_set(tree, file, left.data[0]);
}
