/* SPDX-License-Identifier: Apache-2.0 */
/* A full buffer that only begins a line of `N@OFFSET`. Its newline may follow, or the close may end
 * it, and shells ignore the result of that. So the write looks at the partition, and fails if the
 * condition has lost already. The leader still decides when the line is stored. */
#include "fs/kinds/records/append_op.h"

#include "base/memory.h"
#include "client/produce.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/reason.h"
#include "fs/sources/text_position.h"

#include <stdio.h>

struct condition_look {
    struct source_find find;
    struct append_op *op;
};

/* The line began in this write, so none of it stays. */
static void line_refuse(struct append_op *op, enum error error, const char *cause)
{
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    lines_drop_kept(&appender->lines);
    (void)pthread_mutex_unlock(&appender->writing);
    if (error == ERROR_INVALID_REQUIRED_ACKS)
        (void)snprintf(op->reason, sizeof op->reason, "%s", CONDITION_ACKS_REASON);
    else
        (void)snprintf(op->reason, sizeof op->reason, "%.480s; nothing is stored",
                       cause != NULL ? cause : error_text(error));
    append_refuse(op, error);
}

/* In the words that the leader's refusal would have. */
static void condition_refuse(struct append_op *op, enum error error, int64_t offset)
{
    char reason[REASON_BYTES];
    struct text refusal = {0};
    (void)client_conditions_refusal(error, offset, &refusal);
    const char *cause = reason_of_condition(error, &refusal, reason);
    text_done(&refusal);
    line_refuse(op, error, cause);
}

/* Markers have no text. An open transaction begins with a record, and holds the stable offset. */
static void place_judge(struct append_op *op, const struct source_place *place)
{
    const struct source_extent extent = inode_extent(op->op.tree, op->op.inode);
    const struct partition_offsets *log = &extent.offsets;
    bool has_transaction =
        log->last_stable_offset >= place->value && log->last_stable_offset < log->high_watermark;
    if (place->value < log->log_start_offset || place->value > log->high_watermark)
        condition_refuse(op, ERROR_OFFSET_OUT_OF_RANGE, place->value);
    else if (text_is_before(place->text, extent.text_end))
        condition_refuse(op, ERROR_DUPLICATE_RESOURCE, place->offset);
    else if (has_transaction)
        condition_refuse(op, ERROR_DUPLICATE_RESOURCE, log->last_stable_offset);
    else
        append_send(op);
}

static void looked(struct source_find *find)
{
    char reason[REASON_BYTES];
    struct condition_look *look = container_of(find, struct condition_look, find);
    struct append_op *op = look->op;
    const struct inode *inode = op->op.inode;
    const struct source_place place = find->places[0];
    enum error error = find->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : find->error;
    source_find_stop(find);
    memory_free(look);
    op->op.cancel = append_cancel;
    if (error == ERROR_NONE)
        place_judge(op, &place);
    else
        line_refuse(op, error, reason_of_records(op->op.tree, inode, inode->index, error, reason));
}

static void look_cancel(struct op *cancelled)
{
    struct append_op *op = container_of(cancelled, struct append_op, op);
    struct condition_look *look = op->context;
    source_find_stop(&look->find);
    memory_free(look);
    line_refuse(op, cancelled->tree->closing ? ERROR_CLOSING : ERROR_INTERRUPTED,
                "the wait for the partition's end was ended");
}

static void look_start(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    struct appender *appender = appender_of(op->file);
    struct condition_look *look = memory_new(sizeof *look);
    look->op = op;
    look->find = (struct source_find){.source = source_of(tree, op->op.inode),
                                      .place_count = 1,
                                      .places = {{.kind = SOURCE_OFFSET}},
                                      .timeout_ms = tree->options.write_timeout_ms,
                                      .allowed_lag = LAG_NONE,
                                      .done = looked};
    (void)pthread_mutex_lock(&appender->writing);
    look->find.places[0].value = appender->required_end;
    (void)pthread_mutex_unlock(&appender->writing);
    op->context = look;
    op->op.cancel = look_cancel;
    source_find_start(&look->find);
}

void append_conditions_look(struct append_op *op)
{
    char lack[GUARD_REASON_BYTES];
    struct tree *tree = op->op.tree;
    enum error error = guard_check(tree, op->op.caller, op->op.inode, NEED_READ, lack);
    if (error != ERROR_NONE)
        line_refuse(op, error, lack);
    else if (tree->options.acks != -1 && !op->is_durable)
        line_refuse(op, ERROR_INVALID_REQUIRED_ACKS, NULL);
    else if (tree_text_is_offsets(tree)) /* Only topicfs checks conditions. */
        condition_refuse(op, ERROR_UNSUPPORTED_VERSION, -1);
    else
        look_start(op);
}
