/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the group coordinator its view of the logs (group/logs.h). It listens for setbacks, and
 * asks the leaders where their epochs end. Inside the monitor. */
#ifndef BROKER_CLIENT_GROUP_LOGS_H
#define BROKER_CLIENT_GROUP_LOGS_H

#include "handle/broker.h"

struct group_logs;

/* `reporter` may be NULL. */
struct group_logs *group_logs_new(struct broker *broker, struct partition_reporter *reporter);
/* These three accept NULL. Stop it together with the coordinator, and free it once it is idle. */
void group_logs_stop(struct group_logs *logs);
bool group_logs_idle(struct group_logs *logs);
void group_logs_free(struct group_logs *logs);

#endif
