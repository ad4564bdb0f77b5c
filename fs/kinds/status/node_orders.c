/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the orders of .brokers/N/.ctl that node N carries out itself, and sends them there. */
#include "fs/formats/name.h"
#include "fs/formats/selector.h"
#include "fs/kinds/status/status.h"
#include "fs/sources/lag.h"
#include "handle/broker.h"
#include "wire/api_delete_records.h"

#include <string.h>

enum { ORDER_BYTES = 400, DELETE_RECORDS_VERSION = 2, ANSWER_MS = 600000 };
/* The order ends by itself, because a forgotten one would shorten reads in the next outage. */
enum { STALE_MS = 3600000 };

static const char loss_verb[] = "accept-loss", copy_verb[] = "copy-anew";
static const char allow_verb[] = "allow-stale", refuse_verb[] = "refuse-stale";

bool node_order_is_meant(struct slice input)
{
    return slice_starts_with(input, loss_verb) || slice_starts_with(input, copy_verb) ||
           slice_equals_text(input, "scrub") || slice_equals_text(input, allow_verb) ||
           slice_equals_text(input, refuse_verb);
}

/* Splits "VERB TOPIC/REST" in `text`, and returns the rest. NULL: the order has another form. */
static char *topic_parse(struct slice input, const char *verb, char text[ORDER_BYTES],
                         struct slice *ret_topic)
{
    if (input.size >= ORDER_BYTES || memchr(input.data, '\0', input.size) != NULL)
        return NULL;
    memcpy(text, input.data, input.size);
    text[input.size] = '\0';
    char *topic = text + strlen(verb) + 1;
    char *slash = topic[-1] == ' ' ? strchr(topic, '/') : NULL;
    if (slash == NULL || slash == topic)
        return NULL;
    *slash = '\0';
    *ret_topic = slice_of(topic);
    return slash + 1;
}

static bool copy_parse(struct slice input, char text[ORDER_BYTES],
                       struct delete_records_request *body)
{
    const char *partition = topic_parse(input, copy_verb, text, &body->copied_topic);
    return partition != NULL && name_to_partition(partition, &body->loss_partition);
}

static bool loss_parse(struct slice input, char text[ORDER_BYTES],
                       struct delete_records_request *body)
{
    char *partition = topic_parse(input, loss_verb, text, &body->loss_topic);
    char *at = partition == NULL ? NULL : strchr(partition, '@');
    if (at == NULL)
        return false;
    *at = '\0';
    struct selector from, to;
    bool has_end;
    if (!name_to_partition(partition, &body->loss_partition) ||
        !selector_parse_range(at + 1, 0, &from, &to, &has_end) || !has_end ||
        from.kind != SELECTOR_OFFSET || to.kind != SELECTOR_OFFSET)
        return false;
    body->loss_offset = from.value;
    body->loss_end_offset = to.value;
    return true;
}

/* Returns the node to ask next, or -1 if the op is complete. */
static int32_t order_send_await(struct node_op *op, int32_t node_id)
{
    char text[ORDER_BYTES];
    struct delete_records_request *body =
        node_op_request(op, API_DELETE_RECORDS, DELETE_RECORDS_VERSION);
    body->scrubs = slice_starts_with(op->input, "scrub");
    if (slice_starts_with(op->input, copy_verb) && !copy_parse(op->input, text, body)) {
        node_op_fail(op, ERROR_INVALID_REQUEST, "write copy-anew TOPIC/PARTITION");
        return -1;
    }
    if (slice_starts_with(op->input, loss_verb) && !loss_parse(op->input, text, body)) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "write accept-loss TOPIC/PARTITION@FROM:TO, as .health shows it");
        return -1;
    }
    if (!value_order_begin(op, !body->scrubs))
        return -1;
    op->request.target = client_to_node(node_id);
    op->request.should_retry = client_never_retry;
    if (!node_op_send_await(op, ANSWER_MS))
        return -1;
    const struct delete_records_response *response = op->request.response;
    /* The lead may have moved to a replica with the same holes since .health gave the order. */
    if (op->request.error == ERROR_NONE && node_id == op->op.inode->index &&
        response->loss_leader >= 0 && response->loss_leader != node_id)
        return response->loss_leader;
    if (op->request.error != ERROR_NONE)
        node_op_fail(op, op->request.error, "node %d has not answered: see its .health", node_id);
    else if (!node_op_refused(op, response->loss_error_code, response->loss_error_message))
        node_op_done(op, ERROR_NONE);
    return -1;
}

/* It needs no other node, and changes only the mount that takes it. */
static void stale_order(struct node_op *op, bool allows)
{
    struct tree *tree = op->op.tree;
    if (tree->guard.visitors != NULL || !tree_can(tree)->has_replicas) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "only a node's own mount takes this order: use TOPICFS_STALE=true with "
                     "topicfs files, or stale=true with HTTP");
    } else if (op->op.inode->index != tree->broker->node_id) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "this is the mount of node %d: write the order to .brokers/%d/.ctl",
                     tree->broker->node_id, tree->broker->node_id);
    } else {
        if (!op->only_checks)
            sources_allow_stale(tree, allows ? STALE_MS : 0);
        node_op_done(op, ERROR_NONE);
    }
}

void node_order_await(struct node_op *op)
{
    if (slice_equals_text(op->input, allow_verb) || slice_equals_text(op->input, refuse_verb)) {
        stale_order(op, slice_equals_text(op->input, allow_verb));
        return;
    }
    int32_t leader = order_send_await(op, op->op.inode->index);
    if (leader >= 0)
        (void)order_send_await(op, leader);
}
