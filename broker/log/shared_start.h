/* SPDX-License-Identifier: Apache-2.0 */
/* What retention needs so that the replicas of a partition start at the same offset. */
#ifndef BROKER_LOG_SHARED_START_H
#define BROKER_LOG_SHARED_START_H

#include "log/log.h"

/* While it follows, retention leaves retention.bytes to the leader. */
void log_retention_follow(struct log *log, bool follows);

/* Whether a whole segment lies below the start. That may be the active one. */
bool log_has_dead_segment(const struct log *log);

/* The offset to which log_start_advance has moved the start since the slice was found, or a lower
 * one. A reader that keeps a slice for long must give out no record before it. Any thread. */
int64_t log_slice_deleted_below(const struct log_slice *slice);

/* Moves the start up to `offset`, but past no record that retention.ms keeps (blocks). */
enum error log_expire_below(struct log *log, int64_t offset, int64_t wall_clock_ms);

#endif
