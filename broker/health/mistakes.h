/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines about misspelt or ambiguous settings and principals. Inside the monitor. */
#ifndef BROKER_HEALTH_MISTAKES_H
#define BROKER_HEALTH_MISTAKES_H

#include "health/lines.h"

struct broker;

void mistakes_write_health(struct health_lines *lines, const struct broker *broker);

#endif
