/* SPDX-License-Identifier: Apache-2.0 */
/* The file operations of `.tx`. */
#include "fs/kinds/transactions/tx.h"

#include "base/typed_text.h"
#include "fs/kinds/transactions/tx_state.h"
#include "fs/kinds/work/worker.h"

#include <stdio.h>

/* The state of an open file. The struct outlives the file while it aborts. */
static struct tx **tx_at(const struct open_file *file)
{
    return file->state;
}

/* ---- write(2) ---- */

static bool write_reply(struct op *op)
{
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    return reply_written(op->tree, op->fuse, container_of(op, struct write_op, op)->steps.accepted);
}

/* Whether the previous program has carried out the request that this thread was given. */
static bool is_repeated(const struct tx *tx)
{
    return tx->former_request != 0 && op_asked() == tx->former_request;
}

static void write_start(struct tree *tree, struct fuse_req *request, struct tx *tx,
                        struct slice bytes, const char *verb, bool (*reply)(struct op *op))
{
    struct write_op *write = write_op_new(tx, request, verb, reply);
    write->is_repeated = request != NULL && is_repeated(tx);
    if (!write->is_repeated && write_op_find_room(write, bytes))
        write_op_cut(write, bytes);
    monitor_enter(tree->monitor);
    if (request == NULL) {
        tx->has_late_line = true;
        write->op.is_late = true;
        tx_note(tx);
    }
    write_op_queue(write);
    monitor_leave(tree->monitor);
    op_settle(&write->op);
}

static void tx_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                     const struct file_io *io)
{
    write_start(tree, request, *tx_at(file), io->bytes, "write", write_reply);
}

/* ---- a last line without a newline ---- */

/* Whether `commit` or `abort` was written last, without a newline. */
static bool tx_awaits_newline(struct tx *tx)
{
    (void)pthread_mutex_lock(&tx->cutting);
    bool awaits = !atomic_load(&tx->drops_line) && steps_line_ends(lines_kept(&tx->lines));
    (void)pthread_mutex_unlock(&tx->cutting);
    return awaits;
}

static void tx_end_line(struct tree *tree, struct fuse_req *request, struct tx *tx,
                        const char *verb)
{
    write_start(tree, request, tx, slice_of("\n"), verb, write_op_reply_status);
}

/* No write is being cut: the kernel has released the file. */
static bool tx_is_unfinished(const struct tx *tx)
{
    bool has_line = typed_trim(lines_kept(&tx->lines)).size > 0;
    return list_empty(&tx->writes) && tx->broken == ERROR_NONE && !tx->is_aborting &&
           (tx->producer.is_open || has_line);
}

static const char *unfinished_reason(const struct tx *tx)
{
    return typed_has_inner_return(lines_kept(&tx->lines))
               ? TYPED_RETURN_PROBLEM "; the transaction is aborted"
               : "the file was closed without the line commit: its transaction is aborted";
}

/* The last line ends here, as a partition's does. The line of a killed writer is not dropped: it
 * spoils the next one, so a script that goes on cannot commit the lines before it.
 */
static void tx_release(struct tree *tree, struct open_file *file)
{
    char path[1024];
    struct tx *tx = *tx_at(file);
    if (tx_awaits_newline(tx)) {
        tx_end_line(tree, NULL, tx, "close");
        return;
    }
    monitor_enter(tree->monitor);
    if (tx_is_unfinished(tx))
        guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path),
                   ERROR_INTERRUPTED, unfinished_reason(tx));
    monitor_leave(tree->monitor);
}

/* A close without `commit` is a way to abort. But an unfinished line was meant to count. */
static void tx_flush(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    char reason[REASON_BYTES];
    struct tx *tx = *tx_at(file);
    pid_t closer = request_thread(tree, request);
    (void)pthread_mutex_lock(&tx->cutting);
    struct slice line = atomic_load(&tx->drops_line) ? SLICE_EMPTY : lines_kept(&tx->lines);
    line = typed_trim(typed_without_mark(line));
    bool is_commit = slice_equals_text(line, "commit");
    bool is_unfinished = line.size > 0 && !steps_line_ends(line);
    (void)pthread_mutex_unlock(&tx->cutting);
    enum error error = ERROR_NONE;
    if (is_unfinished && open_file_close_seems_last(tree, file, closer))
        error = ERROR_MALFORMED; /* The release writes the reason to .errors. */
    if (!is_commit || !open_file_is_used_by(file, closer)) {
        (void)reply_error(tree, request, error);
        return;
    }
    monitor_enter(tree->monitor);
    error = tx->broken;
    memcpy(reason, tx->broken_reason, sizeof reason);
    monitor_leave(tree->monitor);
    if (error == ERROR_NONE)
        tx_outage_answer_close(tx, request, file);
    else
        reply_refusal(tree, request, file->inode, "close", NULL, error, reason);
}

