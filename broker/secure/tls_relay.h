/* SPDX-License-Identifier: Apache-2.0 */
/* For an owner that reads and writes a socket by itself, as libraft's transport does: a socket in
 * clear on this side of the process, TLS on the network.
 *
 *   owner <--- socketpair ---> relay, a thread of its own <--- TLS ---> other node */
#ifndef BROKER_SECURE_TLS_RELAY_H
#define BROKER_SECURE_TLS_RELAY_H

#include "secure/tls_session.h"

/* Takes over the session, after its handshake, and its socket. The socket for the owner, which is
 * non-blocking; -1: refused, and all is closed; errno is EAGAIN if the thread was. When either side
 * closes, so does the other. */
int tls_relay_start(struct tls_session *session, int descriptor);

#endif
