/* SPDX-License-Identifier: Apache-2.0 */
/* The time for which committed offsets are kept. Inside the monitor. */
#ifndef BROKER_GROUP_EXPIRY_H
#define BROKER_GROUP_EXPIRY_H

#include <stdint.h>

struct group_coordinator;

/* Replaces the offsets_retention_ms with which the coordinator was made. */
void group_coordinator_keep_offsets(struct group_coordinator *coordinator, int64_t retention_ms);

#endif
