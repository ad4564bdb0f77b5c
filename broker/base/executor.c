/* SPDX-License-Identifier: Apache-2.0 */
/* The wall clock and the clock for expiry. Each reading is compared with the monotonic clock, so a
 * jump of the system clock has no effect before the timekeeper has judged it. */
#include "base/executor.h"

enum { STEP_MS_MAX = 1000 };

int64_t executor_wall_clock_ms(struct executor *executor)
{
    const struct kept_time *kept = &executor->time;
    int64_t system_ms = executor_system_clock_ms(executor);
    if (!kept->is_kept)
        return system_ms;
    int64_t origin_ms = kept->origin_ms;
    int64_t ahead_ms = system_ms - executor_monotonic_ms(executor) - origin_ms;
    if (ahead_ms >= -STEP_MS_MAX && (ahead_ms <= STEP_MS_MAX || kept->follows_forward))
        return system_ms;
    /* The reading above may date from the start of a long stay in the monitor. */
    return origin_ms + executor_monotonic_ns(executor) / 1000000;
}

int64_t executor_expiry_clock_ms(struct executor *executor)
{
    const struct kept_time *kept = &executor->time;
    int64_t wall_ms = executor_wall_clock_ms(executor);
    if (!kept->is_kept)
        return wall_ms;
    if (kept->expiry_waits)
        return 0;
    int64_t limit_ms = kept->expiry_origin_ms + executor_monotonic_ms(executor);
    return wall_ms < limit_ms ? wall_ms : limit_ms;
}
