/* SPDX-License-Identifier: Apache-2.0 */
/* The nodes and brokers that calls go to: their links, their addresses, and reports about them. */
#include "base/memory.h"
#include "base/report.h"
#include "transport/state.h"

#include <stdio.h>
#include <string.h>

struct peer_node *peer_node_find(struct peers *peers, int32_t node_id, const char *host,
                                 uint16_t port)
{
    list_each(struct peer_node, node, &peers->nodes, link) {
        if (node->node_id != node_id)
            continue;
        if (node_id >= 0 || (node->port == port && strcmp(node->host, host) == 0))
            return node;
    }
    struct peer_node *node = memory_new(sizeof *node);
    node->peers = peers;
    node->node_id = node_id;
    list_init(&node->lanes);
    if (node_id < 0) {
        (void)snprintf(node->host, sizeof node->host, "%s", host);
        node->port = port;
    }
    list_push(&peers->nodes, &node->link);
    return node;
}

enum error peer_node_link(struct peer_node *node, const struct call *call, struct link **ret_link)
{
    node->used_ms = peers_now_ms(node->peers);
    bool is_client = peers_are_clients(node->peers);
    /* A throttled change of topics must not hold up heartbeats. A client has no other use for the
     * shared connection of this channel. */
    enum call_channel channel =
        is_client && throttle_is_mutation(call->api) ? CALL_REPLICA : call->channel;
    struct link **shared = &node->links[channel];
    if (*shared == NULL)
        *shared = link_new(node, channel);
    *ret_link = *shared;
    return is_client ? client_link_find(node, call, ret_link) : ERROR_NONE;
}

bool peer_node_locate(struct peer_node *node, char ret_host[PEER_HOST_BYTES], uint16_t *ret_port)
{
    struct peers *peers = node->peers;
    if (node->node_id < 0) {
        memcpy(ret_host, node->host, PEER_HOST_BYTES);
        *ret_port = node->port;
        return true;
    }
    monitor_enter(peers->monitor);
    bool known = peers->options.address(peers->options.context, node->node_id, ret_host, ret_port);
    monitor_leave(peers->monitor);
    return known;
}

static void client_tell(struct peer_node *node, const char *reason)
{
    struct peers *peers = node->peers;
    (void)snprintf(node->reason, sizeof node->reason, "%s", reason);
    if (peers->options.client.reported == NULL)
        return;
    monitor_enter(peers->monitor);
    peers->options.client.reported(peers->options.context, node->node_id, node->host, node->port,
                                   reason[0] == '\0' ? NULL : reason);
    monitor_leave(peers->monitor);
}

void peer_node_tell(struct peer_node *node, const char *reason)
{
    if (peers_are_clients(node->peers)) {
        client_tell(node, reason);
        return;
    }
    if (strcmp(node->reason, reason) == 0)
        return;
    /* A node's death is reported once, and not by every lane. */
    if (node->peers->options.replica_lane != 0 && reason[0] != '\0' &&
        list_empty(&node->links[CALL_REPLICA]->waiting))
        return;
    char subject[PEER_HOST_BYTES + 24];
    if (node->node_id >= 0)
        (void)snprintf(subject, sizeof subject, "node=%d", node->node_id);
    else
        (void)snprintf(subject, sizeof subject, "address=%s:%u", node->host, node->port);
    if (reason[0] == '\0')
        report(REPORT_NOTICE, "node_reached", subject, "after=\"%s\"", node->reason);
    else
        report(REPORT_WARNING, "node_not_reached", subject, "reason=\"%s\" lost=nothing", reason);
    (void)snprintf(node->reason, sizeof node->reason, "%s", reason);
}

void peer_node_free(struct peer_node *node)
{
    for (size_t i = 0; i < CALL_CHANNELS; i++) {
        if (node->links[i] != NULL)
            link_free(node->links[i]);
    }
    while (!list_empty(&node->lanes))
        link_free(container_of(node->lanes.next, struct link, lane_link));
    list_remove(&node->link);
    memory_free(node);
}

void peer_guests_prune(struct peers *peers)
{
    int64_t since_ms = peers_now_ms(peers) - PEER_GUEST_IDLE_MS;
    list_each_safe(struct peer_node, node, &peers->nodes, link) {
        bool used = node->node_id >= 0 || node->used_ms > since_ms || !list_empty(&node->lanes);
        for (size_t i = 0; i < CALL_CHANNELS; i++)
            used = used || (node->links[i] != NULL && !link_is_unused(node->links[i]));
        if (!used)
            peer_node_free(node);
    }
}
