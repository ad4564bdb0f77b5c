/* SPDX-License-Identifier: Apache-2.0 */
/* When the requests of a connection start, and when they are cancelled. */
#include "net/order.h"

#include "base/assertion.h"
#include "net/local_user.h"

/* Whether later requests have nothing to wait for. An API that is not named here counts as a
 * change. Metadata and FindCoordinator may create a topic, but Kafka promises no order for that. A
 * classic Heartbeat has had its whole effect when it has started. */
static bool only_reads(enum api_key key)
{
    switch (key) {
    case API_API_VERSIONS:
    case API_CONSUMER_GROUP_DESCRIBE:
    case API_DESCRIBE_ACLS:
    case API_DESCRIBE_CLIENT_QUOTAS:
    case API_DESCRIBE_CLUSTER:
    case API_DESCRIBE_CONFIGS:
    case API_DESCRIBE_GROUPS:
    case API_DESCRIBE_LOG_DIRS:
    case API_DESCRIBE_PRODUCERS:
    case API_DESCRIBE_QUORUM:
    case API_DESCRIBE_SHARE_GROUP_OFFSETS:
    case API_DESCRIBE_TOPIC_PARTITIONS:
    case API_DESCRIBE_TRANSACTIONS:
    case API_DESCRIBE_USER_SCRAM_CREDENTIALS:
    case API_FETCH:
    case API_FIND_COORDINATOR:
    case API_HEARTBEAT:
    case API_LIST_CONFIG_RESOURCES:
    case API_LIST_GROUPS:
    case API_LIST_OFFSETS:
    case API_LIST_PARTITION_REASSIGNMENTS:
    case API_LIST_TRANSACTIONS:
    case API_METADATA:
    case API_OFFSET_FETCH:
    case API_OFFSET_FOR_LEADER_EPOCH:
    case API_SHARE_GROUP_DESCRIBE:
    case API_STREAMS_GROUP_DESCRIBE:
    case API_TEXT_READ:
    case API_TEXT_STAT:
        return true;
    default:
        return false;
    }
}

/* Their handlers append in the order in which they were started, so a run of them shares syncs. */
static bool overlaps_its_kind(enum api_key key)
{
    return key == API_PRODUCE || key == API_OFFSET_COMMIT;
}

/* Nodes are never held: they form the cluster, and their failover needs a quick refusal. */
bool order_is_early(const struct connection *connection)
{
    return atomic_load(&connection->loop->net->holds_clients) && !list_empty(&connection->held) &&
           connection->door == NULL && !connection->listener->nodes_only &&
           !container_of(connection->held.next, struct exchange, step)->is_cancelled;
}

void order_release(struct connection *connection)
{
    while (!list_empty(&connection->held) && connection->deferred_count == 0) {
        if (order_is_early(connection)) {
            connection->loop->has_early_clients = true;
            return;
        }
        struct exchange *exchange = container_of(connection->held.next, struct exchange, step);
        if (local_user_is_awaited(exchange))
            return;
        enum api_key key = exchange->request.api->key;
        if (connection->changes > 0 && !(key == connection->change_key && overlaps_its_kind(key)))
            return;
        if (exchange->holds_later) {
            connection->changes++;
            connection->change_key = key;
        }
        list_remove(&exchange->step);
        loop_exchange_add(connection->loop, exchange);
    }
}

/* A node or a mount sends the requests of unrelated users over one connection, and awaits an answer
 * where it needs an order. Holding its requests would only add up their waits. */
void order_add(struct exchange *exchange)
{
    struct connection *connection = exchange->connection;
    const struct request *request = &exchange->request;
    exchange->holds_later = request->requester.peer_node_id == PEER_CLIENT &&
                            !connection->is_of_mount && !only_reads(request->api->key);
    list_push(&connection->held, &exchange->step);
    order_release(connection);
}

void order_done(const struct exchange *exchange)
{
    if (!exchange->holds_later)
        return;
    ASSERT(exchange->connection->changes > 0);
    exchange->connection->changes--;
    order_release(exchange->connection);
}

void order_release_early(struct io_loop *loop)
{
    if (!loop->has_early_clients || atomic_load(&loop->net->holds_clients))
        return;
    loop->has_early_clients = false;
    list_each(struct connection, connection, &loop->connections, link)
        order_release(connection);
}

void connection_cancel(struct connection *connection, bool all)
{
    bool inside = false;
    list_each(struct exchange, exchange, &connection->exchanges, link) {
        if (exchange->state == EXCHANGE_ANSWERED || (!all && exchange_outlives_sender(exchange)))
            continue;
        if (exchange->state == EXCHANGE_WAITING) {
            exchange->is_cancelled = true;
            continue;
        }
        if (!inside)
            monitor_enter(connection->loop->net->monitor);
        inside = true;
        request_cancel(&exchange->request);
    }
    if (inside)
        monitor_leave(connection->loop->net->monitor);
    order_release(connection); /* A cancelled request does not wait for the node's start. */
}
