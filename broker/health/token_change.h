/* SPDX-License-Identifier: Apache-2.0 */
/* How far a change of the cluster's token is, from the nodes' heartbeats. Inside the monitor. */
#ifndef BROKER_HEALTH_TOKEN_CHANGE_H
#define BROKER_HEALTH_TOKEN_CHANGE_H

#include "health/lines.h"

struct broker;

/* The file `.cluster/token`: for each node the tokens that it accepts, and its next step. */
void token_change_write(struct text *text, const struct broker *broker);

/* Lines for `.health` when the change went wrong or was left unfinished. An orderly change adds
 * none, because a rolling restart waits for "ok". */
void token_change_health(struct health_lines *lines, const struct broker *broker);

#endif
