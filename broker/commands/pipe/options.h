/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the command line of `topicfs pipe`. */
#ifndef BROKER_COMMANDS_PIPE_OPTIONS_H
#define BROKER_COMMANDS_PIPE_OPTIONS_H

#include "commands/line/line.h"
#include "pipe/options.h"

/* Fills all but `codec` and `runner`. Exits after a command line that makes no sense. */
void pipe_options_parse(struct command_line *line, struct pipe_options *ret_options);

#endif
