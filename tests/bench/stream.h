/* SPDX-License-Identifier: Apache-2.0 */
/* A driver's end of a connection: the socket's own bytes, or inside TLS. The server's certificate
 * is not checked: a driver measures what the server does. */
#ifndef TESTS_BENCH_STREAM_H
#define TESTS_BENCH_STREAM_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct stream {
    int socket;
    SSL *tls; /* NULL: in clear. */
};

/* Takes over a connected socket. With TLS it greets, which blocks; ends the program when the server
 * refuses. */
struct stream stream_open(int socket, bool has_tls);

/* Never wait; as send(2) and recv(2) say it, with EAGAIN. */
ssize_t stream_send(const struct stream *stream, const void *bytes, size_t size);
ssize_t stream_receive(const struct stream *stream, void *to, size_t size);

/* Something was read from the socket and not taken yet: no event will tell of it. */
bool stream_has_more(const struct stream *stream);

/* Many records a read, as in clear. With two reads and a wait for each, the driver sets the pace.
 */
void stream_read_ahead(const struct stream *stream);

void stream_close(struct stream *stream);

#endif
