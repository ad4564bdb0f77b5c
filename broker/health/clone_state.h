/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes that are clones (catalog/clones.h), in `.health`. Inside the monitor. */
#ifndef BROKER_HEALTH_CLONE_STATE_H
#define BROKER_HEALTH_CLONE_STATE_H

#include "health/lines.h"

struct broker;

void clone_write_health(struct health_lines *lines, const struct broker *broker);

#endif
