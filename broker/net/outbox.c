/* SPDX-License-Identifier: Apache-2.0 */
/* Sending what a connection owes. */
#include "net/outbox.h"

#include "base/assertion.h"
#include "base/disk_wait.h"
#include "base/report.h"
#include "base/storage.h"
#include "net/connection.h"
#include "net/loading.h"
#include "net/stream.h"

#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>

enum {
    PIECES_MAX = 64,       /* In one sendmsg. */
    SHARE_BYTES = 4 << 20, /* Of one connection in one turn of the loop. */
    /* A range of a file no larger than this is read, and goes out in one call with what is before
     * and behind it: sendfile takes three, and a packet more. */
    COPIED_BYTES_MAX = 16 << 10,
    CACHED_MS = 1000, /* A slow client's pages are probed again after this time. */
};

/* The chunks at the head of the queue, up to the first large file range. */
struct gathered {
    struct iovec pieces[PIECES_MAX];
    size_t count;
    size_t size;
    size_t copied; /* Of the loop's scratch that small file ranges take up. */
    bool file_follows;
};

static struct exchange *exchange_first(struct connection *connection)
{
    if (list_empty(&connection->exchanges))
        return NULL;
    struct exchange *exchange = container_of(connection->exchanges.next, struct exchange, link);
    return exchange->state == EXCHANGE_ANSWERED ? exchange : NULL;
}

static bool is_cut(const struct chunk *chunk)
{
    return storage_was_cut(chunk->file, chunk->cuts, chunk->position + chunk->size);
}

/* Reads up to *size bytes of a file range that has `before` unsent bytes in front of it.
 * PENDING: they are not cached. STALE: the file was cut. */
static enum error range_read(const struct connection *connection, const struct chunk *chunk,
                             size_t before, uint8_t *to, size_t *size)
{
    if (before >= connection->cached_bytes)
        disk_wait_forbid();
    else if (*size > connection->cached_bytes - before)
        *size = connection->cached_bytes - before;
    enum error error = storage_read(chunk->file, chunk->position, to, *size, size);
    (void)disk_wait_allow();
    return is_cut(chunk) ? ERROR_STALE : error;
}

/* A small range of a file in the scratch; NULL: it is to go out as a file. A read that fails is
 * told when it is its turn. */
static const uint8_t *copy_range(struct connection *connection, const struct chunk *chunk,
                                 struct gathered *gathered)
{
    if (chunk->size > COPIED_BYTES_MAX || chunk->size > LOOP_SCRATCH_BYTES - gathered->copied)
        return NULL;
    uint8_t *to = connection->loop->scratch + gathered->copied;
    size_t got = chunk->size;
    if (range_read(connection, chunk, gathered->size, to, &got) != ERROR_NONE || got < chunk->size)
        return NULL;
    gathered->copied += chunk->size;
    return to;
}

static void gather(struct connection *connection, struct gathered *ret_gathered)
{
    ret_gathered->count = 0;
    ret_gathered->size = 0;
    ret_gathered->copied = 0;
    ret_gathered->file_follows = false;
    list_each(struct exchange, exchange, &connection->exchanges, link) {
        if (exchange->state != EXCHANGE_ANSWERED)
            return;
        for (struct chunk *chunk = exchange->outgoing.first; chunk != NULL; chunk = chunk->next) {
            if (ret_gathered->count == PIECES_MAX)
                return;
            const uint8_t *data = chunk->data;
            if (data == NULL)
                data = copy_range(connection, chunk, ret_gathered);
            if (data == NULL) {
                ret_gathered->file_follows = true;
                return;
            }
            ret_gathered->pieces[ret_gathered->count++] =
                (struct iovec){.iov_base = (void *)(uintptr_t)data, .iov_len = chunk->size};
            ret_gathered->size += chunk->size;
        }
    }
}

/* Drops answers at the head that have nothing left to send. */
static void drop_sent(struct connection *connection)
{
    for (struct exchange *exchange;
         (exchange = exchange_first(connection)) != NULL && exchange->outgoing.first == NULL;) {
        connection_drop(connection, exchange);
    }
}

