/* SPDX-License-Identifier: Apache-2.0 */
/* OpenSSL as a client with one context for all connections, so that each costs little. */
#include "stream.h"

#include "measure.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

static SSL_CTX *context;
static pthread_once_t context_once = PTHREAD_ONCE_INIT;

static void context_make(void)
{
    context = SSL_CTX_new(TLS_client_method());
    /* The key exchange is most of a handshake: the same one, whichever this machine prefers. */
    if (context == NULL || SSL_CTX_set1_groups_list(context, "X25519") != 1)
        fail("begin TLS");
    (void)SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                        SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                        SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
}

struct stream stream_open(int socket, bool has_tls)
{
    struct stream stream = {.socket = socket};
    if (!has_tls)
        return stream;
    (void)pthread_once(&context_once, context_make);
    stream.tls = SSL_new(context);
    if (stream.tls == NULL || SSL_set_fd(stream.tls, socket) != 1)
        fail("begin TLS");
    errno = 0;
    if (SSL_connect(stream.tls) != 1)
        fail("TLS handshake: %s", ERR_reason_error_string(ERR_get_error()));
    if (fcntl(socket, F_SETFL, fcntl(socket, F_GETFL) | O_NONBLOCK) != 0)
        fail("fcntl");
    return stream;
}

void stream_read_ahead(const struct stream *stream)
{
    enum { AHEAD_BYTES = 120 << 10 };
    if (stream->tls == NULL)
        return;
    BIO *ahead = BIO_new(BIO_f_buffer());
    if (ahead == NULL || BIO_set_read_buffer_size(ahead, AHEAD_BYTES) != 1)
        fail("make a buffer");
    SSL_set0_rbio(stream->tls, BIO_push(ahead, BIO_new_socket(stream->socket, BIO_NOCLOSE)));
}

/* What a call of OpenSSL that moved nothing means. */
static ssize_t explain(const struct stream *stream, int result)
{
    int kind = SSL_get_error(stream->tls, result);
    if (kind == SSL_ERROR_ZERO_RETURN)
        return 0;
    if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE)
        errno = EAGAIN;
    else if (kind != SSL_ERROR_SYSCALL || errno == 0)
        errno = EPROTO;
    ERR_clear_error();
    return -1;
}

ssize_t stream_send(const struct stream *stream, const void *bytes, size_t size)
{
    if (stream->tls == NULL)
        return send(stream->socket, bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL);
    size_t sent;
    int result = SSL_write_ex(stream->tls, bytes, size, &sent);
    return result == 1 ? (ssize_t)sent : explain(stream, result);
}

ssize_t stream_receive(const struct stream *stream, void *to, size_t size)
{
    if (stream->tls == NULL)
        return recv(stream->socket, to, size, MSG_DONTWAIT);
    size_t got;
    int result = SSL_read_ex(stream->tls, to, size, &got);
    return result == 1 ? (ssize_t)got : explain(stream, result);
}

bool stream_has_more(const struct stream *stream)
{
    return stream->tls != NULL &&
           (SSL_pending(stream->tls) > 0 || BIO_pending(SSL_get_rbio(stream->tls)) > 0);
}

void stream_close(struct stream *stream)
{
    SSL_free(stream->tls);
    (void)close(stream->socket);
    *stream = (struct stream){.socket = -1};
}
