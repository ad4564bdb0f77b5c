/* SPDX-License-Identifier: Apache-2.0 */
/* The one connection of `topicfs files`. Its open file ends with it, so no request is repeated: a
 * failure of the connection prints a line and ends the process with status 1. */
#ifndef BROKER_COMMANDS_FILES_CONNECTION_H
#define BROKER_COMMANDS_FILES_CONNECTION_H

#include "foreign/brokers.h"
#include "handle/cluster/files_request.h"
#include "tools/admin.h"
#include "wire/api_files.h"

struct files_connection {
    struct tool *tool; /* The caller sets these two. */
    bool changes;      /* The command changes something. */
    struct admin admin;
    const char *address;
    bool is_refused; /* A broker has answered, and waiting does not help. */
};

/* Chooses the first of the brokers that serves files. It tries again for `timeout_ms`; with 0 it
 * tries each once. It takes over the login, and admin_close ends the connection. */
void files_connect(struct files_connection *connection, struct login *login,
                   const struct brokers *brokers, int64_t timeout_ms);

/* Waits for the result, which lives until the next request. */
const struct files_response *files_ask(struct files_connection *connection,
                                       struct files_request request);

#endif
