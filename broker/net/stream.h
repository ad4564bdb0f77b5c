/* SPDX-License-Identifier: Apache-2.0 */
/* The one way to a connection's bytes: its socket as it is, or TLS over it. */
#ifndef BROKER_NET_STREAM_H
#define BROKER_NET_STREAM_H

#include "net/connection.h"
#include "secure/tls_session.h"

#include <sys/socket.h>

/* As recv(2). */
static inline ssize_t stream_receive(const struct connection *connection, void *to, size_t size)
{
    return connection->tls == NULL ? recv(connection->descriptor, to, size, 0)
                                   : tls_session_receive(connection->tls, to, size);
}

/* There is more to receive that the socket does not tell of. */
static inline bool stream_has_more(const struct connection *connection)
{
    return connection->tls != NULL && !connection->greeting &&
           tls_session_has_more(connection->tls);
}

/* Tells the audit that the peer failed to prove who it is. Outside the monitor. */
void stream_audit_refusal(const struct connection *connection, const char *operation);

/* Goes on with the TLS handshake of a connection whose socket is ready. True: it is over, and the
 * principal known. False: the connection waits, or is closed. */
bool stream_greet(struct connection *connection);

#endif
