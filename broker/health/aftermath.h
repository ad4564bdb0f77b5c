/* SPDX-License-Identifier: Apache-2.0 */
/* The harm that a recovery or a deletion has done to topics, in `.health`. Inside the monitor. */
#ifndef BROKER_HEALTH_AFTERMATH_H
#define BROKER_HEALTH_AFTERMATH_H

#include "health/lines.h"

struct broker;

void aftermath_write_health(struct health_lines *lines, const struct broker *broker);

#endif
