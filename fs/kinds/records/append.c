/* SPDX-License-Identifier: Apache-2.0 */
/* write(2) on a partition file: lines into batches outside the monitor, all batches of one write
 * appended in one stay inside, one answer when the last of them is acknowledged.
 *
 *   append_write: append_build -> (monitor) partition_append ... -> append_done -> answer */
#include "fs/kinds/records/append.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "fs/kinds/records/append_build.h"
#include "fs/kinds/records/line_record.h"
#include "fs/tree/kept.h"

#include <stdio.h>

enum { INTERRUPT_GRACE_MS = 1000 };

/* ---- appending ---- */

void append_watch_end(struct append_watch *watch)
{
    if (watch->op != NULL)
        watch->op->watch = NULL;
    watch->op = NULL;
}

static void watch_tell(struct append_op *op, enum error error)
{
    struct append_watch *watch = op->watch;
    if (watch == NULL)
        return;
    append_watch_end(watch);
    watch->accepted = op->accepted;
    watch->done(watch, error);
}

/* What the writer is answered, and the next program is to know first. Under file->writing. */
static void write_done(struct append_op *op, size_t accepted)
{
    struct open_file *file = op->file;
    atomic_store(&appender_of(file)->written_to, op->position + accepted);
    atomic_fetch_add_explicit(&appender_of(file)->line_count, op->line_count, memory_order_relaxed);
    kept_write(op->op.tree, file, &appender_of(file)->lines, op->op.request, accepted);
}

/* All batches are acknowledged or refused. Inside the monitor. */
static void append_finish(struct append_op *op)
{
    enum error error = ERROR_NONE;
    size_t taken = 0;
    bool is_unsure = false; /* What failed may be in the log all the same. */
    const char *reason = NULL;
    struct append_batch *batch = op->batches;
    executor_timer_stop(tree_executor(op->op.tree), &op->grace);
    for (; batch != NULL && error == ERROR_NONE; batch = batch->next) {
        error = batch->way.append.error;
        is_unsure = error != ERROR_NONE && batch->way.maybe_stored;
        if (error != ERROR_NONE)
            break;
        taken = batch->taken;
        if (batch->way.append.keeps_offsets)
            op->restored_from = batch->way.append.end_offset;
    }
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        error = ERROR_STALE;
    if (op->file != NULL) {
        struct lines *lines = &appender_of(op->file)->lines;
        (void)pthread_mutex_lock(&appender_of(op->file)->writing);
        if (error != ERROR_NONE && taken == 0) {
            lines_restore(lines, &op->previous);
        } else {
            lines_done(&op->previous);
            if (error != ERROR_NONE)
                lines_drop_kept(lines); /* The count ends on a record's edge. */
        }
        if (error != ERROR_NONE)
            appender_of(op->file)->restored_to = op->restored_from;
        bool is_accepted = error == ERROR_NONE || (taken > 0 && !is_unsure && op->watch == NULL &&
                                                   error != ERROR_INTERRUPTED);
        if (is_accepted && op->watch == NULL)
            write_done(op, error == ERROR_NONE ? op->accepted : taken);
        else if (op->watch == NULL)
            kept_write(op->op.tree, op->file, lines, 0, 0);
        (void)pthread_mutex_unlock(&appender_of(op->file)->writing);
    }
    if (error == ERROR_INTERRUPTED) {
        /* Not EINTR, nor a short count: who hears that writes the same again. */
        error = ERROR_STORAGE;
        reason = "interrupted before its records were durable: they may be there";
    } else if (taken > 0 && is_unsure) {
        (void)snprintf(op->reason, sizeof op->reason,
                       "%zu bytes are stored, and the rest may be: read the partition before you "
                       "write the rest again",
                       taken);
        reason = op->reason;
    } else if (taken > 0 && error != ERROR_NONE && op->watch == NULL) {
        op->accepted = taken;
        error = ERROR_NONE;
    }
    watch_tell(op, error);
    op_complete(&op->op, error, reason);
}

static void append_done(struct partition_append *append)
{
    struct append_batch *batch = container_of(append, struct append_batch, way.append);
    struct append_op *op = batch->owner;
    ASSERT(op->pending > 0);
    if (--op->pending == 0)
        append_finish(op);
}

/* Without a lane. */
static void direct_done(struct partition_append *append)
{
    struct append_batch *batch = container_of(append, struct append_batch, way.append);
    batch->way.maybe_stored = lane_error_is_late(append->error);
    append_done(append);
}

