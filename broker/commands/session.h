/* SPDX-License-Identifier: Apache-2.0 */
/* A command's requests to the controller of a topicfs cluster. They are repeated while nodes
 * restart or elect another controller. */
#ifndef BROKER_COMMANDS_SESSION_H
#define BROKER_COMMANDS_SESSION_H

#include "commands/backup/progress.h"
#include "tools/admin.h"

enum { SESSION_PATIENT_MS = 2000 }; /* A command does not mention a shorter wait. */

struct session {
    struct tool *tool;
    struct admin admin;
    struct progress progress;
    const char *feature; /* "backups": an old release lacks them. */
    const char *advice;  /* Follows the message that the cluster does not answer. */
    int pause_ms;
};

/* Sends the request once. Returns NULL, and the problem, if another attempt may succeed. */
typedef const void *session_attempt(struct session *session, const void *request,
                                    const char **ret_problem);

/* `timeout_ms` limits the wait for each answer; 0 takes the client file's limit. admin_close ends
 * the session. */
void session_open(struct session *session, struct tool *tool, const char *feature,
                  int64_t timeout_ms);

/* Lets a long command outlive the node that it asked first. */
void session_learn_nodes(struct session *session);

/* Never returns NULL. */
const void *session_ask(struct session *session, session_attempt *attempt, const void *request);

/* Waits between two polls, a little longer each time. */
void session_pause(struct session *session);

#endif
