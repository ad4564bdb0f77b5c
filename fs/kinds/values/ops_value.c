/* SPDX-License-Identifier: Apache-2.0 */
/* Writing small files: settings, group offsets, commands. A write(2) that ends a line has the value
 * checked, so that `echo wrong > FILE` fails in a shell, which does not look at what close(2) says.
 * The value is taken at close(2) or fsync(2), whole; at the release where the node cannot tell
 * which close is the last (fs/tree/late.h).
 *
 *   write "6048" -> kept      write "00000\n" -> kept, checked      close -> stored: 604800000 */
#include "base/typed_text.h"
#include "fs/kernel/ops.h"
#include "fs/kinds/transactions/tx.h"
#include "fs/process/writer.h"
#include "handle/broker.h"

enum { CONTROLLER_RETRY_MS = 50 };

#define LOST_REASON "the node restarted within this value, so nothing was changed: write it again"

static const char *reason_of(enum error error)
{
    if (error == ERROR_INVALID_REQUEST)
        return "a value is written from its beginning: this write starts in the middle; use echo "
               "VALUE > FILE";
    return error == ERROR_MESSAGE_TOO_LARGE ? "the value is too long" : NULL;
}

/* Without a controller the change would time out in close(2), where a shell does not see it. */
static void check_with_controller(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    int64_t now_ms = executor_monotonic_ms(tree_executor(tree));
    if (op->retry_until_ms == 0)
        op->retry_until_ms = now_ms + tree->options.write_timeout_ms;
    if (broker_controller_id(tree->broker) >= 0)
        op->op.inode->class->store(op);
    else if (now_ms < op->retry_until_ms)
        node_op_again(op, CONTROLLER_RETRY_MS, check_with_controller);
    else
        node_op_fail(op, ERROR_REQUEST_TIMED_OUT,
                     "the cluster has no controller, so nothing was changed: see .health");
}

/* Narrows op->input_text down to the value, with a NUL behind it. */
static void input_set(struct node_op *op, struct slice value)
{
    struct text *text = &op->input_text;
    memmove(text->bytes, value.data, value.size);
    text->size = value.size;
    text->bytes[text->size] = '\0';
    op->input = slice_from(text->bytes, text->size);
}

/* Runs the class's store on the value in the written text, which is op->input. */
static void store_value(struct node_op *op)
{
    const struct inode_class *class = op->op.inode->class;
    struct slice value;
    const char *problem = value_find(op->input, class->value_kind, &value);
    if (op->input_text.failed) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    } else if (problem != NULL) {
        node_op_fail(op, ERROR_INVALID_REQUEST, "%s", problem);
    } else if (slice_is_null(value)) {
        node_op_done(op, ERROR_NONE);
    } else {
        input_set(op, value);
        if (op->only_checks && class->needs_controller)
            check_with_controller(op);
        else
            class->store(op);
    }
}

static struct slice written(const struct open_file *file)
{
    return slice_from(file->value.text.bytes, file->value.text.size);
}

/* A copy of what was written so far. Under the `writing` lock. */
static struct text copy_value(const struct open_file *file)
{
    struct text copy = {0};
    text_add_bytes(&copy, file->value.text.bytes, file->value.text.size);
    return copy;
}

static void give_input(struct node_op *op, const struct open_file *file, struct text input)
{
    op->op.caller = file->caller;
    op->input_text = input;
    op->input = slice_from(input.bytes, input.size);
    op->by_maker = file->is_restored;
}

/* ---- write(2) ---- */

static bool reply_checked(struct op *op)
{
    struct node_op *node = node_op_of(op);
    struct open_file *file = node->file;
    if (op->error == ERROR_NONE)
        return fuse_reply_write(op->fuse, node->number) == 0;
    (void)pthread_mutex_lock(&file->writing);
    if (op->error == ERROR_INTERRUPTED)
        value_interrupt(&file->value, node->number);
    else
        value_refuse(&file->value, op->error);
    (void)pthread_mutex_unlock(&file->writing);
    return ops_reply_status(op);
}

