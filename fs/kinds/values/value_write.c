/* SPDX-License-Identifier: Apache-2.0 */
/* write(2) to a small file. Shells ignore the result of close(2), which stores the value. So each
 * write that may be its program's last has the value checked, with or without a newline.
 *
 *   write "com" -> fails, but is kept     write "pact\n" -> checked     close -> stored: compact */
#include "fs/kinds/values/store_value.h"
#include "fs/kinds/values/value_file.h"
#include "fs/process/writer.h"
#include "fs/tree/write_room.h"

#include <stdio.h>

#define LOST_REASON "the node restarted within this value, so nothing was changed: write it again"
#define FAILED_REASON                                                                              \
    "an earlier write of this value has failed: open the file again, and write it whole"
#define CONTINUED_REASON "the next write continues the text of this one, so that text may be stored"

static const char *reason_of(const struct open_file *file, enum error error, char out[REASON_BYTES])
{
    if (error == ERROR_INVALID_REQUEST)
        return "a value is written from its beginning: this write starts in the middle; use echo "
               "VALUE > FILE";
    size_t most = file->inode->class->value_bytes_max;
    (void)snprintf(out, REASON_BYTES, "the value is too long: this file takes at most %zu bytes",
                   most == 0 ? VALUE_TEXT_BYTES_MAX : most);
    return error == ERROR_MESSAGE_TOO_LARGE ? out : NULL;
}

/* ---- answers ---- */

/* Under the `writing` lock. */
static void failure_note(const struct open_file *file, enum error error, size_t size)
{
    struct value_file *state = state_of(file);
    bool has_piece = size <= state->value.text.size; /* A close may have taken it meanwhile. */
    if (has_piece && error == ERROR_INTERRUPTED) {
        value_interrupt(&state->value, size);
        state->is_within_line = ends_within_line(written(file));
    } else if (has_piece && state->is_within_line) {
        value_fail(&state->value, error, state->last_position, size);
    } else {
        value_refuse(&state->value, error);
    }
}

static bool reply_checked(struct op *op)
{
    struct node_op *node = node_op_of(op);
    struct open_file *file = node->file;
    if (op->error == ERROR_NONE)
        return reply_written(op->tree, op->fuse, node->number);
    (void)pthread_mutex_lock(&state_of(file)->writing);
    failure_note(file, op->error, node->number);
    value_keep(op->tree, file);
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    return op_reply_status(op);
}

static bool reply_ordered(struct op *op)
{
    struct node_op *node = node_op_of(op);
    value_keep_result(op);
    return op->error == ERROR_NONE ? reply_written(op->tree, op->fuse, node->number)
                                   : op_reply_status(op);
}

/* An order without a newline may have been carried out by its check: see value_order_begin. */
static bool reply_order_checked(struct op *op)
{
    struct value_file *state = state_of(node_op_of(op)->file);
    if (op->error != ERROR_NONE || node_op_of(op)->only_checks)
        return reply_checked(op);
    (void)pthread_mutex_lock(&state->writing);
    value_reset(&state->value);
    state->awaits_newline = true;
    (void)pthread_mutex_unlock(&state->writing);
    return reply_ordered(op);
}

/* Repeats the answer that the previous program had for this write. False: it had none. */
static bool order_answer_again(struct tree *tree, struct fuse_req *request,
                               const struct open_file *file, size_t size)
{
    (void)pthread_mutex_lock(&state_of(file)->writing);
    bool has_answer = state_of(file)->kept.is_taken && is_repeated(file);
    int result = state_of(file)->kept.result;
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    if (has_answer && result == 0)
        (void)reply_written(tree, request, size);
    else if (has_answer)
        (void)reply_errno(tree, request, result);
    return has_answer;
}

/* ---- adding a piece ---- */

/* Takes back the piece of a write that the kernel repeats: with O_APPEND it would be added twice.
 * Under the `writing` lock. */
static void write_begin(const struct open_file *file)
{
    struct value_file *state = state_of(file);
    if (state->kept.is_resolved)
        value_reset(&state->value);
    if (is_repeated(file) && state->kept.size_before < state->value.text.size)
        value_interrupt(&state->value, state->value.text.size - state->kept.size_before);
    state->kept = (struct kept_value){.request = op_asked(), .size_before = state->value.text.size};
}

/* False: the value is refused as a whole, and its memory is free. */
static bool room_find(struct tree *tree, struct fuse_req *request, struct open_file *file,
                      size_t size)
{
    char limit[ACCOUNT_TEXT_BYTES];
    struct value_file *state = state_of(file);
    (void)pthread_mutex_lock(&state->writing);
    size_t lasting = state->value.text.size + size;
    (void)pthread_mutex_unlock(&state->writing);
    /* The other values are short, and a write at any position may begin them anew. */
    if (file->inode->class->value_kind < VALUE_DOCUMENT ||
        write_room_find(tree, request, size, lasting, limit))
        return true;
    (void)pthread_mutex_lock(&state->writing);
    value_done(&state->value);
    value_refuse(&state->value, ERROR_MEMORY_LIMIT);
    value_keep(tree, file);
    (void)pthread_mutex_unlock(&state->writing);
    reply_refusal(tree, request, file->inode, "write", NULL, ERROR_MEMORY_LIMIT, limit);
    return false;
}

