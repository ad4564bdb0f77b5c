/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines about wrong and doubted clocks. */
#ifndef BROKER_HEALTH_CLOCKS_H
#define BROKER_HEALTH_CLOCKS_H

#include "health/lines.h"

struct broker;

void clocks_write_health(struct health_lines *lines, const struct broker *broker);

#endif
