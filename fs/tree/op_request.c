/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that an op sends to handlers and to other nodes, and their refusals. */
#include "catalog/mirroring.h"
#include "client/await.h"
#include "fs/tree/rehearse.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

#include <stdio.h>

struct slice node_op_user(const struct node_op *op)
{
    return principal_user(op->op.caller);
}

void *node_op_request(struct node_op *op, int16_t api_key, int16_t version)
{
    struct client_request *request = &op->request;
    client_request_done(request);
    client_request_init(request, op->op.tree->broker, node_op_user(op), api_key, version);
    op->op.asked = request->api;
    rehearse_request(&op->op);
    request->waits_for_handler = true;
    if (op->op.user != NULL)
        request->file_user = slice_of(op->op.user->name);
    return request->body;
}

bool node_op_copy_topic_name(struct node_op *op)
{
    const struct catalog_topic *topic = inode_topic(op->op.tree, op->op.inode);
    if (topic == NULL)
        node_op_done(op, ERROR_STALE);
    else
        (void)snprintf(op->topic_name, sizeof op->topic_name, "%s", topic->name);
    return topic != NULL;
}

bool node_op_send_await(struct node_op *op, int64_t timeout_ms)
{
    (void)client_request_await(&op->procedure, &op->request, timeout_ms);
    return !op->op.complete;
}

const void *node_op_response_await(struct node_op *op)
{
    const struct tree *tree = op->op.tree;
    const struct client_request *request = &op->request;
    /* A node's own handler is asked once, and has its own limit. */
    if (!node_op_send_await(op, tree_answer_wait_ms(tree, 0)))
        return NULL;
    if (request->error == ERROR_NONE)
        return request->response;
    tree_can(tree)->request_fail(op, &request->target, request->error, request->maybe_applied);
    return NULL;
}

/* Kafka has one code for a damaged disk and for one that is only full. The message tells them
 * apart, so that the caller of mkdir(2) sees ENOSPC and not EIO. */
static enum error error_answered(int16_t error_code, struct slice message)
{
    enum error answered = mirrored_error_from_kafka(error_code, message);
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
    return refused_as(
        op, error == ERROR_POLICY_VIOLATION ? tree_can(op->op.tree)->policy_error : error, message);
}
