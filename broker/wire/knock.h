/* SPDX-License-Identifier: Apache-2.0 */
/* A knock is a call that goes to no node. It ends the pauses between the attempts to connect, for a
 * caller that must know now whether a node is back. Inside the monitor. */
#ifndef BROKER_WIRE_KNOCK_H
#define BROKER_WIRE_KNOCK_H

#include "wire/call.h"

/* `caller` may be NULL. */
void knock(struct executor *executor, struct caller *caller);

static inline bool call_is_knock(const struct call *call)
{
    return call->channel == CALL_PROBE && call->body == NULL;
}

#endif
