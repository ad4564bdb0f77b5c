/* SPDX-License-Identifier: Apache-2.0 */
/* fsync(2) returns 0 only when every record that the file had at the call is committed and on
 * stable storage, whatever the topic's durability is. */
#include "base/memory.h"
#include "client/gather.h"
#include "client/produce.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/reason.h"
#include "fs/tree/op.h"
#include "handle/broker.h"

#include <stdio.h>

enum sync_goal {
    SYNC_STABLE,
    SYNC_COMMITTED,       /* These two are closes of a buffered file. */
    SYNC_LINES_COMMITTED, /* The tail stays as it is. */
};

struct sync_op {
    struct op op;
    struct open_file *file; /* The kernel keeps it open until the op is answered. */
    struct tail_waiter tail;
    struct behind_waiter buffered;
    enum sync_goal goal;
    struct client_gather gather;
    int64_t deadline_ms;
};

static void sync_fail(struct sync_op *sync, int32_t partition, enum error error)
{
    char found[REASON_BYTES], reason[REASON_BYTES];
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        op_complete(&sync->op, ERROR_STALE, NULL);
        return;
    }
    const char *cause = reason_of_records(sync->op.tree, sync->op.inode, partition, error, found);
    (void)snprintf(reason, sizeof reason,
                   "%.800s; the records of partition %d may be stored, but are not known to be on "
                   "stable storage",
                   cause != NULL ? cause : error_text(error), partition);
    op_complete(&sync->op, error, reason);
}

static void leaders_answered(struct client_gather *gather)
{
    struct sync_op *sync = container_of(gather, struct sync_op, gather);
    list_for_each(link, &gather->requests)
    {
        const struct client_request *request = container_of(link, struct client_request, link);
        if (request->error != ERROR_NONE && !sync->op.complete)
            sync_fail(sync, request->target.partition, request->error);
    }
    if (!sync->op.complete)
        op_complete(&sync->op, ERROR_NONE, NULL);
    client_gather_done(gather);
    op_unref(&sync->op);
}

static bool covers(struct open_file *file, int32_t partition)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    bool is_covered = partition == file->inode->index || appender_has_written(appender, partition);
    (void)pthread_mutex_unlock(&appender->writing);
    return is_covered;
}

static void leaders_request(struct sync_op *sync)
{
    struct tree *tree = sync->op.tree;
    const struct inode *inode = sync->op.inode;
    const struct principal *caller = sync->op.caller;
    const struct catalog_topic *topic = inode_topic(tree, inode);
    if (topic == NULL) {
        op_complete(&sync->op, ERROR_STALE, NULL);
        return;
    }
    if (!tree_can(tree)->syncs) {
        op_complete(&sync->op, ERROR_NONE, NULL);
        return;
    }
    int64_t left_ms = sync->deadline_ms - executor_monotonic_ms(tree_executor(tree));
    int32_t end = inode->index < 0 ? (int32_t)topic->partition_count : inode->index + 1;
    client_gather_init(&sync->gather, tree->broker, principal_user(caller));
    atomic_fetch_add_explicit(&sync->op.references, 1, memory_order_relaxed);
    for (int32_t i = inode->index < 0 ? 0 : inode->index; i < end; i++) {
        if (!covers(sync->file, i))
            continue;
        struct client_request *request = client_gather_add(&sync->gather, API_TEXT_STAT, 0);
        if (request == NULL || !client_sync_fill(request, topic->id, i)) {
            client_gather_cancel(&sync->gather);
            sync_fail(sync, i, ERROR_OUT_OF_MEMORY);
            break;
        }
        request->target.includes_trash = topic->deleted_ms != 0;
        /* With acks=all the next leader has the records too. */
        if (tree->options.acks == -1)
            request->should_retry = client_retry_write;
        client_gather_send(request, left_ms);
    }
    client_gather_wait(&sync->gather, leaders_answered);
}

