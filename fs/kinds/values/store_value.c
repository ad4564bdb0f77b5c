/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the value in the written text, and waits for a controller where the class needs one. */
#include "fs/kinds/values/store_value.h"

#include "fs/kinds/values/small_file.h"
#include "handle/broker.h"

enum { CONTROLLER_RETRY_MS = 50 };

/* Without a controller the change would time out in close(2), where a shell does not see it. */
static bool controller_await(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    op->retry_until_ms =
        executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    while (broker_controller_id(tree->broker) < 0) {
        if (executor_monotonic_ms(tree_executor(tree)) >= op->retry_until_ms) {
            node_op_fail(op, ERROR_REQUEST_TIMED_OUT,
                         "the cluster has no controller, so nothing was changed: see .health");
            return false;
        }
        if (!node_op_pause_await(op, CONTROLLER_RETRY_MS))
            return false;
    }
    return true;
}

static void store_run(struct node_op *op)
{
    const struct inode_class *class = op->op.inode->class;
    bool is_order = class->is_order != NULL && class->is_order(op->input);
    if (!op->only_checks || !class->needs_controller || is_order || controller_await(op))
        class->store_await(op);
}

static void foresee_run(struct node_op *op)
{
    if (controller_await(op))
        node_op_done(op, ERROR_NONE);
}

void store_foresee(struct node_op *op)
{
    if (op->op.inode->class->needs_controller && broker_controller_id(op->op.tree->broker) < 0)
        node_op_spawn(op, foresee_run);
    else
        node_op_done(op, ERROR_NONE);
}

bool value_order_begin(struct node_op *op, bool takes_words)
{
    if (!op->only_checks)
        return true;
    if (!op->seems_whole) {
        node_op_done(op, ERROR_NONE);
    } else if (takes_words) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "end this order with a newline, as echo does: more text could change its "
                     "meaning, so nothing was done");
    } else {
        op->only_checks = false;
    }
    return !op->op.complete;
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

void store_value(struct node_op *op)
{
    const struct inode_class *class = op->op.inode->class;
    struct slice value = op->input;
    const char *problem = op->is_resolved ? NULL : value_find(op->input, class->value_kind, &value);
    if (op->input_text.failed) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    } else if (problem != NULL) {
        node_op_fail(op, ERROR_INVALID_REQUEST, "%s", problem);
    } else if (slice_is_null(value)) {
        node_op_done(op, ERROR_NONE);
    } else {
        input_set(op, value);
        node_op_spawn(op, store_run);
    }
}
