/* SPDX-License-Identifier: Apache-2.0 */
/* Responses whose body is sent in pieces. The application adds bytes on any thread, and the event
 * thread gives them to evhttp. They count as unsent until the socket has taken them all. */
#include "http/connection.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/http_struct.h>
#include <openssl/ssl.h>
#include <sys/eventfd.h>

enum { WRITE_BYTES_MAX = 1 << 20, SMALL_PIECE_BYTES = 16 << 10 };

/* ---- the application's side ---- */

void http_stream_begin(struct http_response *response, int64_t length)
{
    struct http_stream *stream = &container_of(response, struct http_call, response)->stream;
    stream->is_begun = true;
    stream->length = length;
    (void)http_stream_send(response, SLICE_EMPTY);
}

bool http_stream_send(struct http_response *response, struct slice bytes)
{
    struct http_call *call = container_of(response, struct http_call, response);
    struct http_worker *worker = &call->server->worker;
    struct http_stream *stream = &call->stream;
    (void)pthread_mutex_lock(&worker->mutex);
    if (bytes.size > 0 && !call->request.is_head) {
        text_add_bytes(&stream->waiting, bytes.data, bytes.size);
        stream->unsent_bytes += bytes.size;
    }
    bool is_full = stream->unsent_bytes >= HTTP_STREAM_BYTES;
    bool wakes = list_empty(&worker->flowing) && http_server_needs_waking(call->server);
    stream->is_full = is_full;
    if (list_empty(&stream->link))
        list_push(&worker->flowing, &stream->link);
    (void)pthread_mutex_unlock(&worker->mutex);
    if (wakes)
        (void)eventfd_write(worker->wake, 1);
    return !is_full;
}

void http_stream_abort(struct http_response *response)
{
    container_of(response, struct http_call, response)->stream.is_aborted = true;
    http_server_answer(response);
}

/* ---- HTTP/1.0 ----
 *
 * nginx speaks it to its servers by default. It has no chunks, so a plain close would pass for the
 * end of the body. Only a reset says that the response has failed. Over TLS nginx takes even
 * a reset for the end, but it decodes chunks, so there it gets an answer in HTTP/1.1. */

static struct bufferevent *socket_of(const struct http_connection *connection)
{
    return evhttp_connection_get_bufferevent(connection->peer);
}

/* The kernel then resets the connection also when the node is killed. */
static bool set_reset_on_close(struct http_connection *connection, bool resets)
{
    const struct linger linger = {.l_onoff = resets};
    connection->is_unframed = resets;
    return setsockopt(bufferevent_getfd(socket_of(connection)), SOL_SOCKET, SO_LINGER, &linger,
                      sizeof linger) == 0;
}

void http_unframed_end(struct http_connection *connection, bool is_whole)
{
    if (!is_whole) {
        /* This resets it now. evhttp would shut the socket down in good order before its close. */
        const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
        /* NOLINTNEXTLINE(bugprone-unused-return-value): the connection is closed in any case. */
        (void)connect(bufferevent_getfd(socket_of(connection)), &nowhere, sizeof nowhere);
        return;
    }
    (void)set_reset_on_close(connection, false);
    if (connection->server->options.application.tls_new != NULL)
        (void)SSL_shutdown(bufferevent_openssl_get_ssl(socket_of(connection)));
}

/* ---- the event thread ---- */

/* From now on only a client that reads nothing has a deadline. */
static bool send_head(struct http_connection *connection)
{
    struct http_call *call = connection->call;
    const struct http_limits *limits = &connection->server->options.limits;
    const struct timeval stall = {.tv_sec = limits->request_seconds + limits->idle_seconds};
    bool is_unframed = call->request.is_http_1_0 && call->stream.length == HTTP_LENGTH_UNKNOWN;
    if (is_unframed && connection->server->options.application.tls_new != NULL)
        connection->unanswered->minor = 1;
    if ((is_unframed && !set_reset_on_close(connection, true)) ||
        !http_connection_add_headers(connection, call->stream.length))
        return false;
    (void)evtimer_del(connection->deadline);
    (void)bufferevent_set_timeouts(socket_of(connection), NULL, &stall);
    (void)bufferevent_set_max_single_write(socket_of(connection), WRITE_BYTES_MAX);
    evhttp_send_reply_start(connection->unanswered, call->response.status, NULL);
    call->stream.has_head = true;
    return true;
}

