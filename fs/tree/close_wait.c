/* SPDX-License-Identifier: Apache-2.0 */
/* An op looks at the closer's children again and again, and then gives its request to a new flush.
 */
#include "fs/tree/close_wait.h"

#include "base/backoff.h"

enum { START_WAIT_MS = 2000 /* From fork(2) to the child's close, on a busy machine. */ };
enum { PAUSE_MS_MAX = 50 };

/* The kind that the flush on this thread gets. NULL: it has not waited. */
static _Thread_local const enum close_kind *found_kind;

struct look {
    struct node_op *op;
    struct open_file *file;
    pid_t closer, last_child;
    bool is_final, has_flushed;
};

/* NULL: the op was cancelled, or the worker that began it still uses the request. Until the count
 * of deferred replies falls again, a mount that closes keeps its session. */
static struct fuse_req *request_take(struct op *op)
{
    struct fuse_req *request = NULL;
    monitor_enter(op->tree->monitor);
    if (!op->complete && atomic_load(&op->state) != 0) {
        request = op->fuse;
        op->fuse = NULL;
        executor_timer_stop(tree_executor(op->tree), &op->interrupt);
        atomic_fetch_add(&op->tree->replies_deferred, 1);
    }
    monitor_leave(op->tree->monitor);
    return request;
}

static void look_run(void *context)
{
    struct look *look = context;
    struct op *op = &look->op->op;
    struct tree *tree = op->tree;
    enum close_kind kind = open_file_close_kind(tree, look->file, look->closer, look->last_child);
    if (kind == CLOSE_BEFORE_EXEC && !look->is_final)
        return;
    struct fuse_req *request = request_take(op);
    if (request == NULL)
        return;
    if (kind == CLOSE_BEFORE_EXEC) /* The child keeps a copy that it may never use. */
        kind = CLOSE_UNKNOWN;
    found_kind = &kind;
    op_ask(op->request, op->is_again);
    look->file->ops->flush(tree, request, look->file);
    op_ask(0, false);
    found_kind = NULL;
    look->has_flushed = true;
    monitor_enter(tree->monitor);
    if (tree->closing) /* The flush may have begun its op after all others were cancelled. */
        op_cancel_all(tree);
    monitor_leave(tree->monitor);
    atomic_fetch_sub(&tree->replies_deferred, 1);
}

static void wait_run(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct look look = {op, op->file, op->thread, op->process, false, false};
    int64_t until_ms = executor_monotonic_ms(tree_executor(tree)) + START_WAIT_MS, pause_ms = 0;
    if (op->op.complete)
        return;
    open_file_hold(look.file);
    while (!look.has_flushed && !op->op.complete) {
        pause_ms = backoff_next(pause_ms, 1, PAUSE_MS_MAX);
        if (!node_op_pause_await(op, pause_ms))
            break;
        look.is_final = executor_monotonic_ms(tree_executor(tree)) >= until_ms;
        (void)work_await(&op->procedure, WORK_REQUEST, look_run, &look);
    }
    open_file_release(tree, look.file);
    if (!op->op.complete)
        node_op_done(op, ERROR_NONE);
}

static void wait_start(struct node_op *op)
{
    node_op_spawn(op, wait_run);
}

static bool reply_unless_given(struct op *op)
{
    return op->fuse == NULL || op_reply_status(op);
}

enum close_kind close_kind_or_wait(struct tree *tree, struct fuse_req *request,
                                   struct open_file *file, pid_t last_child)
{
    if (found_kind != NULL)
        return *found_kind;
    pid_t closer = request_thread(tree, request);
    enum close_kind kind = open_file_close_kind(tree, file, closer, last_child);
    if (kind != CLOSE_BEFORE_EXEC)
        return kind;
    struct node_op *op = node_op_new(tree, request, file->inode, "close", reply_unless_given);
    op->op.caller = file->caller;
    op->file = file;
    op->thread = closer;
    op->process = last_child;
    node_op_run(op, NEED_WRITE, wait_start);
    return kind;
}
