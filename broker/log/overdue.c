/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the age of a segment with the limits of its topic. */
#include "log/overdue.h"

#include "log/log_state.h"
#include "log/misdated.h"

enum { HOUR_MS = 3600 * 1000, WEEK_MS = 7 * 24 * HOUR_MS, REST_MS_MAX = 6 * HOUR_MS };

bool compaction_lag_is_set(const struct log_config *config)
{
    return config->max_compaction_lag_ms > 0 && config->max_compaction_lag_ms < INT64_MAX;
}

int64_t compaction_lag_ms(const struct log_config *config)
{
    return compaction_lag_is_set(config) ? config->max_compaction_lag_ms : WEEK_MS;
}

bool compaction_lag_has_rested(const struct log *log, const struct segment *segment, int64_t now_ms)
{
    int64_t lag_ms = compaction_lag_ms(&log->config);
    return now_ms - segment->created_ms > (lag_ms < REST_MS_MAX ? lag_ms : REST_MS_MAX);
}

bool log_active_is_overdue(struct log *log, int64_t now_ms)
{
    const struct log_config *config = &log->config;
    struct segment *active = log_active(log);
    bool compacts = config->compact_enabled && compaction_lag_has_rested(log, active, now_ms);
    bool expires = config->delete_enabled && config->retention_ms >= 0 &&
                   now_ms - active->created_ms > HOUR_MS;
    if (!(compacts || expires) || active->size_bytes == 0 || log_damaged(log))
        return false;
    int64_t first_ms = active->first_timestamp, offset;
    /* An opened segment does not know its first timestamp, but that record came before the opening,
     * and before the newest one. A read reports an error of the index. */
    if (first_ms < 0) {
        if (segment_largest_timestamp(active, &first_ms, &offset) != ERROR_NONE)
            return false;
        if (first_ms < 0 || first_ms > active->created_ms)
            first_ms = active->created_ms;
    }
    int64_t age_ms = now_ms - log_misdated_correct(log, active->next_offset, first_ms);
    return (compacts && age_ms > compaction_lag_ms(config)) ||
           (expires && age_ms > config->retention_ms);
}
