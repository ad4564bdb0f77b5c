/* SPDX-License-Identifier: Apache-2.0 */
/* The event thread. evhttp reads requests and writes responses; this file adds the limits that
 * libevent 2.1 lacks: on the number of connections, their time and their buffers.
 *
 *   accepted --request is whole--> handled --response is sent--> closed
 */
#include "http/server.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "http/worker.h"

#include <arpa/inet.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>
#include <stdatomic.h>
#include <strings.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { INPUT_BYTES_MAX = 2 * (HTTP_HEAD_BYTES_MAX + HTTP_BODY_BYTES_MAX) };

struct http_connection {
    struct list link;
    struct http_server *server;
    struct evhttp_connection *peer;
    struct event *deadline;
    bool has_request;
    struct evhttp_request *unanswered; /* While the worker has `call`. */
    struct http_call *call;
};

struct http_server {
    struct http_server_options options;
    bool is_on_loopback;
    pthread_t thread;
    bool has_thread;
    atomic_bool stops;
    int wake; /* An eventfd: a call is done, or the server stops. */
    struct http_worker worker;
    struct event_base *base;
    struct evhttp *http;
    struct evconnlistener *listener;
    struct event *woken;
    struct event *adoption;
    struct bufferevent *accepted; /* Not in `connections` yet. */
    struct list connections;      /* The oldest first. */
    size_t connection_count;
};

/* ---- connections ---- */

/* evhttp does not bound the line that gives a chunk's size, nor what follows a request. */
static void input_changed(struct evbuffer *input, const struct evbuffer_cb_info *info,
                          void *argument)
{
    struct http_connection *connection = argument;
    (void)info;
    if (evbuffer_get_length(input) > INPUT_BYTES_MAX)
        event_active(connection->deadline, EV_TIMEOUT, 0);
}

static void connection_closed(struct evhttp_connection *peer, void *argument)
{
    struct http_connection *connection = argument;
    struct http_server *server = connection->server;
    (void)evbuffer_remove_cb(bufferevent_get_input(evhttp_connection_get_bufferevent(peer)),
                             input_changed, connection);
    if (connection->call != NULL) {
        connection->call->connection = NULL;
        http_worker_cancel(&server->worker, connection->call);
        /* After an error libevent leaves an unanswered request to us. */
        if (evhttp_request_get_connection(connection->unanswered) == NULL)
            evhttp_request_free(connection->unanswered);
    }
    list_remove(&connection->link);
    server->connection_count--;
    event_free(connection->deadline);
    memory_free(connection);
}

static void deadline_passed(evutil_socket_t unused, short events, void *argument)
{
    struct http_connection *connection = argument;
    (void)unused;
    (void)events;
    evhttp_connection_free(connection->peer);
}

/* A connection without a request is closed first, so idle ones keep nobody out. */
static void close_oldest(struct http_server *server)
{
    struct list *oldest = server->connections.next;
    list_for_each(link, &server->connections)
    {
        if (!container_of(link, struct http_connection, link)->has_request) {
            oldest = link;
            break;
        }
    }
    evhttp_connection_free(container_of(oldest, struct http_connection, link)->peer);
}

/* libevent 2.1 has no callback for a new connection. It asks for the connection's stream, and then
 * makes the connection the argument of the stream's callbacks. This runs before its first read. */
