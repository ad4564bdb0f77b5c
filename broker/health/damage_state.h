/* SPDX-License-Identifier: Apache-2.0 */
/* The health line of a replica with damaged records. */
#ifndef BROKER_HEALTH_DAMAGE_STATE_H
#define BROKER_HEALTH_DAMAGE_STATE_H

#include "handle/broker.h"
#include "health/health.h"

/* Counts a damaged or offline replica, and adds its lines. */
void damage_survey(struct health_survey *health, const struct broker *broker,
                   const struct partition *partition, uint32_t partitions_max);

#endif