/* Those behind one that was refused are not sent any more. */
static void way_done(struct lane_batch *way)
{
    struct append_batch *batch = container_of(way, struct append_batch, way);
    if (way->append.error != ERROR_NONE)
        for (struct append_batch *later = batch->next; later != NULL; later = later->next)
            lane_cancel(&later->way);
    append_done(&way->append);
}

/* Inside the monitor. Later batches are not appended behind one that was refused. */
static void append_submit(struct append_op *op)
{
    struct lane *lane = NULL;
    struct tree *tree = op->op.tree;
    struct inode *inode = op->op.inode;
    int64_t deadline_ms =
        executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    uint32_t ordinal = 0;
    op->pending = 1; /* Ours: nothing completes before all are submitted. */
    enum error error = lane_of(tree, inode, &lane);
    for (struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        struct lane_batch *way = &batch->way;
        if (error != ERROR_NONE) {
            way->append.error = error;
            continue;
        }
        op->pending++;
        if (lane != NULL) {
            way->request = op->op.request;
            way->ordinal = ordinal++;
            way->deadline_ms = deadline_ms;
            way->done = way_done;
            way->caller = op->op.caller;
            lane_submit(lane, way);
        } else {
            way->append.done = direct_done;
            partition_append(records_of(inode)->partition, &way->append);
            error = way->append.error;
        }
    }
    if (--op->pending == 0)
        append_finish(op);
}

static void append_abandon(struct append_op *append)
{
    for (struct append_batch *batch = append->batches; batch != NULL; batch = batch->next) {
        if (batch->way.lane != NULL)
            lane_cancel(&batch->way);
        else if (batch->way.append.partition != NULL)
            partition_append_cancel(&batch->way.append);
    }
}

static void append_grace_over(struct timer *timer)
{
    append_abandon(container_of(timer, struct append_op, grace));
}

/* The records may be in the log already and cannot be taken back. A program that catches SIGINT
 * must not write them again if that can be helped, so the answer is waited for a moment longer. */
static void append_cancel(struct op *op)
{
    struct append_op *append = container_of(op, struct append_op, op);
    if (op->tree->closing)
        append_abandon(append);
    else
        executor_timer_start(tree_executor(op->tree), &append->grace, INTERRUPT_GRACE_MS);
}

static void append_release(struct op *op)
{
    struct append_op *append = container_of(op, struct append_op, op);
    append_batches_free(append);
    memory_free(append);
}

static bool append_reply(struct op *op)
{
    size_t accepted = container_of(op, struct append_op, op)->accepted;
    bool taken = op->error != ERROR_NONE ? reply_error(op->tree, op->fuse, op->error)
                                         : reply_written(op->tree, op->fuse, accepted);
    kept_answered(op->tree, op->request);
    return taken;
}

static struct append_op *append_op_new(struct tree *tree, struct fuse_req *fuse,
                                       struct open_file *file, const char *verb,
                                       bool (*reply)(struct op *op))
{
    struct append_op *op = memory_allocate(sizeof *op);
    if (op == NULL)
        return NULL;
    op_begin(&op->op, tree, fuse, open_file_target(file), verb);
    op->op.caller = file->caller;
    op->op.sized = op->op.inode;
    op->op.reply = reply;
    op->op.replies_outside = fuse != NULL;
    op->op.cancel = append_cancel;
    op->op.release = append_release;
    op->grace.fire = append_grace_over;
    op->file = file;
    return op;
}

/* Appends what was built, unless the topic's configuration has moved on meanwhile: then false, and
 * the file knows the new one. */
static bool append_enter(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    bool current = true;
    monitor_enter(tree->monitor);
    struct append_settings settings = append_settings_of(tree, op->op.inode);
    if (!append_settings_equal(&settings, &op->settings)) {
        current = false;
        (void)pthread_mutex_lock(&appender_of(op->file)->writing);
        appender_of(op->file)->settings = settings;
        appender_of(op->file)->restored_to = op->restored_from;
        if (op->batches != NULL)
            lines_restore(&appender_of(op->file)->lines, &op->previous);
        (void)pthread_mutex_unlock(&appender_of(op->file)->writing);
        append_batches_free(op);
    } else {
        op_enter(&op->op);
        append_submit(op);
    }
    monitor_leave(tree->monitor);
    return current;
}

/* Nothing of it was appended. */
static void append_fail(struct append_op *op, enum error error)
{
    if (op->watch == NULL) {
        (void)pthread_mutex_lock(&appender_of(op->file)->writing);
        kept_write(op->op.tree, op->file, &appender_of(op->file)->lines, 0, 0);
        (void)pthread_mutex_unlock(&appender_of(op->file)->writing);
    }
    monitor_enter(op->op.tree->monitor);
    op_enter(&op->op);
    watch_tell(op, error);
    op_complete(&op->op, error, append_build_reason(op, error));
    monitor_leave(op->op.tree->monitor);
}