static void adopt_accepted(struct http_server *server)
{
    struct bufferevent *stream = server->accepted;
    void *peer = NULL;
    if (stream == NULL)
        return;
    server->accepted = NULL;
    bufferevent_getcb(stream, NULL, NULL, NULL, &peer);
    (void)bufferevent_decref(stream);
    if (peer == NULL)
        return; /* libevent has closed it. */
    ASSERT(evhttp_connection_get_bufferevent(peer) == stream);
    if (server->connection_count == HTTP_CONNECTIONS_MAX)
        close_oldest(server);
    struct http_connection *connection = memory_allocate(sizeof *connection);
    if (connection != NULL)
        connection->deadline = evtimer_new(server->base, deadline_passed, connection);
    if (connection == NULL || connection->deadline == NULL) {
        memory_free(connection);
        evhttp_connection_free(peer);
        return;
    }
    connection->server = server;
    connection->peer = peer;
    list_push(&server->connections, &connection->link);
    server->connection_count++;
    evhttp_connection_set_closecb(peer, connection_closed, connection);
    if (evbuffer_add_cb(bufferevent_get_input(stream), input_changed, connection) == NULL ||
        evtimer_add(connection->deadline, &(struct timeval){.tv_sec = HTTP_REQUEST_SECONDS}) != 0)
        evhttp_connection_free(peer);
}

static void adoption_due(evutil_socket_t unused, short events, void *server)
{
    (void)unused;
    (void)events;
    adopt_accepted(server);
}

static struct bufferevent *stream_new(struct event_base *base, void *argument)
{
    struct http_server *server = argument;
    adopt_accepted(server);
    server->accepted = bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE);
    if (server->accepted != NULL) {
        bufferevent_incref(server->accepted);
        event_active(server->adoption, 0, 0);
    }
    return server->accepted;
}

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

static bool socket_is_on_loopback(int descriptor)
{
    union {
        struct sockaddr any;
        struct sockaddr_in four;
        struct sockaddr_in6 six;
    } address = {.six = {0}};
    socklen_t size = sizeof address;
    if (getsockname(descriptor, &address.any, &size) != 0)
        return false;
    if (address.any.sa_family == AF_INET)
        return ntohl(address.four.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    const struct in6_addr *six = &address.six.sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(six) ||
           (IN6_IS_ADDR_V4MAPPED(six) && six->s6_addr[12] == IN_LOOPBACKNET);
}

/* ---- responses ---- */

static size_t unsent_bytes(const struct http_connection *connection)
{
    return evbuffer_get_length(
        bufferevent_get_output(evhttp_connection_get_bufferevent(connection->peer)));
}

static void drop_unread_responses(struct http_server *server)
{
    size_t total = 0;
    list_for_each(link, &server->connections) total +=
        unsent_bytes(container_of(link, struct http_connection, link));
    list_for_each_safe(link, &server->connections)
    {
        struct http_connection *connection = container_of(link, struct http_connection, link);
        size_t unsent = unsent_bytes(connection);
        if (total > HTTP_UNSENT_BYTES_MAX && unsent > 0) {
            total -= unsent;
            evhttp_connection_free(connection->peer);
        }
    }
}

static bool add_headers(struct evhttp_request *incoming, const struct http_response *response)
{
    char date[40];
    char length[24];
    (void)evutil_date_rfc1123(date, sizeof date, NULL);
    (void)snprintf(length, sizeof length, "%zu", response->body.size);
    const char *const headers[][2] = {
        {"Date", date},
        {"Content-Type", response->type},
        {"Content-Length", length},
        {"Connection", "close"},
        {"Allow", "GET, HEAD"},
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; "
                                    "base-uri 'none'; form-action 'self'; frame-ancestors 'none'"},
    };
    /* libevent would otherwise promise keep-alive to a client of HTTP/1.0 that asks for it. */
    (void)evhttp_remove_header(evhttp_request_get_input_headers(incoming), "Connection");
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        if (evhttp_add_header(evhttp_request_get_output_headers(incoming), headers[i][0],
                              headers[i][1]) != 0)
            return false;
    }
    return true;
}

static void body_sent(const void *bytes, size_t size, void *block)
{
    (void)bytes;
    (void)size;
    memory_free(block);
}

