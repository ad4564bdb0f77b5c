/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines about host names that do not resolve, or are out of date. */
#ifndef BROKER_HEALTH_NAME_STATE_H
#define BROKER_HEALTH_NAME_STATE_H

#include "health/lines.h"

struct broker;

void name_state_health(struct health_lines *lines, const struct broker *broker);

#endif