static void tx_fsync(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    if (is_repeated(*tx_at(file)) || tx_awaits_newline(*tx_at(file)))
        tx_end_line(tree, request, *tx_at(file), "fsync");
    else
        (void)reply_error(tree, request, ERROR_NONE);
}

static void tx_conclude(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    struct tx *tx = *tx_at(file);
    char whole[REASON_BYTES];
    monitor_enter(tree->monitor);
    bool is_unfinished = tx_is_unfinished(tx) || tx->broken != ERROR_NONE;
    const char *reason =
        tx_reason_with_commits(tx, ERROR_INVALID_REQUEST, unfinished_reason(tx), whole);
    monitor_leave(tree->monitor);
    if (is_unfinished && !tx_awaits_newline(tx))
        reply_refusal(tree, request, file->inode, "close", NULL, ERROR_INVALID_REQUEST, reason);
    else
        tx_fsync(tree, request, file);
}

/* ---- read(2) ---- */

static void tx_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                    const struct file_io *io)
{
    struct tx *tx = *tx_at(file);
    monitor_enter(tree->monitor);
    struct worker *reader = tx->reader; /* Stays until the file is closed. */
    monitor_leave(tree->monitor);
    if (reader != NULL)
        worker_read(tree, request, reader, io->size, io->position, io->waits);
    else
        reply_refusal(
            tree, request, tx->inode, "read", NULL, ERROR_INVALID_REQUEST,
            "write {\"group\":\"GROUP\",\"topic\":\"TOPIC\"} first: then it gives records");
}

/* Without a reader read(2) fails at once. */
static bool tx_poll(struct tree *tree, struct open_file *file, bool notifies)
{
    struct tx *tx = *tx_at(file);
    (void)tree;
    return tx->reader == NULL || worker_poll(tx->reader, file, notifies);
}

/* ---- opening and closing ---- */

static void tx_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    (void)tree, (void)saved;
    (*tx_at(file))->file = file->kernel_number;
    tx_note(*tx_at(file));
}

static void tx_init(struct open_file *file)
{
    file->skips_flush = true;
}

static void tx_open(struct node_op *op, struct inode *inode)
{
    struct tree *tree = op->op.tree;
    struct open_file *file = open_file_begin(op, inode);
    if (file == NULL)
        return;
    *tx_at(file) = tx_new(tree, inode, file->caller, tx_number_choose(tree));
    node_op_done(op, *tx_at(file) == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
}

/* As O_TRUNC, unless it would seem to take the lines of the open transaction back. */
static void tx_truncate(struct node_op *op)
{
    const struct tx *tx = op->file == NULL ? NULL : *tx_at(op->file);
    if (tx != NULL && op->number == 0 && !tx->producer.is_open && list_empty(&tx->writes) &&
        tx->last.line.size == 0 && !tx->last.is_line_lost)
        op->truncated(op);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "truncating takes no line back: write abort to drop the transaction");
}

static enum error tx_resume(struct tree *tree, struct open_file *file,
                            const struct kept_file *saved)
{
    (void)saved;
    return tx_resume_file(tree, file, tx_at(file));
}

static void tx_close(struct tree *tree, struct open_file *file)
{
    (void)tree;
    if (*tx_at(file) != NULL)
        tx_end(*tx_at(file));
}

static size_t tx_held_bytes(struct open_file *file)
{
    struct tx *tx = *tx_at(file);
    if (pthread_mutex_trylock(&tx->cutting) != 0)
        return STEP_LINE_BYTES_MAX;
    size_t size = tx->lines.kept_capacity + tx->input.room_size;
    (void)pthread_mutex_unlock(&tx->cutting);
    return sizeof *tx + size + tx->batches.bytes +
           (tx->reader == NULL ? 0 : worker_held_bytes(tx->reader));
}

const struct file_ops tx_file_ops = {
    .name = "transaction",
    .changes_by_reading = true,
    .state_size = sizeof(struct tx *),
    .has_own_inodes = true,
    .init = tx_init,
    .open = tx_open,
    .poll = tx_poll,
    .truncate = tx_truncate,
    .held_bytes = tx_held_bytes,
    .read = tx_read,
    .write = tx_write,
    .fsync = tx_fsync,
    .flush = tx_flush,
    .release = tx_release,
    .conclude = tx_conclude,
    .save = tx_save,
    .resume = tx_resume,
    .close = tx_close,
};

const struct inode_class tx_class = {
    .name = "transaction",
    .mode = S_IFREG | 0666,
    .file = &tx_file_ops,
};
