/* SPDX-License-Identifier: Apache-2.0 */
/* Each pass follows the pointers that the one before has loaded. */
#include "log/log_prefetch.h"

#include "base/prefetch.h"
#include "log/log_state.h"

void logs_prefetch(const struct log *const *logs, uint32_t count, bool appends)
{
    for (uint32_t i = 0; i < count; i++) {
        size_t from = appends ? 0 : offsetof(struct log, segments);
        size_t to = appends ? sizeof(struct log) : offsetof(struct log, committed);
        prefetch((const char *)logs[i] + from, to - from);
        prefetch(&logs[i]->loss_count, 1);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct log *log = logs[i];
        prefetch(&log->segments[log->segment_count - 1], 1);
        prefetch(log->visible.segment,
                 appends ? sizeof(struct segment) : offsetof(struct segment, next_offset));
        prefetch(log->recent, 1);
        if (log->ring.points != NULL)
            prefetch(&log->ring.points[log->ring.first], sizeof *log->ring.points);
    }
}