void ops_value_write(fuse_req_t request, fuse_ino_t number, struct open_file *file,
                     struct slice piece, off_t position, bool appends)
{
    struct tree *tree = tree_of(request);
    (void)pthread_mutex_lock(&file->writing);
    file->value.bytes_max = file->inode->class->value_bytes_max;
    file->value.has_lines = file->inode->class->value_kind == VALUE_DOCUMENT;
    bool was_refused = value_stays_refused(&file->value, position, appends);
    bool is_lost = was_refused && file->value.is_lost;
    file->value.is_lost = false;
    enum error error = value_add(&file->value, position, appends, piece);
    /* UTF-16 need not end in a newline byte, and is refused here all the same. */
    bool is_line =
        error == ERROR_NONE && (value_is_line(&file->value) || typed_is_utf16(written(file)));
    kept_value(tree, file);
    struct text input = is_line ? copy_value(file) : (struct text){0};
    (void)pthread_mutex_unlock(&file->writing);
    if (was_refused && !is_lost) { /* The first reason stays the last line of .errors. */
        (void)ops_reply_error(request, error);
        return;
    }
    if (error != ERROR_NONE) {
        ops_refuse(request, number, "write", NULL, error, is_lost ? LOST_REASON : reason_of(error));
        return;
    }
    if (!is_line) {
        (void)fuse_reply_write(request, piece.size);
        return;
    }
    struct node_op *op = node_op_new(tree, request, file->inode, "write", reply_checked);
    if (op == NULL) {
        text_done(&input);
        return;
    }
    give_input(op, file, input);
    op->file = file;
    op->number = piece.size;
    op->may_go_on = true;
    op->only_checks = true;
    ops_run_for(op, NEED_WRITE, store_value);
}

void ops_value_restart(struct open_file *file)
{
    (void)pthread_mutex_lock(&file->writing);
    value_reset(&file->value);
    (void)pthread_mutex_unlock(&file->writing);
}

/* ---- close(2) and fsync(2) ---- */

static bool reply_stored(struct op *op)
{
    struct open_file *file = node_op_of(op)->file;
    if (op->fuse == NULL)
        return true;
    (void)pthread_mutex_lock(&file->writing);
    kept_value(op->tree, file);
    (void)pthread_mutex_unlock(&file->writing);
    return ops_reply_status(op);
}

/* Stores what was written. `request` is NULL when nobody waits for the answer. */
static void take_value(struct tree *tree, fuse_req_t request, struct open_file *file,
                       const char *verb)
{
    struct text input = {0};
    (void)pthread_mutex_lock(&file->writing);
    enum error refused = file->value.refused;
    bool is_empty = refused != ERROR_NONE || value_is_empty(&file->value);
    if (!is_empty)
        input = copy_value(file);
    value_reset(&file->value);
    (void)pthread_mutex_unlock(&file->writing);
    if (is_empty) {
        (void)ops_reply_error(request, refused);
        return;
    }
    struct node_op *op = node_op_new(tree, request, file->inode, verb, reply_stored);
    if (op == NULL) {
        text_done(&input);
        return;
    }
    give_input(op, file, input);
    op->file = request == NULL ? NULL : file; /* Without an answer to wait for it may be closed. */
    op->op.is_late = request == NULL && file->late.inode != NULL;
    ops_run_for(op, NEED_WRITE, store_value);
}

/* A value whose writer was killed between two pieces. */
static void drop_value(struct tree *tree, struct open_file *file)
{
    char path[1024];
    (void)pthread_mutex_lock(&file->writing);
    value_refuse(&file->value, ERROR_INVALID_REQUEST);
    (void)pthread_mutex_unlock(&file->writing);
    monitor_enter(tree->monitor);
    guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path),
               ERROR_INTERRUPTED, "the writer was killed within a value: nothing was changed");
    monitor_leave(tree->monitor);
}

/* `.tx` gets no flush: each child of a shell that has it open would wait in its exit, for a node
 * that restarts or for another writer's commit. So its last line ends here, as a partition's does.
 */
