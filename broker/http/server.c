/* SPDX-License-Identifier: Apache-2.0 */
/* The event thread: it turns requests into calls, and gives them to a route or the application. */
#include "http/server.h"

#include "base/assertion.h"
#include "base/report.h"
#include "http/connection.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/http_struct.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>
#include <openssl/ssl.h>
#include <strings.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

/* ---- calls ---- */

static enum http_method method_of(const struct evhttp_request *incoming)
{
    enum evhttp_cmd_type command = evhttp_request_get_command(incoming);
    return command == EVHTTP_REQ_GET || command == EVHTTP_REQ_HEAD ? HTTP_METHOD_GET
           : command == EVHTTP_REQ_POST                            ? HTTP_METHOD_POST
           : command == EVHTTP_REQ_PUT                             ? HTTP_METHOD_PUT
           : command == EVHTTP_REQ_DELETE                          ? HTTP_METHOD_DELETE
                                                                   : HTTP_METHOD_OTHER;
}

static const struct evkeyval *first_header(struct evhttp_request *incoming)
{
    return evhttp_request_get_input_headers(incoming)->tqh_first;
}

static bool has_several_hosts(struct evhttp_request *incoming)
{
    size_t count = 0;
    for (const struct evkeyval *at = first_header(incoming); at != NULL; at = at->next.tqe_next)
        count += strcasecmp(at->key, "Host") == 0;
    return count > 1;
}

static struct slice copy_to(char **next, struct slice bytes)
{
    if (slice_is_null(bytes))
        return bytes;
    struct slice copy = slice_from(memcpy(*next, bytes.data, bytes.size), bytes.size);
    *next += bytes.size + 1;
    return copy;
}

static struct slice client_of(struct evhttp_request *incoming)
{
    static const char mapped[] = "::ffff:";
    char *address = NULL;
    ev_uint16_t port;
    evhttp_connection_get_peer(evhttp_request_get_connection(incoming), &address, &port);
    bool is_mapped = strncmp(address, mapped, strlen(mapped)) == 0 && strchr(address, '.') != NULL;
    return slice_of(is_mapped ? address + strlen(mapped) : address);
}

static void copy_headers(struct evhttp_request *incoming, struct http_request *request, char **next)
{
    static const char *const names[HTTP_HEADER_COUNT] = {[HTTP_HOST] = "Host",
                                                         [HTTP_ORIGIN] = "Origin",
                                                         [HTTP_CONTENT_TYPE] = "Content-Type",
                                                         [HTTP_AUTHORIZATION] = "Authorization"};
    const char *start = *next;
    for (const struct evkeyval *at = first_header(incoming); at != NULL; at = at->next.tqe_next) {
        (void)copy_to(next, slice_of(at->key));
        (void)copy_to(next, slice_of(at->value + strspn(at->value, " \t")));
    }
    request->all_headers = slice_from(start, (size_t)(*next - start));
    for (size_t i = 0; i < HTTP_HEADER_COUNT; i++)
        request->headers[i] = http_request_header(request, names[i]);
}

static struct http_call *call_new(struct evhttp_request *incoming)
{
    struct slice target = slice_of(evhttp_request_get_uri(incoming));
    struct slice path = slice_from(target.data, strcspn((const char *)target.data, "?"));
    struct slice client = client_of(incoming);
    struct evbuffer *body = evhttp_request_get_input_buffer(incoming);
    size_t body_size = evbuffer_get_length(body);
    size_t size =
        sizeof(struct http_call) + target.size + 1 + path.size + 1 + client.size + 1 + body_size;
    for (const struct evkeyval *at = first_header(incoming); at != NULL; at = at->next.tqe_next)
        size += strlen(at->key) + strlen(at->value) + 2;
    struct http_call *call = memory_allocate(size);
    if (call == NULL)
        return NULL;
    char *next = call->bytes;
    call->size = size;
    (void)copy_to(&next, target);
    call->request.client = copy_to(&next, client);
    call->request.raw_path = copy_to(&next, path);
    copy_headers(incoming, &call->request, &next);
    (void)evbuffer_remove(body, next, body_size);
    call->request.body = slice_from(next, body_size);
    call->request.method = method_of(incoming);
    call->request.is_head = evhttp_request_get_command(incoming) == EVHTTP_REQ_HEAD;
    call->request.is_http_1_0 =
        incoming->major < 1 || (incoming->major == 1 && incoming->minor < 1);
    list_init(&call->stream.link);
    http_request_read_target(&call->request, call->bytes);
    call->response = (struct http_response){.status = 200, .type = HTTP_TYPE_PLAIN};
    return call;
}

