/* SPDX-License-Identifier: Apache-2.0 */
/* The budget for producer state, in `.health`. Inside the monitor. */
#ifndef BROKER_HEALTH_PRODUCERS_H
#define BROKER_HEALTH_PRODUCERS_H

#include "health/lines.h"

struct broker;

void producers_write_health(struct health_lines *lines, const struct broker *broker);

#endif
