/* SPDX-License-Identifier: Apache-2.0 */
/* Closes connections that make no progress. */
#include "net/connection.h"

#include "base/report.h"
#include "handle/nodes/peer_door.h"
#include "net/local_user.h"
#include "net/order.h"

#include <stdio.h>

static bool deadline_passed(const struct connection *connection, int64_t now_ms,
                            const char **ret_reason)
{
    const struct net_limits *limits = &connection->loop->net->limits;
    bool is_peer = connection->door != NULL && connection->door->state == PEER_DOOR_OPEN;
    if (connection->unsent_bytes > 0 && !connection->is_loading &&
        now_ms - connection->sent_ms >= limits->send_timeout_ms) {
        *ret_reason = "it does not read its answers";
        return true;
    }
    if (connection->greeting && now_ms - connection->active_ms >= limits->receive_timeout_ms) {
        *ret_reason = "its TLS handshake does not come to an end";
        return true;
    }
    if (connection->partial != NULL && connection_may_read(connection) &&
        now_ms - connection->progress_ms >= limits->receive_timeout_ms) {
        *ret_reason = "its request does not come to an end";
        return true;
    }
    if (connection->door != NULL && !is_peer &&
        now_ms - connection->door_ms >= limits->receive_timeout_ms) {
        *ret_reason = "it does not prove to be a node";
        return true;
    }
    if (!connection_is_known(connection) &&
        now_ms - connection->login_ms >= limits->receive_timeout_ms) {
        *ret_reason = "it does not say who it is";
        return true;
    }
    *ret_reason = NULL;
    if (local_user_is_revoked(connection))
        return true;
    if (order_is_early(connection))
        return now_ms - connection->active_ms >= NET_HOLD_MS;
    if (is_peer)
        return false; /* The system's own probes find out when a node is gone. */
    return connection->open_requests == 0 && connection->unsent_bytes == 0 &&
           connection->muted_until_ms == 0 && limits->idle_ms >= 0 &&
           now_ms - connection->active_ms >= limits->idle_ms;
}

void connection_check_deadlines(struct connection *connection, int64_t now_ms)
{
    const char *reason;
    if (connection->progress_bytes >= NET_PROGRESS_BYTES) {
        connection->progress_bytes = 0;
        connection->progress_ms = now_ms;
    }
    if (!deadline_passed(connection, now_ms, &reason))
        return;
    if (reason != NULL) {
        char subject[ADDRESS_TEXT_BYTES + 8];
        (void)snprintf(subject, sizeof subject, "peer=%s", connection->client_host + 1);
        report(REPORT_WARNING, "connection_closed", subject, "reason=\"%s\" lost=nothing", reason);
    }
    connection_close(connection);
}
