/* SPDX-License-Identifier: Apache-2.0 */
/* fsync(2) returns 0 only when every record that the file had at the call is committed and on
 * stable storage. That includes the records that this mount has taken through other open files,
 * because `sync FILE` opens the file anew.
 *
 *   the tail --> the file's own rounds --> the others' rounds --> their last lines --> the leaders
 */
#include "base/memory.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/stable_wait.h"
#include "handle/broker.h"

struct other_wait {
    struct behind_waiter waiter;
    struct sync_op *sync;
};

struct sync_op {
    struct op op;
    /* The kernel keeps it open until the op is answered. NULL: the inode is a directory. */
    struct open_file *file;
    struct tail_waiter tail;
    struct behind_waiter buffered;
    struct other_wait *others;
    size_t other_count, others_left;
    enum error others_error;
    struct timer look;
    struct stable_wait stable;
    int64_t deadline_ms;
};

static void deadline_renew(struct sync_op *sync)
{
    struct tree *tree = sync->op.tree;
    sync->deadline_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
}

static void stable_ended(struct stable_wait *wait, enum error error, const char *reason)
{
    op_complete(wait->op, error, reason);
}

/* ---- other open files ---- */

/* Whether records that were written to `written` may belong to the file or the directory. */
static bool covers(const struct sync_op *sync, const struct inode *written)
{
    const struct inode *inode = sync->op.inode;
    if (inode->parent == NULL)
        return true;
    return uuid_equals(&inode->topic_id, &written->topic_id) &&
           (sync->file == NULL || inode->index < 0 || written->index < 0 ||
            inode->index == written->index);
}

static bool has_late_line(const struct sync_op *sync)
{
    list_each(const struct op, line, &sync->op.tree->after_close, after_close)
        if (line->started_ns <= sync->op.started_ns && covers(sync, line->inode))
            return true;
    return false;
}

static void late_lines_look(struct timer *timer)
{
    struct sync_op *sync = container_of(timer, struct sync_op, look);
    if (has_late_line(sync))
        executor_timer_start(tree_executor(sync->op.tree), timer, LATE_LOOK_MS);
    else if (sync->file != NULL)
        stable_wait_start(&sync->stable, &sync->op, sync->file, sync->deadline_ms);
    else
        op_complete(&sync->op, ERROR_NONE, NULL);
}

/* A program that has written would take another writer's failure for its own, and write its records
 * again. */
static void others_count_down(struct sync_op *sync)
{
    if (--sync->others_left > 0)
        return;
    bool has_written =
        sync->file != NULL && (atomic_load(&sync->file->writer) != 0 ||
                               atomic_load(&appender_of(sync->file)->line_count) > 0);
    if (sync->others_error != ERROR_NONE && !has_written) {
        op_complete(&sync->op, sync->others_error,
                    "records that were written to a buffered file here could not be stored: its "
                    "writer's .errors has the reason");
        return;
    }
    if (sync->other_count > 0)
        deadline_renew(sync);
    late_lines_look(&sync->look);
}

static void other_ended(struct behind_waiter *waiter, enum error error, const char *reason)
{
    struct sync_op *sync = container_of(waiter, struct other_wait, waiter)->sync;
    (void)reason;
    if (error != ERROR_NONE)
        sync->others_error = error;
    others_count_down(sync);
}

/* Counts the buffered files to wait for. With sync->others it also starts the waits. */
static void other_visit(void *context, struct write_behind *behind, const struct inode *inode)
{
    struct sync_op *sync = context;
    if (!covers(sync, inode) || (sync->file != NULL && behind == appender_of(sync->file)->behind))
        return;
    if (sync->others == NULL) {
        sync->others_left++;
        return;
    }
    struct other_wait *other = &sync->others[sync->other_count++];
    *other = (struct other_wait){.waiter.done = other_ended, .sync = sync};
    write_behind_wait(behind, &other->waiter);
}

static void others_wait(struct sync_op *sync)
{
    write_behinds_each_busy(sync->op.tree, other_visit, sync);
    if (sync->others_left > 0) {
        sync->others = memory_allocate_array(sync->others_left, sizeof *sync->others);
        if (sync->others == NULL) {
            op_complete(&sync->op, ERROR_OUT_OF_MEMORY, NULL);
            return;
        }
    }
    sync->others_left++; /* So that no wait ends the op during the visits. */
    if (sync->others != NULL)
        write_behinds_each_busy(sync->op.tree, other_visit, sync);
    others_count_down(sync);
}

/* ---- this open file ---- */

static void buffered_ended(struct behind_waiter *waiter, enum error error, const char *reason)
{
    struct sync_op *sync = container_of(waiter, struct sync_op, buffered);
    if (error != ERROR_NONE) {
        op_complete(&sync->op, error, reason);
        return;
    }
    deadline_renew(sync);
    others_wait(sync);
}

static void records_commit(struct sync_op *sync)
{
    if (sync->file->is_buffered)
        write_behind_wait(appender_of(sync->file)->behind, &sync->buffered);
    else
        others_wait(sync);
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

static void tail_store(struct sync_op *sync)
{
    struct appender *appender = appender_of(sync->file);
    if (appender->tail_error != ERROR_NONE) {
        tail_ended(&sync->tail, appender->tail_error,
                   "an earlier append of the last record failed, and that record may be stored: "
                   "read the topic before you write again");
    } else if (appender->tails_running > 0 || appender_has_tail(appender)) {
        list_push(&appender->tail_waiters, &sync->tail.link);
        append_tail(sync->op.tree, sync->file, sync->op.request);
    } else {
        records_commit(sync);
    }
}

/* ---- the request ---- */

/* A tail goes on without the call, so repeating fsync(2) after EINTR is safe. */
static void sync_cancel(struct op *op)
{
    struct sync_op *sync = container_of(op, struct sync_op, op);
    list_remove(&sync->tail.link);
    list_remove(&sync->buffered.link);
    for (size_t i = 0; i < sync->other_count; i++)
        list_remove(&sync->others[i].waiter.link);
    executor_timer_stop(tree_executor(op->tree), &sync->look);
    stable_wait_cancel(&sync->stable);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

static void sync_release(struct op *op)
{
    struct sync_op *sync = container_of(op, struct sync_op, op);
    memory_free(sync->others);
    memory_free(sync);
}

static void sync_run(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                     const char *verb)
{
    bool is_directory = S_ISDIR(file->inode->class->mode);
    if (!is_directory && appender_repeats_failure(tree, fuse, file, verb))
        return;
    struct sync_op *sync = memory_new(sizeof *sync);
    op_begin(&sync->op, tree, fuse, file->inode, verb);
    sync->op.caller = file->caller;
    sync->op.reply = op_reply_status;
    sync->op.cancel = sync_cancel;
    sync->op.release = sync_release;
    sync->file = is_directory ? NULL : file;
    sync->tail.done = tail_ended;
    list_init(&sync->tail.link);
    sync->buffered.done = buffered_ended;
    list_init(&sync->buffered.link);
    sync->look.fire = late_lines_look;
    sync->stable.done = stable_ended;
    monitor_enter(tree->monitor);
    op_enter(&sync->op);
    deadline_renew(sync);
    if (is_directory)
        others_wait(sync);
    else
        tail_store(sync);
    monitor_leave(tree->monitor);
    op_settle(&sync->op);
}

void append_sync(struct tree *tree, struct fuse_req *fuse, struct open_file *file)
{
    sync_run(tree, fuse, file, "fsync");
}

void append_close(struct tree *tree, struct fuse_req *fuse, struct open_file *file)
{
    sync_run(tree, fuse, file, "close");
}
