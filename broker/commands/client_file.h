/* SPDX-License-Identifier: Apache-2.0 */
/* The login that -F, -X and $TOPICFS_CLIENT_CONFIG give to a command. */
#ifndef BROKER_COMMANDS_CLIENT_FILE_H
#define BROKER_COMMANDS_CLIENT_FILE_H

#include "commands/line/line.h"
#include "login/login.h"

/* Overwrites the values of -X in the process's arguments. The caller finishes the login. */
enum error client_file_read(struct command_line *line, struct login *login,
                            struct failure *failure);

const char *client_file_protocol(const struct login *login);

/* For a command that a message proposes: " -b ... -F ...", as the line has them. -X may have a
 * secret, so it becomes " -X ...", which no command accepts. */
const char *client_file_words(struct command_line *line);

#endif