/* The peer's system has taken `size` bytes from the head of the queue. */
static void sent(struct connection *connection, size_t size)
{
    struct io_loop *loop = connection->loop;
    ASSERT(size <= connection->unsent_bytes);
    connection->unsent_bytes -= size;
    connection->cached_bytes -= size < connection->cached_bytes ? size : connection->cached_bytes;
    connection->sent_ms = loop_now_ms(loop);
    connection->active_ms = connection->sent_ms;
    while (size > 0) {
        struct exchange *exchange = exchange_first(connection);
        ASSERT(exchange != NULL);
        struct chunk *chunk = exchange->outgoing.first;
        ASSERT(chunk != NULL);
        size_t part = size < chunk->size ? size : chunk->size;
        size -= part;
        chunk->size -= part;
        if (chunk->data != NULL)
            chunk->data += part;
        else
            chunk->position += part;
        if (chunk->size == 0) {
            exchange->outgoing.first = chunk->next;
            chunk_release(chunk);
        }
        drop_sent(connection);
    }
}

/* Sorts out what a sending call returned; true when something was sent. */
static bool took(struct connection *connection, ssize_t result, enum error *ret_error)
{
    if (result > 0) {
        sent(connection, (size_t)result);
        return true;
    }
    if (result < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
        connection->send_blocked = true;
    else if (result == 0 || errno != EINTR)
        *ret_error = ERROR_CLOSING;
    return false;
}

static ssize_t send_memory(struct connection *connection, struct gathered *gathered)
{
    int flags = MSG_NOSIGNAL | (gathered->file_follows ? MSG_MORE : 0);
    if (gathered->count == 1)
        return send(connection->descriptor, gathered->pieces->iov_base, gathered->size, flags);
    struct msghdr message = {.msg_iov = gathered->pieces, .msg_iovlen = gathered->count};
    return sendmsg(connection->descriptor, &message, flags);
}

/* The client asks again on a new connection. */
static enum error file_was_cut(const struct connection *connection)
{
    report(REPORT_WARNING, "connection_closed", "",
           "peer=%s reason=\"the log was truncated before its answer was sent\" lost=nothing",
           connection->client_host + 1);
    return ERROR_STALE;
}

/* A storage without descriptors is read into the scratch, a piece at a time. */
static enum error send_copied(struct connection *connection, const struct chunk *chunk)
{
    uint8_t *scratch = connection->loop->scratch;
    size_t wanted = chunk->size < LOOP_SCRATCH_BYTES ? chunk->size : LOOP_SCRATCH_BYTES;
    size_t got = 0;
    enum error error = storage_read(chunk->file, chunk->position, scratch, wanted, &got);
    if (error != ERROR_NONE || got == 0)
        return loading_report(connection, chunk->file,
                              error == ERROR_NONE ? "the file ends" : error_text(error));
    ssize_t result = send(connection->descriptor, scratch, got, MSG_NOSIGNAL);
    (void)took(connection, result, &error);
    return error;
}

/* sendfile(2) does not say which side has failed, and a filesystem may give any errno. */
static bool is_error_of_socket(int cause)
{
    static const int causes[] = {EAGAIN,       EINTR,        EPIPE,       ECONNRESET,
                                 ECONNABORTED, ECONNREFUSED, ENOTCONN,    ETIMEDOUT,
                                 EHOSTUNREACH, EHOSTDOWN,    ENETUNREACH, ENETDOWN,
                                 ENETRESET,    ENOBUFS,      ENOMEM,      EPROTO};
    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++)
        if (cause == causes[i])
            return true;
    return false;
}

static enum error send_file(struct connection *connection, const struct chunk *chunk)
{
    if (is_cut(chunk))
        return file_was_cut(connection);
    off_t position = (off_t)chunk->position;
    size_t wanted = chunk->size < SHARE_BYTES ? chunk->size : SHARE_BYTES;
    if (connection->cached_bytes == 0) {
        if (!storage_is_cached(chunk->file, chunk->position, wanted))
            return loading_start(connection);
        connection->cached_bytes = wanted;
        connection->cached_ms = loop_now_ms(connection->loop);
    }
    if (wanted > connection->cached_bytes)
        wanted = connection->cached_bytes;
    int descriptor = storage_descriptor(chunk->file);
    if (descriptor < 0)
        return send_copied(connection, chunk);
    ssize_t result = connection->tls != NULL
                         ? tls_session_send_file(connection->tls, descriptor, position, wanted)
                         : sendfile(connection->descriptor, descriptor, &position, wanted);
    storage_descriptor_release(chunk->file);
    if (result == 0)
        return loading_report(connection, chunk->file, "the file ends");
    if (result < 0 && !is_error_of_socket(errno))
        return loading_report(connection, chunk->file, "the disk refused a read");
    enum error error = ERROR_NONE;
    (void)took(connection, result, &error);
    return error;
}

/* ---- inside TLS ---- */

/* Copies what fits of a chunk behind `used` bytes of the scratch; fewer than that: it cannot be
 * read, or the kernel is to take it from the file. */
