/* SPDX-License-Identifier: Apache-2.0 */
/* Transactions whose producers were silent for longer than any transaction may take. No coordinator
 * will end them. Inside the monitor. */
#ifndef BROKER_HEALTH_HANGING_H
#define BROKER_HEALTH_HANGING_H

#include "health/lines.h"

struct partition;

enum { HANGING_PRODUCERS_MAX = 20, HANGING_PARTITIONS_MAX = 20 };

struct hanging_producer {
    int64_t id;
    int64_t since_ms;
    struct text remedy; /* Without its end. */
    uint32_t count;     /* Its partitions; the line names the first ones. */
};

struct hanging {
    int64_t before_ms; /* A transaction hangs if its producer was idle by then. */
    struct hanging_producer producers[HANGING_PRODUCERS_MAX];
    uint32_t count;
};

/* Notes the producer if the partition's oldest transaction hangs. */
void hanging_find(struct hanging *hanging, struct partition *partition);

/* Writes a line for each noted producer. */
void hanging_write_health(struct health_lines *lines, const struct hanging *hanging);
void hanging_done(struct hanging *hanging);

#endif
