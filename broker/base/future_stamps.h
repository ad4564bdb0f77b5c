/* SPDX-License-Identifier: Apache-2.0 */
/* A clock that was ahead leaves timestamps in the future, which would keep their data from
 * expiring. Such data is at least as old as the time for which this process has seen it, so it ages
 * from its first sighting. That age is monotonic, and so it is also safe if the clock is now
 * behind. */
#ifndef BROKER_BASE_FUTURE_STAMPS_H
#define BROKER_BASE_FUTURE_STAMPS_H

#include "base/executor.h"

/* Watches one set of timestamps. Zero-initialised it knows of none in the future. */
struct future_stamps {
    int64_t limit_ms; /* Later timestamps count as future. */
    uint64_t mark;    /* It changes when a future timestamp joins the set; 0: there is none. */
    int64_t since_ms; /* The monotonic time of the mark's last change. */
};

/* The limit leaves an hour for clocks that differ a little. */
int64_t future_stamps_limit_ms(struct executor *executor);

/* The marks of several timestamps add up to a mark for their set. */
static inline uint64_t future_stamps_mark(int64_t limit_ms, int64_t stamp_ms)
{
    return stamp_ms > limit_ms ? (uint64_t)stamp_ms : 0;
}

void future_stamps_update(struct future_stamps *stamps, struct executor *executor, int64_t limit_ms,
                          uint64_t mark);

/* Returns the time from which the data ages. The last update must have covered the timestamp. */
int64_t future_stamps_correct(const struct future_stamps *stamps, struct executor *executor,
                              int64_t stamp_ms);

#endif
