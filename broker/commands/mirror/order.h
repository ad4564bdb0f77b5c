/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a Mirror request until the cluster has carried it out, and prints the answer. */
#ifndef BROKER_COMMANDS_MIRROR_ORDER_H
#define BROKER_COMMANDS_MIRROR_ORDER_H

#include "tools/tool.h"
#include "wire/api_mirror.h"

struct mirror_command {
    struct tool tool;
    struct mirror_request request;
    int64_t timeout_ms; /* For a cluster that does not answer. 0: the client file's limit. */
    bool changes;
    bool checks; /* A mirror's trouble gives exit status 3. */
};

/* Returns the exit status. */
int mirror_command_send(struct mirror_command *command);

#endif
