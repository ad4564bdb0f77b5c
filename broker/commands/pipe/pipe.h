/* SPDX-License-Identifier: Apache-2.0 */
/* The process of `topicfs pipe`. */
#ifndef BROKER_COMMANDS_PIPE_PIPE_H
#define BROKER_COMMANDS_PIPE_PIPE_H

#include "daemon/client_link.h"
#include "pipe/options.h"

/* Connects, and works until a signal, a failure or the end. Returns the exit status. */
int pipe_run(const struct pipe_options *options, const struct client_properties *client);

#endif