static size_t copy_chunk(struct connection *connection, const struct chunk *chunk, size_t used,
                         size_t room, enum error *ret_error)
{
    uint8_t *to = connection->loop->scratch + used;
    size_t wanted = room - used;
    if (chunk->size < wanted)
        wanted = chunk->size;
    if (chunk->data != NULL) {
        memcpy(to, chunk->data, wanted);
        return wanted;
    }
    if (chunk->size > COPIED_BYTES_MAX && tls_session_sends_files(connection->tls))
        return 0;
    *ret_error = range_read(connection, chunk, used, to, &wanted);
    if (*ret_error != ERROR_NONE && *ret_error != ERROR_PENDING && *ret_error != ERROR_STALE)
        chunk->file->has_failed_send = true;
    return *ret_error == ERROR_NONE ? wanted : 0;
}

/* The beginning of what is owed, several records' worth: after a refusal it is the same again, as
 * TLS wants it. */
static size_t copy_records(struct connection *connection, size_t room, enum error *ret_error)
{
    size_t used = 0;
    list_each(const struct exchange, exchange, &connection->exchanges, link) {
        if (exchange->state != EXCHANGE_ANSWERED)
            break;
        for (const struct chunk *chunk = exchange->outgoing.first; chunk != NULL;
             chunk = chunk->next) {
            size_t copied = copy_chunk(connection, chunk, used, room, ret_error);
            used += copied;
            if (copied < chunk->size)
                return used;
        }
    }
    return used;
}

static enum error send_encrypted(struct connection *connection, const struct chunk *first)
{
    /* Many clients that stop reading are to hold one record each. */
    bool is_crowded = connection->is_client &&
                      atomic_load(&connection->loop->net->client_count) >= NET_CLIENTS_FEW;
    enum error unread = ERROR_NONE;
    size_t size =
        copy_records(connection, is_crowded ? LOOP_SCRATCH_BYTES : LOOP_ENCRYPTED_BYTES, &unread);
    if (size == 0 && tls_session_sends_files(connection->tls))
        return send_file(connection, first);
    if (size == 0 || size < connection->refused_bytes) {
        if (unread == ERROR_PENDING)
            return loading_start(connection);
        return unread == ERROR_STALE
                   ? file_was_cut(connection)
                   : loading_report(connection, NULL, "the file ends, or the disk refused a read");
    }
    enum error error = ERROR_NONE;
    for (size_t at = 0; at < size;) {
        size_t part = is_crowded && size - at > TLS_RECORD_BYTES ? TLS_RECORD_BYTES : size - at;
        ssize_t result = tls_session_send(connection->tls, connection->loop->scratch + at, part);
        /* OpenSSL keeps at most one record, and fails if it is offered less the next time. */
        connection->refused_bytes = result > 0                ? 0
                                    : part < TLS_RECORD_BYTES ? part
                                                              : TLS_RECORD_BYTES;
        if (!took(connection, result, &error))
            break;
        at += (size_t)result;
    }
    return error;
}

/* Corked, the socket joins the records of several calls to full packets. */
static void cork(const struct connection *connection, int on)
{
    (void)setsockopt(connection->descriptor, IPPROTO_TCP, TCP_CORK, &on, sizeof on);
}

enum error outbox_send(struct connection *connection)
{
    if (connection->is_loading)
        return ERROR_NONE;
    if (loop_now_ms(connection->loop) - connection->cached_ms > CACHED_MS)
        connection->cached_bytes = 0;
    drop_sent(connection);
    bool corks = connection->tls != NULL && connection->unsent_bytes > TLS_RECORD_BYTES &&
                 !tls_session_sends_files(connection->tls);
    if (corks)
        cork(connection, 1);
    uint64_t before = connection->unsent_bytes;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && !connection->send_blocked && !connection->is_loading) {
        struct exchange *exchange = exchange_first(connection);
        if (exchange == NULL)
            break;
        if (before - connection->unsent_bytes >= SHARE_BYTES) {
            connection->send_blocked = true; /* Others first: poll says when again. */
            break;
        }
        if (connection->tls != NULL) {
            error = send_encrypted(connection, exchange->outgoing.first);
            continue;
        }
        struct gathered gathered;
        gather(connection, &gathered);
        if (gathered.count == 0) {
            error = send_file(connection, exchange->outgoing.first);
            continue;
        }
        ssize_t result = send_memory(connection, &gathered);
        if (took(connection, result, &error) && (size_t)result < gathered.size)
            connection->send_blocked = true;
    }
    if (corks || connection->is_loading) /* It also sends what MSG_MORE has held back. */
        cork(connection, 0);
    return error;
}
