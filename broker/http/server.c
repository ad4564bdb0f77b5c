/* SPDX-License-Identifier: Apache-2.0 */
/* The event thread: it gives calls to a route or the application. */
#include "http/server.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "http/connection.h"

#include <event2/bufferevent_ssl.h>
#include <event2/listener.h>
#include <openssl/ssl.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* ---- calls ---- */

void http_server_respond_to_done(struct http_server *server)
{
    for (;;) {
        http_streams_flush(server); /* An admitted request may have begun a stream. */
        struct http_call *call = http_worker_take_done(&server->worker);
        if (call == NULL)
            return;
        call->is_away = false;
        if (call->route == NULL)
            server->answered_bytes -= call->response.body.size;
        if (call->connection == NULL)
            http_call_free(call);
        else if (call->response.status == HTTP_CONTINUE)
            http_connection_admit(call->connection);
        else
            http_connection_respond(call->connection);
    }
}

static void woken(evutil_socket_t wake, short events, void *argument)
{
    struct http_server *server = argument;
    eventfd_t count;
    (void)events;
    (void)eventfd_read(wake, &count);
    http_server_respond_to_done(server);
    if (atomic_load(&server->stops))
        (void)event_base_loopbreak(server->base);
}

/* ---- routes ---- */

/* False: the call has its refusal. */
static bool choose_route(struct http_connection *connection, struct http_call *call)
{
    const struct http_server *server = connection->server;
    const char *refusal = NULL;
    struct slice host = call->request.headers[HTTP_HOST];
    for (size_t i = 0; call->route == NULL && i < server->options.service_count; i++) {
        call->service = i;
        call->route = http_table_find(server->options.services[i].table, &call->request);
    }
    if (call->route != NULL)
        refusal = server->options.services[call->service].refusal_for_other_machines;
    if (refusal != NULL && !connection->is_on_loopback)
        http_response_refuse(&call->response, 403, refusal);
    else if ((server->is_on_loopback || refusal != NULL) && !http_host_is_local(host))
        http_response_refuse(&call->response, 403,
                             "on this machine only: use localhost or 127.0.0.1 as the host");
    else if (call->route == NULL && call->request.method != HTTP_METHOD_GET)
        http_response_refuse(&call->response, 405, "this port is read only");
    else if (call->route == NULL)
        http_response_refuse(&call->response, 404, "there is no such page: begin at /");
    else
        return true;
    return false;
}

/* ---- the application ---- */

/* False: the call has its refusal. Calls outlive clients that leave, so they have a limit too. */
static bool lend(struct http_connection *connection, struct http_call *call)
{
    struct http_server *server = connection->server;
    const struct http_application *application = &server->options.application;
    if (!http_worker_lend(&server->worker, 2 * server->options.limits.connections)) {
        http_response_refuse(&call->response, 503, "too many requests are waiting: try again");
        return false;
    }
    call->request.has_foreign_host =
        server->is_on_loopback && !http_host_is_local(call->request.headers[HTTP_HOST]);
    server->is_lending = true;
    application->take(application->context, &call->request, &call->response);
    server->is_lending = false;
    return true;
}

bool http_server_needs_waking(const struct http_server *server)
{
    return !pthread_equal(pthread_self(), server->event_thread) || !server->is_lending;
}

void http_server_answer(struct http_response *response)
{
    struct http_call *call = container_of(response, struct http_call, response);
    struct http_server *server = call->server;
    server->answered_bytes += response->body.size;
    http_worker_give_back(&server->worker, call, http_server_needs_waking(server));
}

bool http_server_is_behind(struct http_server *server)
{
    return http_room_is_exceeded(server->answered_bytes);
}

static bool needs_local_user(const struct http_connection *connection, struct http_call *call)
{
    const struct http_server_options *options = &connection->server->options;
    if (!connection->has_user)
        return false;
    if (options->application.take != NULL)
        return options->application.is_anonymous(options->application.context, &call->request);
    for (size_t i = 0; i < options->service_count; i++) {
        if (http_table_find(options->services[i].table, &call->request) != NULL)
            return !options->services[i].is_for_every_user;
    }
    return false;
}

void http_server_dispatch(struct http_connection *connection)
{
    struct http_server *server = connection->server;
    struct http_call *call = connection->call;
    int seconds = server->options.application.response_seconds;
    http_connection_enter(connection, HTTP_ANSWERING,
                          (seconds == 0 ? HTTP_RESPONSE_SECONDS : seconds) * 1000);
    if (server->options.application.tls_new != NULL)
        call->request.certificate =
            SSL_get0_peer_certificate(bufferevent_openssl_get_ssl(connection->socket));
    if (needs_local_user(connection, call) && !http_local_user_passes(connection))
        return;
    if (server->options.application.take != NULL)
        call->is_away = lend(connection, call);
    else
        call->is_away = choose_route(connection, call) && !http_worker_run(&server->worker, call);
    if (!call->is_away)
        http_connection_respond(connection);
}

