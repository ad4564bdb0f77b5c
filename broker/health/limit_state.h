/* SPDX-License-Identifier: Apache-2.0 */
/* The lines about the limits of descriptors and threads, and about full ports. */
#ifndef BROKER_HEALTH_LIMIT_STATE_H
#define BROKER_HEALTH_LIMIT_STATE_H

#include "health/lines.h"

struct broker;

/* Inside the monitor, after shortage_look. */
void limits_write_health(struct health_lines *lines, const struct broker *broker);

#endif
