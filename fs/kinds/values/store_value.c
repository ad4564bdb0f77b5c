/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the value in the written text, and waits for a controller where the class needs one. */
#include "fs/kinds/values/store_value.h"

#include "fs/kinds/values/small_file.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"
#include "handle/proposal.h"

enum { CONTROLLER_RETRY_MS = 50 };

#define NO_CONTROLLER_REASON "the cluster has no controller, so nothing was changed: see .health"

/* Without a controller the change would time out in close(2), where a shell does not see it. */
static bool controller_await(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    op->retry_until_ms =
        executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    while (node_op_refresh_await(op, FOREIGN_BROKERS, SLICE_EMPTY, CONTROLLER_RETRY_MS)) {
        if (broker_controller_id(tree->broker) >= 0)
            return true;
        if (executor_monotonic_ms(tree_executor(tree)) >= op->retry_until_ms) {
            node_op_fail(op, ERROR_REQUEST_TIMED_OUT, NO_CONTROLLER_REASON);
            return false;
        }
        if (!node_op_pause_await(op, CONTROLLER_RETRY_MS))
            return false;
    }
    return false;
}

/* A controller notices the loss of its majority only after seconds. So a command that changes
 * nothing goes through the quorum first: it undrains a node that does not exist. That is needless
 * for the later pieces of a value, and for the door, whose clients get the result of the close. */
static bool majority_await(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct catalog_command command = {.kind = CATALOG_NODE_DRAIN, .node_id = INT32_MAX};
    struct catalog_outcome outcome;
    if (!tree_can(tree)->knows_health || tree->guard.visitors != NULL ||
        op->input.size > op->number || catalog_node_count(tree->broker->catalog) < 2 ||
        catalog_node_find(tree->broker->catalog, command.node_id) != NULL)
        return true;
    int64_t left_ms = op->retry_until_ms - executor_monotonic_ms(tree_executor(tree));
    (void)proposal_await(&op->procedure, tree->broker, &command,
                         left_ms > CONTROLLER_RETRY_MS ? left_ms : CONTROLLER_RETRY_MS, &outcome);
    if (op->op.complete || outcome.error == ERROR_BROKER_ID_NOT_REGISTERED)
        return !op->op.complete;
    if (error_is_retriable(outcome.error))
        node_op_fail(op, ERROR_REQUEST_TIMED_OUT, NO_CONTROLLER_REASON);
    else
        node_op_done(op, outcome.error);
    return false;
}

static void store_run(struct node_op *op)
{
    const struct inode_class *class = op->op.inode->class;
    bool is_order = class->is_order != NULL && class->is_order(op->input);
    if (!op->only_checks || !class->needs_controller || is_order ||
        (controller_await(op) && majority_await(op)))
        class->store_await(op);
}

static void foresee_run(struct node_op *op)
{
    if (controller_await(op))
        node_op_done(op, ERROR_NONE);
}

void store_foresee(struct node_op *op)
{
    struct broker *broker = op->op.tree->broker;
    bool has_controller =
        client_is_fresh(broker, FOREIGN_BROKERS, SLICE_EMPTY, CONTROLLER_RETRY_MS) &&
        broker_controller_id(broker) >= 0;
    if (op->op.inode->class->needs_controller && !has_controller)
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
