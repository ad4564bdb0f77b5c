/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a record that has failed for good. Inside the monitor. */
#ifndef BROKER_COMMANDS_PIPE_DEAD_LETTER_H
#define BROKER_COMMANDS_PIPE_DEAD_LETTER_H

#include "commands/pipe/batch.h"

/* Commits the piece's one record as a dead letter, or fails the worker. */
enum error pipe_dead_letter_await(struct procedure *self, struct piece *piece, const char *cause,
                                  uint32_t tries);

#endif