/* ---- the server ---- */

static void accept_resume(evutil_socket_t unused, short events, void *listener)
{
    (void)unused;
    (void)events;
    (void)evconnlistener_enable(listener);
}

/* Without descriptors accept fails at once and the listener stays ready, so it pauses. */
static void accept_failed(struct evconnlistener *listener, void *unused)
{
    (void)unused;
    if (event_base_once(evconnlistener_get_base(listener), -1, EV_TIMEOUT, accept_resume, listener,
                        &(struct timeval){.tv_usec = 200000}) == 0)
        (void)evconnlistener_disable(listener);
}

static void library_reported(int severity, const char *message)
{
    char escaped[200];
    if (severity >= EVENT_LOG_WARN)
        report(REPORT_NOTICE, "http_problem", "", "reason=\"%s\"",
               report_escape(message, strlen(message), escaped, sizeof escaped));
}

static void *serve(void *argument)
{
    struct http_server *server = argument;
    server->event_thread = pthread_self();
    int status = event_base_dispatch(server->base);
    ASSERT(status == 0);
    return NULL;
}

static bool events_open(struct http_server *server)
{
    event_set_log_callback(library_reported);
    /* Not with libevent's list of changes: it removes a socket from epoll after its close, when
     * the number may be another thread's, and a child process may still hold the socket. */
    server->base = event_base_new();
    if (server->base == NULL)
        return false;
    server->woken = event_new(server->base, server->wake, EV_READ | EV_PERSIST, woken, server);
    if (server->woken == NULL || event_add(server->woken, NULL) != 0 ||
        evutil_make_socket_nonblocking(server->options.listener) != 0)
        return false;
    server->listener = evconnlistener_new(server->base, http_connection_accept, server,
                                          LEV_OPT_CLOSE_ON_EXEC, 0, server->options.listener);
    if (server->listener == NULL)
        return false;
    evconnlistener_set_error_cb(server->listener, accept_failed);
    return true;
}

size_t http_connections_allowed(enum http_api api, size_t wanted)
{
    return descriptors_bound_port(http_port_of(api), (uint32_t)wanted);
}

enum error http_server_open(const struct http_server_options *options,
                            struct http_server **ret_server)
{
    ASSERT(options->service_count <= HTTP_SERVICES_MAX);
    struct http_server *server = memory_new(sizeof *server);
    server->options = *options;
    server->counts = http_counts_of(options->api);
    if (options->limits.connections == 0)
        server->options.limits = (struct http_limits){
            .body_bytes = HTTP_BODY_BYTES_MAX,
            .connections = http_connections_allowed(options->api, HTTP_CONNECTIONS_MAX),
            .request_seconds = HTTP_REQUEST_SECONDS};
    server->is_on_loopback = http_socket_is_on_loopback(options->listener);
    list_init(&server->connections);
    server->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    http_worker_open(&server->worker, server->wake);
    for (size_t i = 0; i < options->service_count; i++)
        http_worker_set_context(&server->worker, i, options->services[i].context);
    *ret_server = server; /* The application may need it for its first request. */
    bool has_events = server->wake >= 0 && events_open(server);
    server->has_thread = has_events && thread_start(&server->thread, "http", serve, server);
    if (!server->has_thread) {
        http_server_close(server);
        *ret_server = NULL;
        return has_events ? ERROR_OUT_OF_THREADS : ERROR_OUT_OF_MEMORY;
    }
    return ERROR_NONE;
}

void http_server_set_context(struct http_server *server, const struct http_table *table,
                             void *context)
{
    for (size_t i = 0; i < server->options.service_count; i++) {
        if (server->options.services[i].table == table)
            http_worker_set_context(&server->worker, i, context);
    }
}

void http_server_close(struct http_server *server)
{
    if (server == NULL)
        return;
    if (server->has_thread) {
        atomic_store(&server->stops, true);
        (void)eventfd_write(server->wake, 1);
        (void)pthread_join(server->thread, NULL);
    }
    if (server->listener != NULL)
        evconnlistener_free(server->listener);
    for (struct list *link; (link = list_take(&server->connections)) != NULL;)
        http_connection_close(container_of(link, struct http_connection, link));
    http_worker_close(&server->worker);
    if (server->woken != NULL)
        event_free(server->woken);
    if (server->base != NULL)
        event_base_free(server->base);
    if (server->wake >= 0)
        (void)close(server->wake);
    (void)close(server->options.listener);
    memory_free(server);
}