/* Sends the response and frees the call. */
static void respond(struct http_connection *connection, struct evhttp_request *incoming,
                    struct http_call *call)
{
    struct text *body = &call->response.body;
    if (body->failed)
        http_response_refuse(&call->response, 503, "out of memory");
    bool is_whole = !body->failed && add_headers(incoming, &call->response);
    if (is_whole && body->size > 0 && evhttp_request_get_command(incoming) != EVHTTP_REQ_HEAD) {
        is_whole = evbuffer_add_reference(evhttp_request_get_output_buffer(incoming), body->bytes,
                                          body->size, body_sent, body->bytes) == 0;
        if (is_whole)
            *body = (struct text){0};
    }
    if (is_whole)
        evhttp_send_reply(incoming, call->response.status, NULL, NULL);
    else
        event_active(connection->deadline, EV_TIMEOUT, 0);
    http_call_free(call);
}

static void woken(evutil_socket_t wake, short events, void *argument)
{
    struct http_server *server = argument;
    eventfd_t count;
    (void)events;
    (void)eventfd_read(wake, &count);
    for (struct http_call *call; (call = http_worker_take_done(&server->worker)) != NULL;) {
        drop_unread_responses(server);
        struct http_connection *connection = call->connection;
        if (connection == NULL) {
            http_call_free(call);
            continue;
        }
        connection->call = NULL;
        respond(connection, connection->unanswered, call);
    }
    if (atomic_load(&server->stops))
        (void)event_base_loopbreak(server->base);
}

/* ---- requests ---- */

static enum http_method method_of(const struct evhttp_request *incoming)
{
    enum evhttp_cmd_type command = evhttp_request_get_command(incoming);
    if (command == EVHTTP_REQ_GET || command == EVHTTP_REQ_HEAD)
        return HTTP_METHOD_GET;
    return command == EVHTTP_REQ_POST ? HTTP_METHOD_POST : HTTP_METHOD_OTHER;
}

static struct http_call *call_new(struct evhttp_request *incoming)
{
    const char *target = evhttp_request_get_uri(incoming);
    struct evbuffer *body = evhttp_request_get_input_buffer(incoming);
    size_t target_size = strlen(target) + 1;
    size_t body_size = evbuffer_get_length(body);
    struct http_call *call = memory_allocate(sizeof *call + target_size + body_size);
    if (call == NULL)
        return NULL;
    memcpy(call->bytes, target, target_size);
    (void)evbuffer_remove(body, call->bytes + target_size, body_size);
    call->request.method = method_of(incoming);
    call->request.body = slice_from(call->bytes + target_size, body_size);
    http_request_read_target(&call->request, call->bytes);
    call->response = (struct http_response){.status = 200, .type = HTTP_TYPE_PLAIN};
    return call;
}

/* False: the request names several hosts. */
static bool find_host(struct evhttp_request *incoming, struct slice *ret_host)
{
    *ret_host = SLICE_NULL;
    for (const struct evkeyval *header = evhttp_request_get_input_headers(incoming)->tqh_first;
         header != NULL; header = header->next.tqe_next) {
        if (strcasecmp(header->key, "Host") != 0)
            continue;
        if (!slice_is_null(*ret_host))
            return false;
        *ret_host = slice_of(header->value + strspn(header->value, " \t"));
    }
    return true;
}

