/* SPDX-License-Identifier: Apache-2.0 */
/* The operator of two clusters sends Mirror requests as `topicfs mirror` does. */
#include "sim/mirrors.h"

#include "handle/cluster/mirror_service.h"
#include "wire/api_mirror.h"

#include <stdio.h>

enum { ORDER_CALL_MS = 8000, REPEAT_MS = 100 };

void order_begin(struct side *side, struct order *order)
{
    order->call = (struct client_call){.cluster = side->cluster, .lane = side->order_lane};
    order->id = ++side->all->order_count;
    cluster_say(side->cluster, "order: %s %s%s", order->verb,
                order->topics != NULL ? order->topics : "",
                order->is_without_source ? " without the source" : "");
}

static void order_send(struct order *order)
{
    struct cluster *cluster = order->call.cluster;
    int32_t node_id = cluster_any_node(cluster), controller = cluster_controller(cluster);
    if (node_id < 0)
        return;
    struct mirror_request *body =
        client_call_open(&order->call, API_MIRROR, 0, node_id, CALL_CONTROL, ORDER_CALL_MS);
    body->verb = slice_of(order->verb);
    body->name = slice_of("other");
    body->order_id = order->id;
    bool sets_topics = order->topics != NULL && strcmp(order->verb, "start") == 0;
    body->topics = slice_of(order->topics != NULL && !sets_topics ? order->topics : "");
    body->accept = slice_of(order->accept != NULL ? order->accept : "");
    body->is_without_source = order->is_without_source;
    body->timeout_ms = order->timeout_ms;
    if (order->rate != NULL || sets_topics) {
        SIDE_ONE(order, body->settings)->key = slice_of(sets_topics ? "topics" : "rate");
        body->settings->value = slice_of(sets_topics ? order->topics : order->rate);
    }
    if (controller >= 0)
        mirroring_shortage(&cluster->nodes[controller], 3);
    client_call_send(&order->call);
}

bool order_is_answered(struct order *order)
{
    struct cluster *cluster = order->call.cluster;
    if (!order->call.is_kept && cluster_now_ms(cluster) >= order->next_ms)
        order_send(order);
    if (!order->call.is_kept || order->call.in_flight)
        return false;
    const struct mirror_response *response = order->call.call.response;
    bool is_final = false;
    if (response != NULL) {
        order->error = error_from_kafka(response->error_code);
        is_final = !response->is_pending && order->error != ERROR_NOT_CONTROLLER;
        (void)snprintf(order->text, sizeof order->text, "%s %s: %.*s", order->verb,
                       response->is_pending ? "is pending" : error_name(order->error),
                       SLICE_PRINT(response->text));
        cluster_say(cluster, "order: %s", order->text);
    }
    client_call_close(&order->call);
    order->next_ms = cluster_now_ms(cluster) + REPEAT_MS;
    return is_final;
}

bool order_try(struct side *side, struct order *order)
{
    order_begin(side, order);
    SIDE_AWAIT(side, order_is_answered(order), "an order has no final answer");
    return order->error == ERROR_NONE ||
           (order->error == ERROR_RESOURCE_NOT_FOUND && strcmp(order->verb, "remove") == 0);
}

void order_give(struct side *side, struct order order)
{
    SIDE_AWAIT(side, order_try(side, &order), order.text);
}

struct mirrored_partition side_note(const struct side_log *log)
{
    const struct catalog *catalog = side_controller(log->side)->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(log->topic));
    if (topic == NULL)
        ledger_fail(log, 0, "the topic is missing");
    return mirrored_partition_of(catalog, &topic->id, log->partition);
}

bool side_is_closed(const struct side_log *log)
{
    const struct catalog *catalog = side_controller(log->side)->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(log->topic));
    return topic != NULL && log->partition < (int32_t)topic->partition_count &&
           mirrored_is_closed(catalog, &topic->id, log->partition);
}

bool side_reports(struct side *side, bool (*holds)(const struct mirror_summary *summary))
{
    for (int i = 0; i < SIDE_NODES; i++) {
        const struct cluster_node *node = &side->cluster->nodes[i];
        const struct mirror_service *service = node->core.broker.mirrors;
        if (node->state != NODE_SERVING || service->summary_count != 1 ||
            !holds(service->summaries))
            return false;
    }
    return true;
}
