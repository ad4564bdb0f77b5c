/* SPDX-License-Identifier: Apache-2.0 */
/* evhttp reads requests and writes responses; this file adds the limits that libevent 2.1 lacks: on
 * the number of connections, their time and their buffers.
 *
 *   accepted --> RECEIVING --request is whole--> ANSWERING --response is sent--> closed
 *                    ^                                                   '--> IDLE (keep-alive)
 *                    '--------------------- first byte -------------------------'
 */
#include "http/connection.h"

#include "base/assertion.h"

#include <arpa/inet.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <openssl/ssl.h>

enum { UNSENT_COUNT_BYTES = 1 << 20 }; /* Unsent bytes are counted after so many were added. */

bool http_socket_is_on_loopback(int descriptor)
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

void http_connection_close_soon(struct http_connection *connection)
{
    connection->phase = HTTP_CLOSING;
    event_active(connection->deadline, EV_TIMEOUT, 0);
}

static void enter(struct http_connection *connection, enum http_phase phase, int64_t ms)
{
    if (connection->phase == HTTP_CLOSING)
        return;
    connection->phase = phase;
    if (evtimer_add(connection->deadline, (&(struct timeval){ms / 1000, ms % 1000 * 1000})) != 0)
        http_connection_close_soon(connection);
}

static struct bufferevent *stream_of(const struct http_connection *connection)
{
    return evhttp_connection_get_bufferevent(connection->peer);
}

/* ---- input ---- */

/* evhttp cannot refuse a request that it is still reading, so the stream is taken from it. */
static void refuse_body(struct http_connection *connection)
{
    static const char refusal[] = "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\n"
                                  "Connection: close\r\nContent-Length: 0\r\n\r\n";
    struct bufferevent *stream = stream_of(connection);
    bufferevent_setcb(stream, NULL, NULL, NULL, NULL);
    (void)bufferevent_disable(stream, EV_READ);
    (void)bufferevent_write(stream, refusal, sizeof refusal - 1);
    (void)bufferevent_enable(stream, EV_WRITE);
    enter(connection, HTTP_CLOSING, 500);
}

/* evhttp does not bound the line that gives a chunk's size, nor what follows a request. Small
 * requests are served even while large ones have used up the memory for bodies. */
static void input_changed(struct evbuffer *input, const struct evbuffer_cb_info *info,
                          void *argument)
{
    struct http_connection *connection = argument;
    enum { SMALL_REQUEST_BYTES = 16 << 10 };
    struct http_server *server = connection->server;
    const struct http_limits *limits = &server->options.limits;
    if (info->n_added == 0)
        return;
    connection->received_bytes += info->n_added;
    server->received_bytes += info->n_added;
    if (connection->phase == HTTP_IDLE)
        enter(connection, HTTP_RECEIVING, limits->request_seconds * 1000);
    bool is_over = server->received_bytes > limits->bodies_bytes &&
                   connection->received_bytes > SMALL_REQUEST_BYTES;
    if (is_over && connection->phase == HTTP_RECEIVING)
        refuse_body(connection);
    else if (is_over || evbuffer_get_length(input) > 2 * (HTTP_HEAD_BYTES_MAX + limits->body_bytes))
        http_connection_close_soon(connection);
}

struct http_connection *http_connection_of(struct http_server *server,
                                           struct evhttp_request *incoming)
{
    struct http_connection *connection;
    struct evhttp_connection *peer = evhttp_request_get_connection(incoming);
    HASH_FIND_PTR(server->by_peer, &peer, connection);
    return connection;
}

/* evhttp stops reading until the response begins, and would not see the client leave. */
static void watch_for_close(struct bufferevent *stream)
{
    bufferevent_data_cb written;
    bufferevent_event_cb failed;
    void *peer;
    bufferevent_getcb(stream, NULL, &written, &failed, &peer);
    bufferevent_setcb(stream, NULL, written, failed, peer);
    (void)bufferevent_enable(stream, EV_READ);
}

void http_connection_begin(struct http_connection *connection, struct evhttp_request *incoming,
                           struct http_call *call)
{
    struct http_server *server = connection->server;
    size_t following = evbuffer_get_length(bufferevent_get_input(stream_of(connection)));
    server->received_bytes = server->received_bytes - connection->received_bytes + following;
    connection->received_bytes = following;
    list_remove(&connection->link);
    list_push(&server->connections, &connection->link);
    call->connection = connection;
    connection->call = call;
    connection->unanswered = incoming;
    int seconds = server->options.application.response_seconds;
    enter(connection, HTTP_ANSWERING, (seconds == 0 ? HTTP_RESPONSE_SECONDS : seconds) * 1000);
    if (server->options.application.left != NULL)
        watch_for_close(stream_of(connection));
}

/* ---- responses ---- */

static size_t unsent_bytes(const struct http_connection *connection)
{
    if (connection->phase == HTTP_DELAYING)
        return connection->call->response.body.size;
    return connection->phase == HTTP_CLOSING
               ? 0
               : evbuffer_get_length(bufferevent_get_output(stream_of(connection)));
}

