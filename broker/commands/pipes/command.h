/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs pipes`. It uses only Kafka's own requests. */
#ifndef BROKER_COMMANDS_PIPES_COMMAND_H
#define BROKER_COMMANDS_PIPES_COMMAND_H

#include "commands/line/line.h"

int pipes_command_run(struct command_line *line);

/* The verbs. Each returns the exit status. */
int pipes_list(struct pipes_command *command);
int pipes_reset(struct pipes_command *command);
int pipes_delete(struct pipes_command *command);

#endif
