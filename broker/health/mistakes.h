/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines about this node's misspelt or ambiguous settings. Inside the monitor. */
#ifndef BROKER_HEALTH_MISTAKES_H
#define BROKER_HEALTH_MISTAKES_H

#include "health/lines.h"

struct broker;

void mistakes_write_health(struct health_lines *lines, const struct broker *broker);

#endif