static void drop_unread_responses(struct http_server *server)
{
    size_t total = 0;
    server->responded_bytes = 0;
    list_for_each(link, &server->connections) total +=
        unsent_bytes(container_of(link, struct http_connection, link));
    list_for_each(link, &server->connections)
    {
        struct http_connection *connection = container_of(link, struct http_connection, link);
        size_t unsent = unsent_bytes(connection);
        if (total > server->options.limits.unsent_bytes && unsent > 0) {
            total -= unsent;
            http_connection_close_soon(connection);
        }
    }
}

void http_server_make_room(struct http_server *server, size_t size)
{
    if (server->responded_bytes >= UNSENT_COUNT_BYTES)
        drop_unread_responses(server);
    server->responded_bytes += size;
}

static bool add_own_headers(struct http_connection *connection)
{
    struct evkeyvalq *output = evhttp_request_get_output_headers(connection->unanswered);
    const char *const *common = connection->server->options.application.headers;
    const struct text *own = &connection->call->response.headers;
    bool is_whole = !own->failed;
    for (; is_whole && common != NULL && *common != NULL; common += 2)
        is_whole = evhttp_add_header(output, common[0], common[1]) == 0;
    for (size_t at = 0; is_whole && at < own->size;) {
        const char *name = own->bytes + at, *value = name + strlen(name) + 1;
        (void)evhttp_remove_header(output, name);
        is_whole = evhttp_add_header(output, name, value) == 0;
        at += strlen(name) + strlen(value) + 2;
    }
    return is_whole;
}

bool http_connection_add_headers(struct http_connection *connection, int64_t length)
{
    const struct http_server *server = connection->server;
    struct evhttp_request *incoming = connection->unanswered;
    const struct http_response *response = &connection->call->response;
    bool closes = server->options.limits.idle_seconds == 0 || connection->is_unframed;
    bool has_length =
        length != HTTP_LENGTH_UNKNOWN && response->status != 204 && response->status != 304;
    bool has_pages = server->options.application.take == NULL;
    char date[40];
    char digits[24];
    (void)evutil_date_rfc1123(date, sizeof date, NULL);
    (void)snprintf(digits, sizeof digits, "%lld", (long long)length);
    const char *const headers[][2] = {
        {"Date", date},
        {"Content-Type", response->type},
        {"Content-Length", has_length ? digits : NULL},
        {"Connection", closes ? "close" : NULL},
        {"Allow", has_pages ? "GET, HEAD" : NULL},
        {"WWW-Authenticate", response->challenge},
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"Content-Security-Policy",
         has_pages ? "default-src 'none'; style-src 'unsafe-inline'; "
                     "base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
                   : NULL},
    };
    /* libevent would otherwise promise keep-alive to a client of HTTP/1.0 that asks for it. */
    if (closes)
        (void)evhttp_remove_header(evhttp_request_get_input_headers(incoming), "Connection");
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        if (headers[i][1] != NULL && evhttp_add_header(evhttp_request_get_output_headers(incoming),
                                                       headers[i][0], headers[i][1]) != 0)
            return false;
    }
    return add_own_headers(connection);
}

static void body_sent(const void *bytes, size_t size, void *block)
{
    (void)bytes;
    (void)size;
    memory_free(block);
}

static void response_sent(struct evhttp_request *incoming, void *argument)
{
    struct http_connection *connection = argument;
    (void)incoming;
    if (connection->is_unframed)
        http_unframed_end(connection, true);
    enter(connection, HTTP_IDLE, connection->server->options.limits.idle_seconds * 1000);
}

void http_connection_finish(struct http_connection *connection)
{
    http_call_free(connection->call);
    connection->call = NULL;
    if (connection->server->options.limits.idle_seconds > 0 || connection->is_unframed)
        evhttp_request_set_on_complete_cb(connection->unanswered, response_sent, connection);
}

bool http_connection_add_body(struct http_connection *connection, struct text *body)
{
    struct evhttp_request *incoming = connection->unanswered;
    struct evbuffer *output = evhttp_request_get_output_buffer(incoming);
    if (body->size == 0 || evhttp_request_get_command(incoming) == EVHTTP_REQ_HEAD)
        return true;
    if (evbuffer_add_reference(output, body->bytes, body->size, body_sent, body->bytes) != 0)
        return false;
    *body = (struct text){0};
    return true;
}

void http_connection_respond(struct http_connection *connection)
{
    struct http_server *server = connection->server;
    struct evhttp_request *incoming = connection->unanswered;
    struct http_response *response = &connection->call->response;
    connection->call->is_answered = true;
    if (connection->call->stream.is_begun) {
        http_stream_finish(connection);
        return;
    }
    http_server_make_room(server, response->body.size);
    if (response->delay_ms > 0) {
        enter(connection, HTTP_DELAYING, response->delay_ms);
        response->delay_ms = 0;
        connection->received_bytes += connection->call->size;
        server->received_bytes += connection->call->size;
        return;
    }
    if (response->body.failed || response->headers.failed)
        http_response_refuse(response, 503, "out of memory");
    if (connection->phase == HTTP_CLOSING || response->body.failed ||
        !http_connection_add_headers(connection, (int64_t)response->body.size) ||
        !http_connection_add_body(connection, &response->body)) {
        http_connection_close_soon(connection);
        return;
    }
    int status = response->status;
    http_connection_finish(connection);
    evhttp_send_reply(incoming, status, NULL, NULL);
}

