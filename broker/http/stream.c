/* SPDX-License-Identifier: Apache-2.0 */
/* Responses whose body is sent in pieces. The application adds bytes on any thread, and the event
 * thread sends them. They count as unsent until the socket has taken them all. */
#include "http/connection.h"

#include <sys/eventfd.h>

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

/* The kernel then resets the connection also when the node is killed. */
static bool set_reset_on_close(struct http_connection *connection, bool resets)
{
    const struct linger linger = {.l_onoff = resets};
    connection->is_unframed = resets;
    return setsockopt(bufferevent_getfd(connection->socket), SOL_SOCKET, SO_LINGER, &linger,
                      sizeof linger) == 0;
}

void http_unframed_end(struct http_connection *connection, bool is_whole)
{
    if (!is_whole) {
        /* This resets it now. The close would first shut the socket down in good order. */
        const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
        /* NOLINTNEXTLINE(bugprone-unused-return-value): the connection is closed in any case. */
        (void)connect(bufferevent_getfd(connection->socket), &nowhere, sizeof nowhere);
        return;
    }
    (void)set_reset_on_close(connection, false);
}

/* ---- the event thread ---- */

/* From now on only a client that reads nothing has a deadline. */
static bool send_head(struct http_connection *connection)
{
    struct http_call *call = connection->call;
    bool has_tls = connection->server->options.application.tls_new != NULL;
    bool is_open_ended = call->stream.length == HTTP_LENGTH_UNKNOWN && !call->request.is_head;
    call->stream.is_chunked = is_open_ended && (!call->request.is_http_1_0 || has_tls);
    if ((is_open_ended && call->request.is_http_1_0 && !set_reset_on_close(connection, true)) ||
        !http_connection_send_head(connection, call->stream.length))
        return false;
    (void)evtimer_del(connection->deadline);
    call->stream.has_head = true;
    http_connection_pace_input(connection);
    return connection->phase != HTTP_CLOSING;
}

void http_stream_sent(struct http_connection *connection)
{
    struct http_server *server = connection->server;
    const struct http_application *application = &server->options.application;
    struct http_stream *stream = &connection->call->stream;
    http_connection_note_progress(connection);
    (void)pthread_mutex_lock(&server->worker.mutex);
    stream->unsent_bytes = stream->waiting.size;
    bool is_drained = stream->is_full && stream->unsent_bytes < HTTP_STREAM_BYTES;
    stream->is_full = stream->is_full && !is_drained;
    (void)pthread_mutex_unlock(&server->worker.mutex);
    if (is_drained)
        application->drained(application->context, &connection->call->response);
}

/* An empty chunk ends the body. */
static bool send_chunk(struct http_connection *connection, struct text *piece)
{
    struct evbuffer *output = bufferevent_get_output(connection->socket);
    return evbuffer_add_printf(output, "%zx\r\n", piece->size) > 0 &&
           http_connection_send(connection, piece) && evbuffer_add(output, "\r\n", 2) == 0;
}

/* False: the connection closes. */
static bool send_piece(struct http_connection *connection, struct text *piece)
{
    struct http_stream *stream = &connection->call->stream;
    stream->taken_bytes += (int64_t)piece->size;
    http_server_make_room(connection->server, piece->size);
    if (connection->phase == HTTP_CLOSING || piece->failed ||
        (stream->length != HTTP_LENGTH_UNKNOWN && stream->taken_bytes > stream->length) ||
        (!stream->has_head && !send_head(connection)) ||
        !(stream->is_chunked && piece->size > 0 ? send_chunk(connection, piece)
                                                : http_connection_send(connection, piece))) {
        http_connection_close_soon(connection);
        return false;
    }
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

void http_stream_finish(struct http_connection *connection)
{
    struct http_call *call = connection->call;
    struct http_stream *stream = &call->stream;
    if (!send_piece(connection, &stream->waiting))
        return;
    connection->is_aborted =
        stream->is_aborted || (!call->request.is_head && stream->taken_bytes < stream->length);
    /* A follower that leaves is no failure. */
    connection->server->counts->figures[HTTP_FAILED_STREAMS] +=
        connection->is_aborted && !connection->has_input_ended;
    if (connection->is_aborted || !stream->is_chunked || send_chunk(connection, &(struct text){0}))
        http_connection_finish(connection);
    else
        http_connection_close_soon(connection);
}
