/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs pipe: a Unix program as a stream processor. */
#ifndef BROKER_COMMANDS_PIPE_COMMAND_H
#define BROKER_COMMANDS_PIPE_COMMAND_H

#include "commands/line/line.h"

int pipe_command_run(struct command_line *line);

#endif
