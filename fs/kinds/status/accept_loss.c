/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the order accept-loss of .brokers/N/.ctl, and sends it to that node. */
#include "fs/formats/name.h"
#include "fs/formats/selector.h"
#include "fs/kinds/status/status.h"
#include "wire/api_delete_records.h"

#include <string.h>

enum { ORDER_BYTES = 400, DELETE_RECORDS_VERSION = 2, ANSWER_MS = 600000 };

static const char verb[] = "accept-loss";

bool accept_loss_is_meant(struct slice input)
{
    return input.size >= strlen(verb) && memcmp(input.data, verb, strlen(verb)) == 0;
}

/* The topic in `body` points into `text`. */
static bool order_parse(struct slice input, char text[ORDER_BYTES],
                        struct delete_records_request *body)
{
    if (input.size >= ORDER_BYTES || memchr(input.data, '\0', input.size) != NULL)
        return false;
    memcpy(text, input.data, input.size);
    text[input.size] = '\0';
    char *topic = text + sizeof verb;
    char *slash = topic[-1] == ' ' ? strchr(topic, '/') : NULL;
    char *at = slash == NULL ? NULL : strchr(slash, '@');
    if (at == NULL || slash == topic)
        return false;
    *slash = *at = '\0';
    struct selector from, to;
    bool has_end;
    if (!name_to_partition(slash + 1, &body->loss_partition) ||
        !selector_parse_range(at + 1, 0, &from, &to, &has_end) || !has_end ||
        from.kind != SELECTOR_OFFSET || to.kind != SELECTOR_OFFSET)
        return false;
    body->loss_topic = slice_of(topic);
    body->loss_offset = from.value;
    body->loss_end_offset = to.value;
    return true;
}

void accept_loss_await(struct node_op *op)
{
    char text[ORDER_BYTES];
    struct delete_records_request *body =
        node_op_request(op, API_DELETE_RECORDS, DELETE_RECORDS_VERSION);
    if (body == NULL)
        return;
    if (!order_parse(op->input, text, body)) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "write accept-loss TOPIC/PARTITION@FROM:TO, as .health shows it");
        return;
    }
    if (op->only_checks) {
        node_op_done(op, ERROR_NONE);
        return;
    }
    op->request.target = client_to_node(op->op.inode->index);
    op->request.should_retry = client_never_retry;
    if (!node_op_send_await(op, ANSWER_MS))
        return;
    const struct delete_records_response *response = op->request.response;
    if (op->request.error != ERROR_NONE)
        node_op_fail(op, op->request.error, "node %d has not answered: see its .health",
                     op->op.inode->index);
    else if (!node_op_refused(op, response->loss_error_code, response->loss_error_message))
        node_op_done(op, ERROR_NONE);
}