/* ---- opening and closing ---- */

static void connection_closed(struct evhttp_connection *peer, void *argument)
{
    struct http_connection *connection = argument;
    struct http_server *server = connection->server;
    const struct http_application *application = &server->options.application;
    (void)peer;
    if (connection->is_unframed)
        http_unframed_end(connection, false);
    (void)evbuffer_remove_cb(bufferevent_get_input(stream_of(connection)), input_changed,
                             connection);
    if (connection->call != NULL) {
        connection->call->connection = NULL;
        if (connection->call->is_answered)
            http_call_free(connection->call);
        else if (application->left != NULL)
            application->left(application->context, &connection->call->response);
        else
            http_worker_cancel(&server->worker, connection->call);
        /* After an error libevent leaves an unanswered request to us. */
        if (evhttp_request_get_connection(connection->unanswered) == NULL)
            evhttp_request_free(connection->unanswered);
    }
    server->received_bytes -= connection->received_bytes;
    list_remove(&connection->link);
    HASH_DEL(server->by_peer, connection);
    event_free(connection->deadline);
    memory_free(connection);
}

static void deadline_passed(evutil_socket_t unused, short events, void *argument)
{
    struct http_connection *connection = argument;
    (void)unused;
    (void)events;
    if (connection->phase != HTTP_DELAYING) {
        evhttp_connection_free(connection->peer);
        return;
    }
    connection->received_bytes -= connection->call->size;
    connection->server->received_bytes -= connection->call->size;
    enter(connection, HTTP_ANSWERING, HTTP_RESPONSE_SECONDS * 1000);
    http_connection_respond(connection);
}

/* A connection without a request is closed first, so idle ones keep nobody out. */
static void close_oldest(struct http_server *server)
{
    struct list *oldest = server->connections.next;
    list_for_each(link, &server->connections)
    {
        if (container_of(link, struct http_connection, link)->phase != HTTP_ANSWERING) {
            oldest = link;
            break;
        }
    }
    evhttp_connection_free(container_of(oldest, struct http_connection, link)->peer);
}

static struct http_connection *connection_new(struct http_server *server,
                                              struct evhttp_connection *peer)
{
    struct http_connection *connection = memory_allocate(sizeof *connection);
    if (connection == NULL)
        return NULL;
    connection->server = server;
    connection->peer = peer;
    connection->deadline = evtimer_new(server->base, deadline_passed, connection);
    if (connection->deadline != NULL) {
        HASH_ADD_PTR(server->by_peer, peer, connection);
        if (connection->hh.tbl != NULL)
            return connection;
        event_free(connection->deadline);
    }
    memory_free(connection);
    return NULL;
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
    if (HASH_COUNT(server->by_peer) == server->options.limits.connections)
        close_oldest(server);
    struct http_connection *connection = connection_new(server, peer);
    if (connection == NULL) {
        evhttp_connection_free(peer);
        return;
    }
    connection->is_on_loopback = http_socket_is_on_loopback(bufferevent_getfd(stream));
    list_push(&server->connections, &connection->link);
    evhttp_connection_set_closecb(peer, connection_closed, connection);
    enter(connection, HTTP_RECEIVING, server->options.limits.request_seconds * 1000);
    if (evbuffer_add_cb(bufferevent_get_input(stream), input_changed, connection) == NULL)
        evhttp_connection_free(peer);
}

void http_adoption_due(evutil_socket_t unused, short events, void *argument)
{
    (void)unused;
    (void)events;
    adopt_accepted(argument);
}

static struct bufferevent *tls_stream_new(struct http_server *server)
{
    const struct http_application *application = &server->options.application;
    SSL *session = application->tls_new(application->context);
    if (session == NULL)
        return NULL;
    (void)SSL_clear_options(session, SSL_OP_ENABLE_KTLS);
    /* After a partial write libevent goes on with its next buffer, and so sends the wrong bytes. */
    (void)SSL_clear_mode(session, SSL_MODE_ENABLE_PARTIAL_WRITE);
    return bufferevent_openssl_socket_new(server->base, -1, session, BUFFEREVENT_SSL_ACCEPTING,
                                          BEV_OPT_CLOSE_ON_FREE);
}

/* After NULL libevent makes a stream without TLS. It is not adopted, so it is served nothing. */
struct bufferevent *http_socket_new(struct event_base *base, void *argument)
{
    struct http_server *server = argument;
    adopt_accepted(server);
    server->accepted = server->options.application.tls_new != NULL
                           ? tls_stream_new(server)
                           : bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE);
    if (server->accepted != NULL) {
        bufferevent_incref(server->accepted);
        event_active(server->adoption, 0, 0);
    }
    return server->accepted;
}
