/* SPDX-License-Identifier: Apache-2.0 */
/* Names the keys in which the nodes differ (catalog/agreement.h). Inside the monitor. */
#ifndef BROKER_HEALTH_SETTING_STATE_H
#define BROKER_HEALTH_SETTING_STATE_H

#include "health/lines.h"

struct broker;

/* A line for each key that concerns safety. */
void setting_state_health(struct health_lines *lines, const struct broker *broker);

/* The file .cluster/settings: a line for each key that must be the same on all nodes. */
void setting_state_write(struct text *text, const struct broker *broker);

#endif