static void respond_to_done(struct http_server *server)
{
    http_streams_flush(server);
    for (struct http_call *call; (call = http_worker_take_done(&server->worker)) != NULL;) {
        if (call->route == NULL) {
            server->received_bytes -= call->size;
            server->answered_bytes -= call->response.body.size;
        }
        if (call->connection == NULL)
            http_call_free(call);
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
    respond_to_done(server);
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
    call->server = server;
    server->received_bytes += call->size;
    if (application->tls_new != NULL)
        call->request.certificate = SSL_get0_peer_certificate(
            bufferevent_openssl_get_ssl(evhttp_connection_get_bufferevent(connection->peer)));
    call->request.has_foreign_host =
        server->is_on_loopback && !http_host_is_local(call->request.headers[HTTP_HOST]);
    server->is_lending = true;
    application->take(application->context, &call->request, &call->response);
    server->is_lending = false;
    respond_to_done(server);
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
    return server->answered_bytes > server->options.limits.unsent_bytes;
}

static void request_received(struct evhttp_request *incoming, void *argument)
{
    struct http_server *server = argument;
    struct http_connection *connection = http_connection_of(server, incoming);
    struct http_call *call = connection == NULL ? NULL : call_new(incoming);
    if (call == NULL) {
        evhttp_send_error(incoming, 503, NULL);
        return;
    }
    http_connection_begin(connection, incoming, call);
    bool is_answered = true;
    if (has_several_hosts(incoming))
        http_response_refuse(&call->response, 400, "the request names more than one host");
    else if (server->options.application.take != NULL)
        is_answered = !lend(connection, call);
    else if (choose_route(connection, call))
        is_answered = http_worker_run(&server->worker, call);
    if (is_answered)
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
    const struct http_limits *limits = &server->options.limits;
    event_set_log_callback(library_reported);
    /* Not with libevent's list of changes: it removes a socket from epoll after its close, when
     * the number may be another thread's, and a child process may still hold the socket. */
    server->base = event_base_new();
    if (server->base == NULL)
        return false;
    server->http = evhttp_new(server->base);
    server->woken = event_new(server->base, server->wake, EV_READ | EV_PERSIST, woken, server);
    server->adoption = event_new(server->base, -1, 0, http_adoption_due, server);
    if (server->http == NULL || server->woken == NULL || server->adoption == NULL ||
        event_add(server->woken, NULL) != 0 ||
        evutil_make_socket_nonblocking(server->options.listener) != 0)
        return false;
    evhttp_set_max_headers_size(server->http, HTTP_HEAD_BYTES_MAX);
    evhttp_set_max_body_size(server->http, (ev_ssize_t)limits->body_bytes);
    evhttp_set_timeout(server->http, limits->request_seconds + limits->idle_seconds);
    evhttp_set_allowed_methods(server->http, UINT16_MAX);
    evhttp_set_bevcb(server->http, http_socket_new, server);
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

size_t http_connections_allowed(size_t wanted)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur / 8 >= wanted)
        return wanted;
    return files.rlim_cur / 8 + 1;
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
    if (options->limits.connections == 0)
        server->options.limits = (struct http_limits){.body_bytes = HTTP_BODY_BYTES_MAX,
                                                      .bodies_bytes = SIZE_MAX,
                                                      .unsent_bytes = HTTP_UNSENT_BYTES_MAX,
                                                      .connections = HTTP_CONNECTIONS_MAX,
                                                      .request_seconds = HTTP_REQUEST_SECONDS};
    server->is_on_loopback = http_socket_is_on_loopback(options->listener);
    list_init(&server->connections);
    server->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    http_worker_open(&server->worker, server->wake);
    for (size_t i = 0; i < options->service_count; i++)
        http_worker_set_context(&server->worker, i, options->services[i].context);
    *ret_server = server; /* The application may need it for its first request. */
    server->has_thread = server->wake >= 0 && events_open(server) &&
                         thread_start(&server->thread, "http", serve, server);
    if (!server->has_thread) {
        http_server_close(server);
        *ret_server = NULL;
        return ERROR_OUT_OF_MEMORY;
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
    http_adoption_due(-1, 0, server);
    if (server->http != NULL)
        evhttp_free(server->http); /* Closes the connections, which cancels the queued calls. */
    ASSERT(server->by_peer == NULL);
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