static void pieces_sent(struct evhttp_connection *peer, void *argument)
{
    struct http_connection *connection = argument;
    struct http_server *server = connection->server;
    const struct http_application *application = &server->options.application;
    struct http_stream *stream = &connection->call->stream;
    (void)peer;
    /* When memory runs out, the clients that have stalled for longest are dropped first. */
    list_remove(&connection->link);
    list_push(&server->connections, &connection->link);
    (void)pthread_mutex_lock(&server->worker.mutex);
    stream->unsent_bytes = stream->waiting.size;
    bool is_drained = stream->is_full && stream->unsent_bytes < HTTP_STREAM_BYTES;
    stream->is_full = stream->is_full && !is_drained;
    (void)pthread_mutex_unlock(&server->worker.mutex);
    if (is_drained)
        application->drained(application->context, &connection->call->response);
}

/* False: the connection closes. */
static bool send_piece(struct http_connection *connection, struct text *piece)
{
    struct http_stream *stream = &connection->call->stream;
    struct evbuffer *output = bufferevent_get_output(socket_of(connection));
    bool is_small = piece->size < SMALL_PIECE_BYTES;
    stream->taken_bytes += (int64_t)piece->size;
    http_server_make_room(connection->server, piece->size);
    if (connection->phase == HTTP_CLOSING || piece->failed ||
        (stream->length != HTTP_LENGTH_UNKNOWN && stream->taken_bytes > stream->length) ||
        (!stream->has_head && !send_head(connection)) ||
        !http_connection_add_body(connection, piece)) {
        http_connection_close_soon(connection);
        return false;
    }
    evhttp_send_reply_chunk_with_cb(connection->unanswered,
                                    evhttp_request_get_output_buffer(connection->unanswered),
                                    pieces_sent, connection);
    /* A chunk has three parts. Each takes 1 KiB of memory at least, and a TLS record of its own. */
    if (is_small && evbuffer_get_length(output) <= 2 * HTTP_STREAM_BYTES)
        (void)evbuffer_pullup(output, -1);
    return true;
}

static struct http_call *take_flowing(struct http_worker *worker, struct text *ret_piece)
{
    (void)pthread_mutex_lock(&worker->mutex);
    struct list *link = list_take(&worker->flowing);
    struct http_call *call =
        link == NULL ? NULL : container_of(link, struct http_call, stream.link);
    if (call != NULL) {
        *ret_piece = call->stream.waiting;
        call->stream.waiting = (struct text){0};
    }
    (void)pthread_mutex_unlock(&worker->mutex);
    return call;
}

void http_streams_flush(struct http_server *server)
{
    struct text piece;
    for (struct http_call *call; (call = take_flowing(&server->worker, &piece)) != NULL;) {
        if (call->connection != NULL)
            (void)send_piece(call->connection, &piece);
        text_done(&piece);
    }
}

static void abort_sent(struct bufferevent *socket, void *connection)
{
    (void)socket;
    http_connection_close_soon(connection);
}

static void abort_failed(struct bufferevent *socket, short events, void *connection)
{
    (void)events;
    abort_sent(socket, connection);
}

void http_stream_finish(struct http_connection *connection)
{
    struct http_call *call = connection->call;
    struct http_stream *stream = &call->stream;
    if (!send_piece(connection, &stream->waiting))
        return;
    if (!stream->is_aborted && (call->request.is_head || stream->taken_bytes >= stream->length)) {
        http_connection_finish(connection);
        evhttp_send_reply_end(connection->unanswered);
    } else if (evbuffer_get_length(bufferevent_get_output(socket_of(connection))) == 0) {
        http_connection_close_soon(connection);
    } else {
        bufferevent_setcb(socket_of(connection), NULL, abort_sent, abort_failed, connection);
    }
}
