/* SPDX-License-Identifier: Apache-2.0 */
/* The health lines of the nodes' verdicts. Inside the monitor. */
#ifndef BROKER_HEALTH_SICKNESS_H
#define BROKER_HEALTH_SICKNESS_H

#include "health/lines.h"

struct broker;
struct catalog_partition;
struct catalog_topic;

void sickness_write_health(struct health_lines *lines, const struct broker *broker);

/* Whether the partition takes writes, and lacks only nodes that have stepped back. It then gets no
 * line of its own, because a hundred of them would hide the line with the cause. */
bool sickness_explains(const struct broker *broker, const struct catalog_topic *topic,
                       const struct catalog_partition *partition);

/* A node that waits for its CPU quota looks as if its disk and its links were slow. */
bool sickness_is_cpu(const struct broker *broker, int32_t node_id);

#endif
