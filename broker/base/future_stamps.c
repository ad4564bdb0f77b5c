/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces a future timestamp with the time of its first sighting. */
#include "base/future_stamps.h"

enum { TOLERANCE_MS = 3600000 };

int64_t future_stamps_limit_ms(struct executor *executor)
{
    return executor_wall_clock_ms(executor) + TOLERANCE_MS;
}

void future_stamps_update(struct future_stamps *stamps, struct executor *executor, int64_t limit_ms,
                          uint64_t mark)
{
    if (mark != stamps->mark)
        stamps->since_ms = executor_monotonic_ms(executor);
    stamps->limit_ms = limit_ms;
    stamps->mark = mark;
}

int64_t future_stamps_correct(const struct future_stamps *stamps, struct executor *executor,
                              int64_t stamp_ms)
{
    if (stamps->mark == 0 || stamp_ms <= stamps->limit_ms)
        return stamp_ms;
    return executor_wall_clock_ms(executor) - (executor_monotonic_ms(executor) - stamps->since_ms);
}
