/* SPDX-License-Identifier: Apache-2.0 */
/* .health of a mount without a node. Every broker is asked, because one that no file has needed yet
 * may be out of reach too. */
#include "client/await.h"
#include "client/gather.h"
#include "fs/kinds/status/status.h"
#include "fs/tree/refresh.h"
#include "handle/ask/backend.h"
#include "handle/broker.h"
#include "health/lines.h"
#include "wire/api_metadata.h"

enum { METADATA_VERSION = 12 };

struct probes {
    struct client_gather gather;
    struct node_op *op;
};

static void silence_add(struct health_lines *lines, struct node_op *op,
                        const struct client_request *request)
{
    struct broker *broker = op->op.tree->broker;
    const struct catalog_node *node = catalog_node_find(broker->catalog, request->target.node_id);
    bool is_any = request->target.kind == CLIENT_TO_ANY_NODE;
    if (request->error == ERROR_NONE || (node == NULL && !is_any)) /* It has left the cluster. */
        return;
    struct text *finding = health_add(lines, HEALTH_NOT_REACHED);
    if (client_trouble_add(broker, &request->target, finding))
        return;
    if (is_any)
        text_add(finding, "%s: no answer in time", op->op.tree->source);
    else
        text_add(finding, "broker %d at %s:%d: no answer in time", node->id, node->host,
                 node->port);
}

static void probe_send(struct probes *probes, struct client_target target)
{
    struct client_request *request =
        client_gather_add(&probes->gather, API_METADATA, METADATA_VERSION);
    struct metadata_request *body = request->body;
    body->topics = WIRE_EMPTY;
    body->allow_auto_topic_creation = false;
    request->target = target;
    request->should_retry = client_never_retry;
    client_gather_send(request, probes->op->op.tree->options.answer_timeout_ms);
}

void foreign_health_await(struct node_op *op)
{
    struct probes probes = {.op = op};
    /* Not waited for: the known brokers are of most interest when none answers. */
    tree_refresh_soon(op->op.tree, FOREIGN_BROKERS, SLICE_NULL, REFRESH_LISTING_MS);
    client_gather_init(&probes.gather, op->op.tree->broker, SLICE_NULL);
    catalog_for_nodes(node, op->op.tree->broker->catalog)
        probe_send(&probes, client_to_node(node->id));
    if (list_empty(&probes.gather.requests))
        probe_send(&probes, (struct client_target){.kind = CLIENT_TO_ANY_NODE});
    if (client_gather_await(&op->procedure, &probes.gather) == ERROR_NONE) {
        struct health_lines lines = {0};
        list_each(struct client_request, request, &probes.gather.requests, link)
            silence_add(&lines, op, request);
        health_lines_write(&lines, &op->text);
        health_lines_done(&lines);
        node_op_done(op, ERROR_NONE);
    }
    client_gather_done(&probes.gather);
}