static bool ends_done_order(const struct open_file *file, struct slice piece)
{
    (void)pthread_mutex_lock(&state_of(file)->writing);
    bool awaits_newline = state_of(file)->awaits_newline;
    state_of(file)->awaits_newline = false;
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    return awaits_newline && (slice_equals_text(piece, "\n") || slice_equals_text(piece, "\r\n"));
}

/* A script goes on after a command that has failed. A program that has seen its own write fail may
 * as well mean another value, at the same position. Nothing tells which, so it is refused. */
static void continuation_judge(struct tree *tree, struct open_file *file, const struct file_io *io,
                               pid_t thread)
{
    char path[1024];
    struct value_file *state = state_of(file);
    (void)pthread_mutex_lock(&state->writing);
    bool continues =
        !state->value.is_sealed &&
        value_continues_failure(&state->value, (off_t)io->position, io->appends, io->bytes);
    enum error error = state->value.refused;
    pid_t failed_thread = state->last_thread;
    (void)pthread_mutex_unlock(&state->writing);
    if (!continues)
        return;
    pid_t process = writer_process(thread);
    if (process != 0 && process_has_thread(process, failed_thread) && !writer_is_shell(thread)) {
        (void)pthread_mutex_lock(&state->writing);
        state->value.is_sealed = true;
        (void)pthread_mutex_unlock(&state->writing);
        return;
    }
    monitor_enter(tree->monitor);
    guard_note(tree, file->caller, "write", inode_path(file->inode, path, sizeof path), error,
               CONTINUED_REASON);
    monitor_leave(tree->monitor);
}

/* What a write has found in the value. */
struct piece {
    enum error error;
    const char *reason; /* NULL: that of the error. */
    bool is_told;       /* An earlier piece's reason stays the last line of .errors. */
    bool seems_whole;
    bool is_order, ends_order;
    size_t due_size;
    struct text due; /* The text to check or to carry out. */
};

static bool is_order(const struct open_file *file)
{
    const struct inode_class *class = file->inode->class;
    struct slice line;
    return class->value_kind == VALUE_ORDER ||
           (class->is_order != NULL &&
            value_find(written(file), class->value_kind, &line) == NULL && class->is_order(line));
}

/* Under the `writing` lock. */
static struct piece piece_add(struct tree *tree, struct open_file *file, const struct file_io *io)
{
    const struct inode_class *class = file->inode->class;
    struct value_file *state = state_of(file);
    struct value *value = &state->value;
    off_t position = (off_t)io->position;
    /* The door's pieces end anywhere, and its clients get the result of the close. */
    struct piece piece = {.seems_whole =
                              tree->guard.visitors == NULL && !value_piece_is_full(io->bytes.size)};
    write_begin(file);
    value->bytes_max = class->value_bytes_max;
    value->has_lines = class->value_kind >= VALUE_DOCUMENT;
    if (value_stays_refused(value, position, io->appends)) {
        piece.is_told = !value->is_lost;
        piece.reason = LOST_REASON;
    } else if (value->is_sealed &&
               value_continues_failure(value, position, io->appends, io->bytes)) {
        piece.reason = FAILED_REASON;
    }
    value->is_lost = false;
    state->is_within_line = ends_within_line(io->bytes);
    state->last_position = position;
    state->awaits_schema = false;
    state->is_emptied = false;
    piece.error = value_add(value, position, io->appends, io->bytes);
    if (piece.error != ERROR_NONE) {
        value_keep(tree, file);
        return piece;
    }
    state->kept.size_before = value->text.size - io->bytes.size;
    piece.is_order = is_order(file);
    piece.ends_order = piece.is_order && value_is_line(value);
    piece.due_size = value_due_size(value, class->value_kind, io->bytes.size, piece.seems_whole);
    if (piece.due_size > 0)
        text_add_bytes(&piece.due, written(file).data, piece.due_size);
    if (piece.ends_order) /* No close may carry it out again, in the next program either. */
        value_reset(value);
    else
        value_keep_from(tree, file, written(file).size - io->bytes.size);
    return piece;
}

void value_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                 const struct file_io *io)
{
    char reason[REASON_BYTES];
    pid_t thread = request_thread(tree, request);
    if (order_answer_again(tree, request, file, io->bytes.size) ||
        !room_find(tree, request, file, io->bytes.size))
        return;
    if (ends_done_order(file, io->bytes)) {
        (void)reply_written(tree, request, io->bytes.size);
        return;
    }
    continuation_judge(tree, file, io, thread);
    (void)pthread_mutex_lock(&state_of(file)->writing);
    state_of(file)->last_thread = thread;
    struct piece piece = piece_add(tree, file, io);
    (void)pthread_mutex_unlock(&state_of(file)->writing);
    if (piece.is_told) {
        (void)reply_error(tree, request, piece.error);
        return;
    }
    if (piece.error != ERROR_NONE) {
        reply_refusal(tree, request, file->inode, "write", NULL, piece.error,
                      piece.reason != NULL ? piece.reason : reason_of(file, piece.error, reason));
        return;
    }
    struct node_op *op = node_op_new(tree, request, file->inode, "write",
                                     piece.ends_order ? reply_ordered
                                     : piece.is_order ? reply_order_checked
                                                      : reply_checked);
    value_give_input(op, file, piece.due);
    op->file = file;
    op->number = io->bytes.size;
    op->may_go_on = op->only_checks = !piece.ends_order;
    op->seems_whole = piece.seems_whole;
    node_op_run(op, NEED_WRITE, piece.due_size > 0 ? store_value : store_foresee);
}
