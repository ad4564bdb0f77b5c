/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines of the scrub. Inside the monitor. */
#ifndef BROKER_HEALTH_SCRUB_STATE_H
#define BROKER_HEALTH_SCRUB_STATE_H

#include "health/health.h"

void scrub_survey(struct health_survey *survey, const struct partition *partition,
                  uint32_t partitions_max);
void scrub_write_health(struct health_lines *lines, const struct broker *broker,
                        uint32_t partitions_max);

#endif