static void buffered_ended(struct behind_waiter *waiter, enum error error, const char *reason)
{
    struct sync_op *sync = container_of(waiter, struct sync_op, buffered);
    if (error != ERROR_NONE || sync->goal != SYNC_STABLE) {
        op_complete(&sync->op, error, reason);
        return;
    }
    struct tree *tree = sync->op.tree;
    sync->deadline_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    leaders_request(sync);
}

static void records_commit(struct sync_op *sync)
{
    if (sync->file->is_buffered)
        write_behind_wait(appender_of(sync->file)->behind, &sync->buffered);
    else
        leaders_request(sync);
}

static void tail_ended(struct tail_waiter *waiter, enum error error, const char *reason)
{
    struct sync_op *sync = container_of(waiter, struct sync_op, tail);
    struct appender *appender = appender_of(sync->file);
    if (error == ERROR_NONE) {
        records_commit(sync);
        return;
    }
    (void)pthread_mutex_lock(&appender->writing);
    appender->tail_error = ERROR_NONE;
    appender_save_failure(sync->op.tree, sync->file, sync->op.request, error);
    (void)pthread_mutex_unlock(&appender->writing);
    op_complete(&sync->op, error, reason);
}

/* A tail goes on without the call, so repeating fsync(2) after EINTR is safe. */
static void sync_cancel(struct op *op)
{
    struct sync_op *sync = container_of(op, struct sync_op, op);
    list_remove(&sync->tail.link);
    list_remove(&sync->buffered.link);
    client_gather_cancel(&sync->gather);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

static void sync_release(struct op *op)
{
    memory_free(container_of(op, struct sync_op, op));
}

static void sync_start(struct sync_op *sync)
{
    struct tree *tree = sync->op.tree;
    struct appender *appender = appender_of(sync->file);
    sync->deadline_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    if (appender->tail_error != ERROR_NONE) {
        tail_ended(&sync->tail, appender->tail_error,
                   "an earlier append of the last record failed, and that record may be stored: "
                   "read the topic before you write again");
    } else if (appender->tails_running > 0 || appender_has_tail(appender)) {
        list_push(&appender->tail_waiters, &sync->tail.link);
        append_tail(tree, sync->file, sync->op.request);
    } else {
        records_commit(sync);
    }
}

static void sync_run(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                     const char *verb, enum sync_goal goal)
{
    if (appender_repeats_failure(tree, fuse, file, verb))
        return;
    struct sync_op *sync = memory_allocate(sizeof *sync);
    if (sync == NULL) {
        (void)reply_error(tree, fuse, ERROR_OUT_OF_MEMORY);
        return;
    }
    op_begin(&sync->op, tree, fuse, file->inode, verb);
    sync->op.caller = file->caller;
    sync->op.reply = op_reply_status;
    sync->op.cancel = sync_cancel;
    sync->op.release = sync_release;
    sync->file = file;
    sync->tail.done = tail_ended;
    list_init(&sync->tail.link);
    sync->buffered.done = buffered_ended;
    list_init(&sync->buffered.link);
    sync->goal = goal;
    monitor_enter(tree->monitor);
    op_enter(&sync->op);
    if (goal == SYNC_LINES_COMMITTED)
        records_commit(sync);
    else
        sync_start(sync);
    monitor_leave(tree->monitor);
    op_settle(&sync->op);
}

void append_sync(struct tree *tree, struct fuse_req *fuse, struct open_file *file)
{
    sync_run(tree, fuse, file, "fsync", SYNC_STABLE);
}

void append_close(struct tree *tree, struct fuse_req *fuse, struct open_file *file)
{
    sync_run(tree, fuse, file, "close", SYNC_STABLE);
}

void append_close_buffered(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                           bool ends_tail)
{
    sync_run(tree, fuse, file, "close", ends_tail ? SYNC_COMMITTED : SYNC_LINES_COMMITTED);
}