static void tx_release(struct tree *tree, struct open_file *file)
{
    char path[1024];
    if (tx_awaits_newline(file->tx)) {
        tx_end_line(tree, NULL, file->tx, "close");
        return;
    }
    monitor_enter(tree->monitor);
    if (tx_is_unfinished(file->tx))
        guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path),
                   ERROR_INTERRUPTED,
                   tx_has_inner_return(file->tx)
                       ? TYPED_RETURN_PROBLEM "; the transaction is aborted"
                       : "the file was closed without the line commit: its transaction is aborted");
    monitor_leave(tree->monitor);
}

static bool reply_left(struct op *op)
{
    struct open_file *file = node_op_of(op)->file;
    if (!op->inside)
        monitor_enter(op->tree->monitor);
    late_begin(op->tree, &file->late, file->inode, LATE_RELEASE_MS);
    if (!op->inside)
        monitor_leave(op->tree->monitor);
    /* A signal only ends the check: the value is still there for the release. */
    return ops_reply_error(op->fuse, op->error == ERROR_INTERRUPTED ? ERROR_NONE : op->error) == 0;
}

static void check_nothing(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

/* A close that may not be the last: the value stays for the release, even if the check refuses it
 * now. A command that inherited the file is not told that its piece is no value yet. */
static void leave_value(struct tree *tree, fuse_req_t request, struct open_file *file, pid_t closer)
{
    (void)pthread_mutex_lock(&file->writing);
    enum error refused = file->value.refused;
    struct text input = refused == ERROR_NONE ? copy_value(file) : (struct text){0};
    (void)pthread_mutex_unlock(&file->writing);
    if (refused != ERROR_NONE) {
        (void)ops_reply_error(request, refused);
        return;
    }
    struct node_op *op = node_op_new(tree, request, file->inode, "close", reply_left);
    if (op == NULL) {
        text_done(&input);
        return;
    }
    give_input(op, file, input);
    op->file = file;
    op->only_checks = true;
    ops_run_for(op, NEED_WRITE,
                writer_is_other_process(closer, file->opener) ? check_nothing : store_value);
}

/* close(2) of any descriptor, also of a copy that a shell gave to a command. A value that is no
 * line yet may be gone on with by whoever has the file open still. */
static void ops_flush(fuse_req_t request, fuse_ino_t number, struct fuse_file_info *info)
{
    struct tree *tree = tree_of(request);
    struct open_file *file = file_of(tree, info);
    pid_t closer = fuse_req_ctx(request)->pid;
    if (file->inode->class->is_blob && file->is_writable &&
        ops_file_forbidden(request, number, file, "close", NEED_WRITE))
        return;
    if (file->inode->class->is_blob) {
        blob_flush(tree, request, file, closer);
        return;
    }
    (void)pthread_mutex_lock(&file->writing);
    bool is_begun = !value_is_empty(&file->value) && !value_is_line(&file->value);
    (void)pthread_mutex_unlock(&file->writing);
    if (is_begun && writer_is_killed(closer)) {
        drop_value(tree, file);
        (void)fuse_reply_err(request, 0);
        return;
    }
    enum close_kind kind =
        is_begun ? writer_close_kind(closer, file->opener, file->inode->number) : CLOSE_LAST;
    if (kind == CLOSE_LAST)
        take_value(tree, request, file, "close");
    else if (kind == CLOSE_UNKNOWN)
        leave_value(tree, request, file, closer);
    else
        (void)fuse_reply_err(request, 0);
}

void ops_value_sync(fuse_req_t request, struct open_file *file)
{
    if (file->tx != NULL && tx_awaits_newline(file->tx))
        tx_end_line(tree_of(request), request, file->tx, "fsync");
    else
        take_value(tree_of(request), request, file, "fsync");
}

void ops_value_release(struct tree *tree, struct open_file *file)
{
    if (file->tx != NULL)
        tx_release(tree, file);
    else if (file->value.refused == ERROR_NONE && !value_is_empty(&file->value))
        take_value(tree, NULL, file, "close");
}

void ops_fill_value(struct fuse_lowlevel_ops *ops)
{
    ops->flush = ops_flush;
}
