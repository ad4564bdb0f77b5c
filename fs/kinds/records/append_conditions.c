/* SPDX-License-Identifier: Apache-2.0 */
/* A write with conditions: that of its file, as in `0@42`, and those of its lines. Such a write is
 * one batch, or it is refused. */
#include "fs/kinds/records/append_op.h"

#include "fs/kinds/records/kinds_state.h"

#include <stdio.h>

/* ---- building ---- */

static enum error write_refuse(struct append_op *op, enum error error, const char *reason)
{
    (void)snprintf(op->reason, sizeof op->reason, "%.480s; nothing is stored", reason);
    return error;
}

enum error append_conditions_start(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    appender->input.condition.is_named = false;
    op->needs_look = false;
    if (!op->is_conditional && !appender->is_conditional)
        return ERROR_NONE;
    op->is_conditional = true;
    op->reason[0] = '\0';
    line_conditions_done(&op->conditions);
    if (!appender->is_conditional)
        return ERROR_NONE;
    return line_conditions_add_checked(
        &op->conditions, (struct write_condition){appender->required_end, SLICE_NULL});
}

enum error append_conditions_take(struct append_op *op, int32_t partition, bool is_placed)
{
    struct record_input *input = &appender_of(op->file)->input;
    if (op->file->is_buffered)
        return write_refuse(op, ERROR_INVALID_REQUEST, CONDITION_BUFFERED_REASON);
    op->is_conditional = true;
    return line_conditions_add(&op->conditions, input, partition, is_placed);
}

enum error append_conditions_refuse_tail(struct append_op *op)
{
    return write_refuse(op, ERROR_INVALID_REQUEST,
                        "a conditional write must end with a newline, or only close(2) could tell "
                        "its result: use echo, and not printf without \\n");
}

enum error append_conditions_end(struct append_op *op, const struct lines_cut *cut)
{
    op->is_conditional |= appender_of(op->file)->input.condition.is_named;
    if (!op->is_conditional)
        return ERROR_NONE;
    for (const struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        if (batch->sent.partition != op->batches->sent.partition)
            return write_refuse(op, ERROR_INVALID_REQUEST,
                                "the lines of a conditional write go to several partitions: write "
                                "them one at a time, or together to .tx");
    }
    if ((op->batches != NULL && op->batches->next != NULL) ||
        (!op->is_whole && append_may_be_cut(op->bytes.size)))
        return write_refuse(op, ERROR_MESSAGE_TOO_LARGE,
                            "a conditional write must be one batch, within max.message.bytes and "
                            "below 1 MiB: write less at a time, or use .tx");
    if (cut->rest.size == 0 || !has_lines(op->op.inode))
        return ERROR_NONE;
    /* Only a program's full buffer is likely to be continued. */
    if (op->bytes.size % WRITER_BUFFER_BYTES_MIN != 0)
        return append_conditions_refuse_tail(op);
    op->needs_look = appender_of(op->file)->is_conditional && op->batches == NULL && !cut->joins;
    return ERROR_NONE;
}

void append_conditions_of_tail(struct append_op *op)
{
    const struct appender *appender = appender_of(op->file);
    if (appender->is_conditional && op->batches != NULL)
        write_conditions_add(&op->batches->conditions,
                             &(struct write_condition){appender->required_end, SLICE_NULL});
}

void append_conditions_stored(const struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    if (!appender->is_conditional || op->batches == NULL)
        return;
    /* The offsets are unknown if the previous program had the answer. Too low an end is safe. */
    const struct partition_append *append = &op->batches->sent.append;
    appender->required_end += append->facts.header.record_count;
    if (append->end_offset > appender->required_end)
        appender->required_end = append->end_offset;
}

/* ---- sending ---- */

static void proof_end(struct append_op *op, enum error error)
{
    if (error != ERROR_NONE) {
        append_refuse(op, write_refuse(op, error, op->proof.reason));
        return;
    }
    op->batches->conditions = op->conditions.checked;
    op->conditions.checked = (struct text){0};
    append_send(op);
}

static void proof_done(struct line_proof *proof, enum error error)
{
    struct append_op *op = container_of(proof, struct append_op, proof);
    if (!op->op.complete)
        proof_end(op, error);
    op_unref(&op->op);
}

void append_conditions_send(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    op->proof = (struct line_proof){.conditions = &op->conditions,
                                    .partition = op->batches->sent.partition,
                                    .caller = op->op.caller,
                                    .id = op->id,
                                    .done = proof_done};
    enum error error = tree->kinds->line_prover->start(tree, op->op.inode, &op->proof);
    if (error == ERROR_PENDING)
        op_ref(&op->op);
    else
        proof_end(op, error);
}

void append_conditions_cancel(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    op_ref(&op->op);
    append_refuse(op, write_refuse(op, tree->closing ? ERROR_CLOSING : ERROR_INTERRUPTED,
                                   "the wait for a key's version was ended"));
    tree->kinds->line_prover->cancel(&op->proof);
    op_unref(&op->op);
}
