/* SPDX-License-Identifier: Apache-2.0 */
/* On a loopback listener without SASL, a client needs an admitted Unix user (base/admission.h) or a
 * certificate. The requests of a node, and of its proof, need neither. On the connection's loop. */
#ifndef BROKER_NET_LOCAL_USER_H
#define BROKER_NET_LOCAL_USER_H

#include "net/connection.h"

/* Right after accept(2), because a socket that its client has closed has no user any more. */
void local_user_find(struct accepted *accepted);

/* True: the request must wait for the name service. The connection is muted meanwhile. */
bool local_user_is_awaited(const struct exchange *exchange);

/* Whether the request, which did not have to wait, must not reach a handler. */
bool local_user_is_refused(const struct exchange *exchange);

/* Completes such a request, and has its connection closed. Inside the monitor. */
void local_user_refuse(struct exchange *exchange);

/* Whether the user was admitted, and is not any more. That is reported. */
bool local_user_is_revoked(const struct connection *connection);

#endif
