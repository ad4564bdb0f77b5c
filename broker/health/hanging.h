/* SPDX-License-Identifier: Apache-2.0 */
/* Transactions whose producers were silent for longer than any transaction may take. No coordinator
 * will end them. Inside the monitor. */
#ifndef BROKER_HEALTH_HANGING_H
#define BROKER_HEALTH_HANGING_H

#include "base/text.h"

struct broker;
struct partition;

enum { HANGING_PRODUCERS_MAX = 20 };

struct hanging {
    int64_t before_ms; /* A transaction hangs if its last record is older. */
    int64_t producers[HANGING_PRODUCERS_MAX];
    uint32_t count;
};

/* Notes the producer if the partition's oldest transaction hangs. */
void hanging_find(struct hanging *hanging, struct partition *partition);

/* Writes a line for each noted producer. */
void hanging_write_health(struct text *text, struct broker *broker, const struct hanging *hanging);

#endif
