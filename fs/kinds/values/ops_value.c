/* SPDX-License-Identifier: Apache-2.0 */
/* The open small file that takes writes: settings, group offsets, commands. Its value is taken at
 * close(2) or fsync(2), whole; at the release where the node cannot tell which close is the last
 * (fs/tree/late.h). value_write.c collects and checks it. */
#include "fs/kinds/values/store_value.h"
#include "fs/kinds/values/value_file.h"
#include "fs/process/writer.h"
#include "fs/tree/close_wait.h"
#include "fs/tree/kept.h"
#include "fs/tree/write_room.h"

enum { KEPT_ANEW_BYTES_MAX = 1024 };

#define EMPTY_REASON "the file is empty, so nothing was registered"

static bool is_schema(const struct open_file *file)
{
    return file->inode->class->value_kind == VALUE_SCHEMA;
}

/* A password is not written down: after a restart its writer is told to begin anew. */
void value_keep_from(struct tree *tree, const struct open_file *file, size_t unchanged)
{
    const struct value *written = &state_of(file)->value;
    struct slice text = slice_from(written->text.bytes, written->text.size);
    struct kept_value value = state_of(file)->kept;
    bool is_secret =
        file->inode->class->value_kind == VALUE_PASSWORD && text.size > 0 && !value.is_resolved;
    value.size = sizeof value;
    value.is_refused = written->refused != ERROR_NONE || is_secret || value.is_resolved;
    bool is_lost = is_secret || (written->refused != ERROR_NONE && written->failed_size == 0);
    value.begin = is_lost ? value_begin_if_lost(written) : written->begin;
    value.unplaced = written->unplaced;
    value.failed_size = is_secret ? 0 : written->failed_size;
    value.failed_at = written->failed_at;
    value.last_thread = state_of(file)->last_thread;
    value.is_sealed = written->is_sealed;
    value.awaits_newline = state_of(file)->awaits_newline;
    write_room_set_lasting(&state_of(file)->counted_bytes, written->text.capacity, text.size);
    if (tree->kept == NULL)
        return;
    kept_begin(tree->kept);
    if (is_schema(file) && unchanged > KEPT_ANEW_BYTES_MAX &&
        unchanged == state_of(file)->kept_size) {
        ledger_add(kept_ledger(tree->kept), (struct ledger_key){KEPT_VALUE, file->kernel_number},
                   slice_from(text.data + unchanged, text.size - unchanged));
        kept_put_with(tree->kept, KEPT_PIECE, file->kernel_number, &value, sizeof value,
                      SLICE_EMPTY);
    } else {
        kept_put_with(tree->kept, KEPT_VALUE, file->kernel_number, &value, sizeof value,
                      is_secret ? SLICE_EMPTY : text);
        kept_drop(tree->kept, KEPT_PIECE, file->kernel_number);
    }
    kept_end(tree->kept);
    state_of(file)->kept_size = text.size;
}

void value_keep(struct tree *tree, const struct open_file *file)
{
    value_keep_from(tree, file, 0);
}

void value_resolve(struct node_op *op, struct slice resolved)
{
    const struct kept_value value = {.size = sizeof value, .is_refused = true, .is_resolved = true};
    if (op->file == NULL || op->only_checks)
        return;
    (void)pthread_mutex_lock(&state_of(op->file)->writing);
    if (value_is_empty(&state_of(op->file)->value)) /* Else another thread has begun the next. */
        kept_put_with(op->op.tree->kept, KEPT_VALUE, op->file->kernel_number, &value, sizeof value,
                      resolved);
    (void)pthread_mutex_unlock(&state_of(op->file)->writing);
}

/* A copy of what was written so far. Under the `writing` lock. */
static struct text copy_value(const struct open_file *file)
{
    struct text copy = {0};
    text_add_bytes(&copy, state_of(file)->value.text.bytes, state_of(file)->value.text.size);
    return copy;
}

