/* SPDX-License-Identifier: Apache-2.0 */
/* Connections that are not read for a while: their client is beyond a quota, and was told so in an
 * answer (KIP-219), or their next frame waits for memory. Answers are still sent. On the loop's
 * thread. */
#ifndef BROKER_NET_MUTE_H
#define BROKER_NET_MUTE_H

#include "net/connection.h"

/* From now on for `ms`, or for as long as it was muted already. */
void connection_mute(struct connection *connection, int64_t ms);

/* For about a millisecond. Then its held requests are looked at again. */
void connection_mute_briefly(struct connection *connection);

/* The connection ends. */
void connection_mute_end(struct connection *connection);

#endif
