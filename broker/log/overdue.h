/* SPDX-License-Identifier: Apache-2.0 */
/* How long a record may wait for compaction or retention. Both work on whole segments, and a quiet
 * log fills none. Without a limit it would keep a deleted key for ever. */
#ifndef BROKER_LOG_OVERDUE_H
#define BROKER_LOG_OVERDUE_H

#include "log/log.h"

struct segment;

/* Whether the topic sets max.compaction.lag.ms. */
bool compaction_lag_is_set(const struct log_config *config);
/* That setting, or else a week. */
int64_t compaction_lag_ms(const struct log_config *config);

/* Whether the segment was made or opened so long ago that its timestamps count. Otherwise a load of
 * old records would have the whole log compacted again and again. */
bool compaction_lag_has_rested(const struct log *log, const struct segment *segment,
                               int64_t now_ms);

/* Whether the active segment must be rolled, so that its first record can be compacted or expire.
 */
bool log_active_is_overdue(struct log *log, int64_t now_ms);

#endif