void append_write(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                  struct slice bytes, uint64_t position)
{
    struct append_op *op = append_op_new(tree, fuse, file, "write", append_reply);
    if (op == NULL) {
        (void)reply_error(tree, fuse, ERROR_OUT_OF_MEMORY);
        return;
    }
    op->bytes = bytes;
    op->position = position;
    enum error error;
    do {
        (void)pthread_mutex_lock(&appender_of(file)->writing);
        appender_of(file)->cut_writer =
            append_may_be_cut(bytes.size) ? request_thread(tree, fuse) : 0;
        error = append_build(op);
        bool is_kept = error == ERROR_NONE && op->batches == NULL;
        if (is_kept) {
            lines_done(&op->previous);
            write_done(op, op->accepted);
        }
        (void)pthread_mutex_unlock(&appender_of(file)->writing);
        if (is_kept) { /* No record ended: nothing needs the monitor. */
            (void)append_reply(&op->op);
            op_unref(&op->op);
            return;
        }
    } while (error == ERROR_NONE && !append_enter(op));
    if (error != ERROR_NONE)
        append_fail(op, error);
    op_settle(&op->op);
}

/* Nobody waits but the watch. */
static bool lines_reply(struct op *op)
{
    (void)op;
    return true;
}

bool append_lines(struct tree *tree, struct open_file *file, struct inode *part, struct slice lines,
                  struct append_watch *watch)
{
    struct append_op *op = append_op_new(tree, NULL, file, "write", lines_reply);
    if (op == NULL)
        return false;
    op->op.inode = part;
    op->bytes = lines;
    op->watch = watch;
    op->op.request = watch->request;
    watch->op = op;
    enum error error;
    do {
        (void)pthread_mutex_lock(&appender_of(file)->writing);
        error = append_build(op);
        (void)pthread_mutex_unlock(&appender_of(file)->writing);
    } while (error == ERROR_NONE && !append_enter(op));
    if (error != ERROR_NONE)
        append_fail(op, error);
    op_settle(&op->op);
    return true;
}

/* ---- the unended tail ---- */

static bool tail_reply(struct op *op)
{
    if (op->error == ERROR_NONE)
        return true;
    report(REPORT_ERROR, "tail_not_stored", "",
           "error=\"%s\" lost=\"the last record of a program, which only close(2) or fsync(2) "
           "ended\" do=\"see .errors; end lines with a newline to be told by write(2)\"",
           error_text(op->error));
    return true;
}

/* Inside the monitor. The caller settles it; NULL when out of memory. */
static struct append_op *tail_start(struct tree *tree, struct open_file *file,
                                    struct append_watch *watch)
{
    struct append_op *op = append_op_new(tree, NULL, file, "close", tail_reply);
    enum error error = op == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (op != NULL) {
        (void)pthread_mutex_lock(&appender_of(file)->writing);
        appender_of(file)->settings = append_settings_of(tree, file->inode);
        error = append_build_tail(op);
        (void)pthread_mutex_unlock(&appender_of(file)->writing);
        op->op.is_late = watch == NULL && file->late.inode != NULL;
        op_enter(&op->op);
        op->file = NULL; /* It goes now; the op does not look at it again. */
        op->watch = watch;
        op->op.request = watch != NULL ? watch->request : 0;
        if (watch != NULL)
            watch->op = op;
        if (error == ERROR_NONE) {
            append_submit(op);
        } else {
            watch_tell(op, error);
            op_complete(&op->op, error, append_build_reason(op, error));
        }
    }
    return op;
}

bool append_tail_inside(struct tree *tree, struct open_file *file, struct append_watch *watch)
{
    if (lines_kept(&appender_of(file)->lines).size == 0)
        return false;
    struct append_op *op = tail_start(tree, file, watch);
    if (op != NULL)
        op_settle(&op->op);
    else if (watch != NULL)
        watch->done(watch, ERROR_OUT_OF_MEMORY);
    return true;
}

void append_tail(struct tree *tree, struct open_file *file)
{
    if (lines_kept(&appender_of(file)->lines).size == 0)
        return;
    bool is_cut = line_is_cut(file);
    monitor_enter(tree->monitor);
    if (is_cut) {
        char path[1024];
        guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path),
                   ERROR_INTERRUPTED,
                   "the writer was killed: the record it had begun is not stored");
        monitor_leave(tree->monitor);
        return;
    }
    struct append_op *op = tail_start(tree, file, NULL);
    monitor_leave(tree->monitor);
    if (op != NULL)
        op_settle(&op->op);
}
