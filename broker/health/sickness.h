/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines of the nodes' verdicts. Inside the monitor. */
#ifndef BROKER_HEALTH_SICKNESS_H
#define BROKER_HEALTH_SICKNESS_H

#include "health/lines.h"

struct broker;

void sickness_write_health(struct health_lines *lines, const struct broker *broker);

#endif
