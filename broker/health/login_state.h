/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines about logins and access rules. Inside the monitor. */
#ifndef BROKER_HEALTH_LOGIN_STATE_H
#define BROKER_HEALTH_LOGIN_STATE_H

#include "health/lines.h"

struct broker;

void login_state_health(struct health_lines *lines, const struct broker *broker);

/* The file .cluster/access: one line that says whether the rules are enforced. */
void login_state_write_access(struct text *text, const struct broker *broker);

#endif
