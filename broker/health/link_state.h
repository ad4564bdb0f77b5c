/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines about links between nodes. Inside the monitor. */
#ifndef BROKER_HEALTH_LINK_STATE_H
#define BROKER_HEALTH_LINK_STATE_H

#include "health/lines.h"

struct broker;

void link_state_health(struct health_lines *lines, const struct broker *broker);

#endif
