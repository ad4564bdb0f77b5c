/* SPDX-License-Identifier: Apache-2.0 */
/* This node's standing with the controller, in `.health`. Inside the monitor. */
#ifndef BROKER_HEALTH_STANDING_H
#define BROKER_HEALTH_STANDING_H

#include "health/lines.h"

struct broker;

/* Adds one line if this node only serves reads, unless the others lock it out. */
void standing_write_reading(struct health_lines *lines, const struct broker *broker);

/* Adds one line if this node may not lead. */
void standing_write_health(struct health_lines *lines, const struct broker *broker);

#endif
