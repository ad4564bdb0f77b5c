/* SPDX-License-Identifier: Apache-2.0 */
/* The one connection of `topicfs files`. Its open file ends with it, so no request is repeated: a
 * failure of the connection prints a line and ends the process with status 1. */
#ifndef BROKER_COMMANDS_FILES_CONNECTION_H
#define BROKER_COMMANDS_FILES_CONNECTION_H

#include "foreign/brokers.h"
#include "handle/cluster/files_request.h"
#include "login/login.h"
#include "tools/tool.h"
#include "transport/peer.h"
#include "wire/api_files.h"
#include "wire/throttle.h"

#include <semaphore.h>

struct files_connection {
    struct tool *tool; /* The caller sets these three. */
    struct login *login;
    bool changes; /* The command changes something. */
    const struct foreign_address *node;
    struct monitor *monitor;
    struct peers *peers;
    struct call call;
    sem_t woken;
    int64_t greeting_ms; /* The limit for a node's first answer. */
    uint32_t lane;
    _Atomic bool is_refused;        /* A broker has answered, and waiting does not help. */
    struct throttle throttle;       /* Inside the monitor. */
    char reason[PEER_REASON_BYTES]; /* Why the connection failed; inside the monitor. */
};

/* Chooses the first of the brokers that serves files. They outlive the connection. It tries again
 * for `timeout_ms`; with 0 it tries each once. */
void files_connect(struct files_connection *connection, const struct brokers *brokers,
                   int64_t timeout_ms);
void files_disconnect(struct files_connection *connection);

/* Waits for the result, which lives until the next request. */
const struct files_response *files_ask(struct files_connection *connection,
                                       struct files_request request);

#endif