void value_give_input(struct node_op *op, const struct open_file *file, struct text input)
{
    op->op.caller = file->caller;
    op->input_text = input;
    op->input = slice_from(input.bytes, input.size);
    op->by_maker = state_of(file)->is_restored;
    op->overwrites = state_of(file)->overwrites;
}

void value_keep_result(struct op *op)
{
    struct open_file *file = node_op_of(op)->file;
    (void)pthread_mutex_lock(&state_of(file)->writing);
    state_of(file)->kept = (struct kept_value){
        .request = op->request, .result = error_to_errno(op->error), .is_taken = true};
    value_keep(op->tree, file);
    (void)pthread_mutex_unlock(&state_of(file)->writing);
}

static void value_truncate(struct node_op *op)
{
    struct open_file *file = op->file;
    if (file != NULL && op->number == 0) {
        (void)pthread_mutex_lock(&state_of(file)->writing);
        value_reset(&state_of(file)->value);
        state_of(file)->kept = (struct kept_value){0};
        state_of(file)->is_emptied = file->inode->class->stores_emptying;
        value_keep(op->op.tree, file);
        (void)pthread_mutex_unlock(&state_of(file)->writing);
    }
    op->truncated(op);
}

/* ---- close(2) and fsync(2) ---- */

static bool reply_stored(struct op *op)
{
    if (op->fuse == NULL)
        return true;
    value_keep_result(op);
    return op_reply_status(op);
}

/* Stores what was written. `request` is NULL when nobody waits for the answer. */
static void take_value(struct tree *tree, struct fuse_req *request, struct open_file *file,
                       const char *verb)
{
    struct text input = {0};
    (void)pthread_mutex_lock(&state_of(file)->writing);
    const struct kept_value was = state_of(file)->kept;
    int result = was.is_taken && is_repeated(file) ? was.result
                                                   : error_to_errno(state_of(file)->value.refused);
    bool is_empty = result != 0 || value_is_empty(&state_of(file)->value);
    if (!is_empty)
        input = copy_value(file);
    value_reset(&state_of(file)->value);
    state_of(file)->kept =
        (struct kept_value){.request = op_asked(), .result = result, .is_taken = is_empty};
    if (is_empty || request == NULL) /* A release that the kernel repeats finds no value. */
        value_keep(tree, file);
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    if (is_empty) {
        (void)reply_errno(tree, request, result);
        return;
    }
    struct node_op *op = node_op_new(tree, request, file->inode, verb, reply_stored);
    value_give_input(op, file, input);
    op->file = request == NULL ? NULL : file; /* Without an answer to wait for it may be closed. */
    op->is_resolved = was.is_resolved;
    op->op.is_late = request == NULL;
    node_op_run(op, NEED_WRITE, store_value);
}

/* Whether its writer may go on with the value. A refused value stays refused for that long, or its
 * rest would be taken for a whole one. Under the `writing` lock. */
static bool is_unfinished(const struct open_file *file)
{
    const struct value_file *state = state_of(file);
    return (!value_is_empty(&state->value) || state->value.refused != ERROR_NONE) &&
           !state->kept.is_resolved &&
           (state->is_within_line || file->inode->class->value_kind >= VALUE_DOCUMENT);
}

static void close_note(struct tree *tree, struct open_file *file, enum error error, const char *why)
{
    char path[1024];
    monitor_enter(tree->monitor);
    guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path), error, why);
    monitor_leave(tree->monitor);
}

static void value_abandon(struct tree *tree, struct open_file *file)
{
    (void)pthread_mutex_lock(&state_of(file)->writing);
    bool drops = is_unfinished(file) && !value_is_empty(&state_of(file)->value);
    if (drops) {
        value_refuse(&state_of(file)->value, ERROR_INVALID_REQUEST);
        value_keep(tree, file);
    }
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    if (drops)
        close_note(tree, file, ERROR_INTERRUPTED,
                   "the writer was killed within a value: nothing was changed");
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
    return reply_error(op->tree, op->fuse, op->error == ERROR_INTERRUPTED ? ERROR_NONE : op->error);
}