/* False: the call has its refusal. */
static bool choose_route(struct http_connection *connection, struct evhttp_request *incoming,
                         struct http_call *call)
{
    const struct http_server *server = connection->server;
    const char *refusal = NULL;
    struct slice host;
    for (size_t i = 0; call->route == NULL && i < server->options.service_count; i++) {
        call->service = i;
        call->route = http_table_find(server->options.services[i].table, &call->request);
    }
    if (call->route != NULL)
        refusal = server->options.services[call->service].refusal_for_other_machines;
    int descriptor = bufferevent_getfd(evhttp_connection_get_bufferevent(connection->peer));
    if (!find_host(incoming, &host))
        http_response_refuse(&call->response, 400, "the request names more than one host");
    else if (refusal != NULL && !socket_is_on_loopback(descriptor))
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

static struct http_connection *connection_of(struct http_server *server,
                                             struct evhttp_request *incoming)
{
    list_for_each(link, &server->connections)
    {
        struct http_connection *connection = container_of(link, struct http_connection, link);
        if (connection->peer == evhttp_request_get_connection(incoming))
            return connection;
    }
    return NULL;
}

static void request_received(struct evhttp_request *incoming, void *argument)
{
    struct http_server *server = argument;
    struct http_connection *connection = connection_of(server, incoming);
    struct http_call *call = connection == NULL ? NULL : call_new(incoming);
    if (call == NULL) {
        evhttp_send_error(incoming, 503, NULL);
        return;
    }
    connection->has_request = true;
    (void)evtimer_add(connection->deadline, &(struct timeval){.tv_sec = HTTP_RESPONSE_SECONDS});
    if (!choose_route(connection, incoming, call) || http_worker_run(&server->worker, call)) {
        respond(connection, incoming, call);
        return;
    }
    call->connection = connection;
    connection->call = call;
    connection->unanswered = incoming;
}

/* ---- the server ---- */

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
    int status = event_base_dispatch(server->base);
    ASSERT(status == 0);
    return NULL;
}

static bool events_open(struct http_server *server)
{
    event_set_log_callback(library_reported);
    server->base = event_base_new();
    if (server->base == NULL)
        return false;
    server->http = evhttp_new(server->base);
    server->woken = event_new(server->base, server->wake, EV_READ | EV_PERSIST, woken, server);
    server->adoption = event_new(server->base, -1, 0, adoption_due, server);
    if (server->http == NULL || server->woken == NULL || server->adoption == NULL ||
        event_add(server->woken, NULL) != 0 ||
        evutil_make_socket_nonblocking(server->options.listener) != 0)
        return false;
    evhttp_set_max_headers_size(server->http, HTTP_HEAD_BYTES_MAX);
    evhttp_set_max_body_size(server->http, HTTP_BODY_BYTES_MAX);
    evhttp_set_timeout(server->http, HTTP_REQUEST_SECONDS);
    evhttp_set_allowed_methods(server->http, UINT16_MAX);
    evhttp_set_bevcb(server->http, stream_new, server);
    evhttp_set_gencb(server->http, request_received, server);
    server->listener = evconnlistener_new(server->base, NULL, NULL, LEV_OPT_CLOSE_ON_EXEC, 0,
                                          server->options.listener);
    if (server->listener == NULL)
        return false;
    evconnlistener_set_error_cb(server->listener, accept_failed);
    if (evhttp_bind_listener(server->http, server->listener) != NULL)
        return true;
    evconnlistener_free(server->listener);
    return false;
}

enum error http_server_open(const struct http_server_options *options,
                            struct http_server **ret_server)
{
    ASSERT(options->service_count <= HTTP_SERVICES_MAX);
    struct http_server *server = memory_allocate(sizeof *server);
    if (server == NULL) {
        (void)close(options->listener);
        return ERROR_OUT_OF_MEMORY;
    }
    server->options = *options;
    server->is_on_loopback = socket_is_on_loopback(options->listener);
    list_init(&server->connections);
    server->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    bool has_worker = http_worker_open(&server->worker, server->wake);
    for (size_t i = 0; i < options->service_count; i++)
        http_worker_set_context(&server->worker, i, options->services[i].context);
    server->has_thread = has_worker && server->wake >= 0 && events_open(server) &&
                         http_thread_start(&server->thread, "http", serve, server);
    if (!server->has_thread) {
        http_server_close(server);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_server = server;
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
    adopt_accepted(server);
    if (server->http != NULL)
        evhttp_free(server->http); /* Closes the connections, which cancels the queued calls. */
    ASSERT(server->connection_count == 0);
    http_worker_close(&server->worker);
    if (server->woken != NULL)
        event_free(server->woken);
    if (server->adoption != NULL)
        event_free(server->adoption);
    if (server->base != NULL)
        event_base_free(server->base);
    if (server->wake >= 0)
        (void)close(server->wake);
    (void)close(server->options.listener);
    memory_free(server);
}
