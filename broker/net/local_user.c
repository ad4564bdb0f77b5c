/* SPDX-License-Identifier: Apache-2.0 */
/* A connection gets its verdict at a client's first request. */
#include "net/local_user.h"

#include "net/mute.h"
#include "wire/api_api_versions.h"

#include <errno.h>

static const char place[] = "kafka_port";

static struct admission *admission_of(const struct connection *connection)
{
    return connection->loop->net->admission;
}

void local_user_find(struct accepted *accepted)
{
    const struct net_listener *listener = accepted->listener;
    struct admission *admission = listener->net->admission;
    accepted->has_user = admission_applies(admission) && !listener->nodes_only &&
                         !listener_protocol_has_sasl(listener->protocol) &&
                         address_is_loopback(&listener->address);
    if (accepted->has_user)
        accepted->user = admission_identify(admission, accepted->descriptor);
}

static bool needs_user(const struct exchange *exchange)
{
    const struct request *request = &exchange->request;
    return request->requester.peer_node_id == PEER_CLIENT && request->door == NULL &&
           exchange->connection->principal == NULL;
}

bool local_user_is_awaited(const struct exchange *exchange)
{
    struct connection *connection = exchange->connection;
    if (connection->verdict != ADMISSION_PENDING || !needs_user(exchange))
        return false;
    connection->verdict = admission_judge(admission_of(connection), &connection->user);
    /* A client that has left waits for no answer, so only its records are worth a report. */
    if (connection->verdict == ADMISSION_REFUSED &&
        (connection->user.failure != ENOTCONN || exchange->request.api->key == API_PRODUCE))
        admission_report(admission_of(connection), &connection->user, place);
    if (connection->verdict == ADMISSION_PENDING)
        connection_mute_briefly(connection);
    return connection->verdict == ADMISSION_PENDING;
}

bool local_user_is_refused(const struct exchange *exchange)
{
    return exchange->connection->verdict != ADMISSION_GRANTED && needs_user(exchange);
}

/* ApiVersions is the first request of most clients, and they show its error. */
void local_user_refuse(struct exchange *exchange)
{
    struct request *request = &exchange->request;
    struct api_versions_response *response =
        request->api->key == API_API_VERSIONS ? request_response(request) : NULL;
    if (response != NULL)
        response->error_code = error_to_kafka(ERROR_CLUSTER_AUTHORIZATION_FAILED);
    request->close_after = response != NULL;
    request->close_connection = response == NULL;
    request_complete(request);
}

bool local_user_is_revoked(const struct connection *connection)
{
    if (!connection->has_user || connection->verdict != ADMISSION_GRANTED ||
        admission_judge(admission_of(connection), &connection->user) != ADMISSION_REFUSED)
        return false;
    admission_report(admission_of(connection), &connection->user, place);
    return true;
}