static void check_nothing(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

/* A close that may not be the last: the value stays for the release, even if the check refuses it
 * now. A command that inherited the file is not told that its piece is no value yet. */
static void leave_value(struct tree *tree, struct fuse_req *request, struct open_file *file,
                        pid_t closer)
{
    (void)pthread_mutex_lock(&state_of(file)->writing);
    enum error refused = state_of(file)->value.refused;
    struct text input = refused == ERROR_NONE ? copy_value(file) : (struct text){0};
    state_of(file)->kept.is_left = refused == ERROR_NONE;
    value_keep(tree, file);
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    if (refused != ERROR_NONE) {
        (void)reply_error(tree, request, refused);
        return;
    }
    struct node_op *op = node_op_new(tree, request, file->inode, "close", reply_left);
    value_give_input(op, file, input);
    op->file = file;
    op->only_checks = true;
    node_op_run(op, NEED_WRITE,
                writer_is_other_process(closer, file->opener) ? check_nothing : store_value);
}

/* A child that is being started will write nothing. */
static bool leaves_empty(struct tree *tree, struct open_file *file, pid_t closer)
{
    enum close_kind kind = open_file_close_kind(tree, file, closer, 0);
    return kind == CLOSE_LAST || kind == CLOSE_BEFORE_EXEC;
}

/* A failed export leaves an empty file, and its copy must not look like a success. */
static bool refuse_if_empty(struct tree *tree, struct fuse_req *request, struct open_file *file,
                            pid_t closer)
{
    if (!state_of(file)->awaits_schema || !leaves_empty(tree, file, closer))
        return false;
    state_of(file)->awaits_schema = false;
    reply_refusal(tree, request, file->inode, "close", NULL, ERROR_INVALID_RECORD, EMPTY_REASON);
    return true;
}

/* An editor empties `.acls` when its last line is deleted. The store must see that, because the
 * rule stays. So it gets an empty line. False: this close does not leave the file emptied. */
static bool take_if_emptied(struct tree *tree, struct fuse_req *request, struct open_file *file,
                            pid_t closer)
{
    if (!state_of(file)->is_emptied || !leaves_empty(tree, file, closer))
        return false;
    enum error error = ERROR_NONE;
    (void)pthread_mutex_lock(&state_of(file)->writing);
    if (atomic_exchange(&state_of(file)->is_emptied, false))
        error = value_add(&state_of(file)->value, 0, true, slice_of("\n"));
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    if (error == ERROR_NONE)
        take_value(tree, request, file, "close");
    else
        (void)reply_error(tree, request, error);
    return true;
}

/* close(2) of any descriptor, also of a copy that a shell gave to a command. */
static void value_flush(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    pid_t closer = request_thread(tree, request);
    if (refuse_if_empty(tree, request, file, closer) ||
        take_if_emptied(tree, request, file, closer))
        return;
    (void)pthread_mutex_lock(&state_of(file)->writing);
    bool may_go_on = is_unfinished(file);
    enum error refused = state_of(file)->value.refused;
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    if (may_go_on && writer_is_killed(closer)) {
        value_abandon(tree, file);
        (void)reply_error(tree, request, ERROR_NONE);
        return;
    }
    if (may_go_on && refused != ERROR_NONE) {
        (void)reply_error(tree, request, refused);
        return;
    }
    enum close_kind kind = may_go_on ? close_kind_or_wait(tree, request, file, 0) : CLOSE_LAST;
    if (kind == CLOSE_LAST)
        take_value(tree, request, file, "close");
    else if (kind == CLOSE_UNKNOWN)
        leave_value(tree, request, file, closer);
    else if (kind == CLOSE_OF_COPY)
        (void)reply_error(tree, request, ERROR_NONE);
}

static void value_fsync(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    take_value(tree, request, file, "fsync");
}

static void value_conclude(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    if (value_is_empty(&state_of(file)->value) && !state_of(file)->kept.is_taken)
        reply_refusal(tree, request, file->inode, "close", NULL, ERROR_INVALID_REQUEST,
                      "the input is empty, so nothing was changed");
    else
        take_value(tree, request, file, "close");
}

static void value_release(struct tree *tree, struct open_file *file)
{
    if (state_of(file)->awaits_schema) /* No close was known to be the last. */
        close_note(tree, file, ERROR_INVALID_RECORD, EMPTY_REASON);
    if (state_of(file)->value.refused == ERROR_NONE && !value_is_empty(&state_of(file)->value))
        take_value(tree, NULL, file, "close");
}

/* ---- opening, and the hand-over ---- */

static void value_init(struct open_file *file)
{
    (void)pthread_mutex_init(&state_of(file)->writing,
                             NULL); /* Cannot fail with default attributes. */
}

static void value_open(struct node_op *op, struct inode *inode)
{
    struct open_file *file = open_file_begin(op, inode);
    if (file == NULL)
        return;
    state_of(file)->is_restored = (op->flags & O_EXCL) != 0;
    state_of(file)->overwrites = (op->flags & O_APPEND) == 0;
    state_of(file)->awaits_schema = is_schema(file) && (op->flags & (O_TRUNC | O_APPEND)) != 0;
    state_of(file)->is_emptied = inode->class->stores_emptying && (op->flags & O_TRUNC) != 0;
    small_file_render(op);
}

static void value_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    (void)tree;
    saved->is_restored = state_of(file)->is_restored;
}

