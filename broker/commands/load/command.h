/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs load: the rows of a CSV or JSON file as the records of a topic. */
#ifndef BROKER_COMMANDS_LOAD_COMMAND_H
#define BROKER_COMMANDS_LOAD_COMMAND_H

#include "commands/line/line.h"

int load_command_run(struct command_line *line);

#endif
