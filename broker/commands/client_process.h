/* SPDX-License-Identifier: Apache-2.0 */
/* The process of a command that works as a client of any Kafka cluster, inside a monitor. */
#ifndef BROKER_COMMANDS_CLIENT_PROCESS_H
#define BROKER_COMMANDS_CLIENT_PROCESS_H

#include "commands/line/line.h"
#include "daemon/client_link.h"
#include "daemon/control.h"

struct client_process {
    /* Set by the command; the rest is zeroed. The callbacks run inside the monitor. */
    const struct client_properties *properties;
    const char *id; /* The default of client.id. */
    int work_threads;
    bool uses_registry;
    /* The cluster has answered, or else `problem` says why not. */
    void (*started)(struct client_process *process, const char *problem);
    /* A signal asks for the end, or the start has failed. It may come before `started`. */
    void (*stop)(struct client_process *process);
    void (*throttled)(struct client_process *process, const char *line);
    /* Runs outside the monitor when the connections are closed. May be NULL. */
    void (*closed)(struct client_process *process);

    struct broker *broker; /* From before `started`. */

    struct control control;
    struct control_event ended;
    struct client_link link;
    struct foreign_cluster *cluster;
    struct registry *registry;
    bool ignores_hangup;
    int64_t signalled_ms; /* 0: no signal has come. */
};

/* Reads -b, -F and -X, and finds this machine's node without them. A mistake ends the process. */
void client_process_properties(struct command_line *line, struct client_properties *client);

/* Connects, and serves timers and signals until client_process_end. A second Ctrl-C ends the
 * process at once. */
enum error client_process_run(struct client_process *process, struct failure *failure);

/* The command has no work under way any more. Any thread. */
void client_process_end(struct client_process *process);

#endif