static enum error value_resume(struct tree *tree, struct open_file *file,
                               const struct kept_file *saved)
{
    struct kept_value was;
    struct value *value = &state_of(file)->value;
    struct slice text =
        kept_read(kept_left(tree->kept, KEPT_VALUE, file->kernel_number), &was, sizeof was);
    state_of(file)->is_restored = saved->is_restored;
    if (slice_is_null(text))
        return ERROR_NONE;
    struct slice newer = kept_left(tree->kept, KEPT_PIECE, file->kernel_number);
    if (!slice_is_null(newer))
        (void)kept_read(newer, &was, sizeof was);
    text_add_bytes(&value->text, text.data, text.size);
    value->begin = was.begin;
    value->unplaced = was.unplaced;
    state_of(file)->kept = was;
    value->is_sealed = was.is_sealed;
    state_of(file)->awaits_newline = was.awaits_newline;
    state_of(file)->last_thread = was.last_thread;
    bool has_failed = was.failed_size > 0 && was.failed_size <= value->text.size;
    if (has_failed)
        value_fail(value, ERROR_INVALID_REQUEST, was.failed_at, was.failed_size);
    value->is_lost = (was.is_refused && !was.is_resolved && !has_failed) || value->text.failed;
    state_of(file)->is_within_line = value->is_lost || ends_within_line(text);
    if (value->is_lost)
        value_refuse(value, ERROR_INVALID_REQUEST);
    else if (was.is_left)
        late_begin(tree, &file->late, file->inode, REPEATED_RELEASE_MS);
    value_keep(tree, file);
    return ERROR_NONE;
}

static void value_file_done(struct tree *tree, struct open_file *file)
{
    (void)tree;
    value_done(&state_of(file)->value);
    write_room_set_lasting(&state_of(file)->counted_bytes, 0, 0);
    (void)pthread_mutex_destroy(&state_of(file)->writing);
}

static size_t value_held_bytes(struct open_file *file)
{
    (void)pthread_mutex_lock(&state_of(file)->writing);
    size_t size = state_of(file)->value.text.capacity;
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    return size;
}

const struct file_ops value_file_ops = {
    .name = "value",
    .state_size = sizeof(struct value_file),
    .has_own_inodes = true,
    .init = value_init,
    .open = value_open,
    .truncate = value_truncate,
    .held_bytes = value_held_bytes,
    .read = small_file_read,
    .write = value_write,
    .fsync = value_fsync,
    .flush = value_flush,
    .abandon = value_abandon,
    .release = value_release,
    .conclude = value_conclude,
    .save = value_save,
    .resume = value_resume,
    .done = value_file_done,
};
