/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a request without a login pass only if its Unix user is admitted. One timer for each
 * connection first waits for the verdict, and then watches for its end. */
#include "http/connection.h"

#include "base/clock.h"

#include <errno.h>

enum { PENDING_STEP_MS = 1 };

static const char *place_of(const struct http_server *server)
{
    return server->options.api == HTTP_API_FILES      ? "files_port"
           : server->options.api == HTTP_API_REGISTRY ? "registry_port"
                                                      : "status_port";
}

void http_local_user_find(struct http_connection *connection, int descriptor)
{
    const struct http_server *server = connection->server;
    connection->has_user = server->is_on_loopback && admission_applies(server->options.admission);
    if (connection->has_user)
        connection->user = admission_identify(server->options.admission, descriptor);
}

static void check_due(evutil_socket_t unused, short events, void *argument);

static void check_later(struct http_connection *connection, int ms)
{
    if (connection->user_check == NULL)
        connection->user_check = evtimer_new(connection->server->base, check_due, connection);
    if (connection->user_check == NULL ||
        evtimer_add(connection->user_check, (&(struct timeval){ms / 1000, ms % 1000 * 1000})) != 0)
        http_connection_close_soon(connection);
}

static void check_due(evutil_socket_t unused, short events, void *argument)
{
    struct http_connection *connection = argument;
    struct http_server *server = connection->server;
    struct admission *admission = server->options.admission;
    (void)unused;
    (void)events;
    if (connection->phase == HTTP_CLOSING)
        return;
    if (connection->awaits_verdict) {
        http_server_dispatch(connection);
        http_server_respond_to_done(server);
    } else if (admission_judge(admission, &connection->user) != ADMISSION_REFUSED) {
        check_later(connection, ADMISSION_CHECK_MS);
    } else {
        admission_report(admission, &connection->user, place_of(server));
        http_connection_close(connection);
    }
}

bool http_local_user_passes(struct http_connection *connection)
{
    char reason[ADMISSION_REASON_BYTES];
    struct admission *admission = connection->server->options.admission;
    if (!connection->has_user || admission_is_owner(admission, connection->user.uid))
        return true;
    if (admission_scope_of(admission) == ADMIT_UNDECIDED) {
        connection->awaits_verdict = false;
        http_connection_refuse(connection, 503, "the node is starting or stopping");
        return false;
    }
    if (!connection->awaits_verdict) /* A connection may be kept across a refusal. */
        connection->user.since_us = clock_now_us();
    enum admission_verdict verdict = admission_judge(admission, &connection->user);
    connection->awaits_verdict = verdict == ADMISSION_PENDING;
    if (verdict != ADMISSION_REFUSED) {
        check_later(connection, connection->awaits_verdict ? PENDING_STEP_MS : ADMISSION_CHECK_MS);
        return verdict == ADMISSION_GRANTED;
    }
    if (connection->user_check != NULL)
        (void)evtimer_del(connection->user_check);
    enum http_method method = connection->call->request.method;
    /* A client that has left waits for no answer, so only its changes are worth a report. */
    if (connection->user.failure != ENOTCONN || method != HTTP_METHOD_GET)
        admission_report(admission, &connection->user, place_of(connection->server));
    admission_explain(admission, &connection->user, reason);
    http_connection_refuse(connection, 403, reason);
    return false;
}
