/* SPDX-License-Identifier: Apache-2.0 */
/* The time for which committed offsets are kept, and what a lack of memory has done to them. Inside
 * the monitor. */
#ifndef BROKER_GROUP_EXPIRY_H
#define BROKER_GROUP_EXPIRY_H

#include <stdint.h>

struct group_coordinator;

/* As offsets_retention_ms: a week, and then for as long as the log's start has not passed them. */
enum { OFFSETS_KEPT_WITH_RECORDS = -1 };

/* Offsets that were removed early, to make room. */
struct group_relief {
    uint64_t count;
    int64_t last_ms; /* Wall clock. */
};

struct group_relief group_coordinator_relief(const struct group_coordinator *coordinator);

/* The partitions of __consumer_offsets that wait for memory. */
uint32_t group_coordinator_unloaded(const struct group_coordinator *coordinator);

/* Replaces the offsets_retention_ms with which the coordinator was made. */
void group_coordinator_keep_offsets(struct group_coordinator *coordinator, int64_t retention_ms);

#endif
