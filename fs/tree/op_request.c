/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that an op sends to handlers and to other nodes, and their refusals. */
#include "base/assertion.h"
#include "base/memory.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

/* False: the op is complete. */
static bool ask_prepare(struct node_op *op, struct ask *ask, int16_t api_key, int16_t version)
{
    enum error error = ask_init(ask, op->op.tree, op->op.caller, api_key, version);
    op->op.asked = ask->request.api;
    if (op->op.user != NULL)
        ask->request.requester.file_user = slice_of(op->op.user->name);
    if (error == ERROR_UNSUPPORTED_VERSION)
        node_op_fail(op, error, "%s is not in this build", ask->request.api->name);
    else if (error != ERROR_NONE)
        node_op_done(op, error);
    return error == ERROR_NONE;
}

bool node_op_request(struct node_op *op, int16_t api_key, int16_t version)
{
    if (op->has_ask)
        ask_done(&op->ask);
    op->has_ask = true;
    return ask_prepare(op, &op->ask, api_key, version);
}

static void node_op_answered(struct ask *ask)
{
    struct node_op *op = container_of(ask, struct node_op, ask);
    if (!op->op.complete)
        op->answered(op);
    op_unref(&op->op);
}

void node_op_ask(struct node_op *op, int32_t node_id, int64_t timeout_ms,
                 void (*answered)(struct node_op *op))
{
    op->answered = answered;
    op->ask.done = node_op_answered;
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    ask_start(&op->ask, node_id, timeout_ms);
}

static void node_op_answered_here(struct ask *ask)
{
    struct node_op *op = container_of(ask, struct node_op, ask);
    if (!op->op.complete && ask->error != ERROR_NONE)
        node_op_done(op, ask->error);
    node_op_answered(ask);
}

void node_op_start(struct node_op *op, void (*answered)(struct node_op *op))
{
    op->answered = answered;
    op->ask.done = node_op_answered_here;
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    ask_start(&op->ask, op->op.tree->broker->node_id, 0);
}

/* ---- several requests at once ---- */

void node_op_gather_clear(struct node_op *op)
{
    ASSERT(op->asks_running == 0);
    for (struct list *link; (link = list_take(&op->asks)) != NULL;) {
        struct ask *ask = container_of(link, struct ask, link);
        ask_done(ask);
        memory_free(ask);
    }
}

struct ask *node_op_gather_add(struct node_op *op, int16_t api_key, int16_t version,
                               int32_t node_id)
{
    struct ask *ask = memory_allocate(sizeof *ask);
    if (ask == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return NULL;
    }
    bool ready = ask_prepare(op, ask, api_key, version);
    ask->node_id = node_id;
    list_push(&op->asks, &ask->link);
    return ready ? ask : NULL;
}

static void node_op_gathered(struct ask *ask)
{
    struct node_op *op = ask->context;
    if (--op->asks_running == 0 && !op->op.complete)
        op->gathered(op);
    op_unref(&op->op);
}

void node_op_gather(struct node_op *op, int64_t timeout_ms, void (*gathered)(struct node_op *op))
{
    ASSERT(op->asks_running == 0);
    op->gathered = gathered;
    list_for_each(link, &op->asks)
    {
        struct ask *ask = container_of(link, struct ask, link);
        if (ask->done != NULL)
            continue; /* Gathered before. */
        ask->context = op;
        ask->done = node_op_gathered;
        op->asks_running++;
        atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
        ask_start(ask, ask->node_id, timeout_ms);
    }
    if (op->asks_running == 0)
        gathered(op);
}

/* Kafka has one code for a damaged disk and for one that is only full. The message tells them
 * apart, so that the caller of mkdir(2) sees ENOSPC and not EIO. */
static enum error error_answered(int16_t error_code, struct slice message)
{
    enum error answered = error_from_kafka(error_code);
    for (int i = 0; answered == ERROR_STORAGE && i < ERROR_COUNT; i++) {
        enum error error = (enum error)i;
        if (error_is_shortage(error) && slice_equals_text(message, error_text(error)))
            return error;
    }
    return answered;
}

static bool refused_as(struct node_op *op, enum error error, struct slice message)
{
    if (error == ERROR_NONE)
        return false;
    if (slice_is_null(message) || message.size == 0 ||
        slice_equals_text(message, error_text(error)))
        node_op_done(op, error);
    else
        node_op_fail(op, error, "%.*s", SLICE_PRINT(message));
    return true;
}

bool node_op_refused(struct node_op *op, int16_t error_code, struct slice message)
{
    return refused_as(op, error_answered(error_code, message), message);
}

bool node_op_creation_refused(struct node_op *op, int16_t error_code, struct slice message)
{
    enum error error = error_answered(error_code, message);
    return refused_as(op, error == ERROR_POLICY_VIOLATION ? ERROR_QUOTA_EXCEEDED : error, message);
}
