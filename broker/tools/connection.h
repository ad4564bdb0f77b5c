/* SPDX-License-Identifier: Apache-2.0 */
/* One blocking connection to a broker, with TLS and a login, for one request at a time. */
#ifndef BROKER_TOOLS_CONNECTION_H
#define BROKER_TOOLS_CONNECTION_H

#include "login/conversation.h"
#include "tools/properties.h"

struct connection {
    /* Set by the caller. */
    struct tool *tool;
    struct login *login;
    const char *client_id;
    const char *address; /* HOST:PORT. */
    int64_t deadline_ms; /* For every wait, by clock_now_ms. */

    bool is_open;
    struct conversation conversation;
    const struct api_versions_response *versions;
    const char *problem; /* The reason of the last failure. */
};

/* Tries each address of the name. False: a later attempt may succeed. A refused certificate or
 * login ends the process. */
bool connection_connect(struct connection *connection);
void connection_disconnect(struct connection *connection);

/* The newest version that both sides have; -1 if there is none. */
int16_t connection_version(const struct connection *connection, enum api_key key);

/* The decoded response, in the tool's arena. NULL: the connection has failed and is closed. */
void *connection_call(struct connection *connection, enum api_key key, const void *request);

#endif
