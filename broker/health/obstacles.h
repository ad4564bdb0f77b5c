/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines about leaders that cannot write. Inside the monitor. */
#ifndef BROKER_HEALTH_OBSTACLES_H
#define BROKER_HEALTH_OBSTACLES_H

#include "health/lines.h"

struct broker;

void obstacles_write_health(struct health_lines *lines, const struct broker *broker);

#endif
