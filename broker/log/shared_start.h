/* SPDX-License-Identifier: Apache-2.0 */
/* What retention needs so that the replicas of a partition start at the same offset. */
#ifndef BROKER_LOG_SHARED_START_H
#define BROKER_LOG_SHARED_START_H

#include "log/log.h"

/* While it follows, retention leaves retention.bytes to the leader. */
void log_retention_follow(struct log *log, bool follows);

/* Whether a whole segment lies below the start. */
bool log_has_dead_segment(const struct log *log);

/* Moves the start up to `offset`, but past no record that retention.ms keeps (blocks). */
enum error log_expire_below(struct log *log, int64_t offset, int64_t wall_clock_ms);

#endif
