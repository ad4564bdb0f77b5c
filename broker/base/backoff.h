/* SPDX-License-Identifier: Apache-2.0 */
/* The pause before another attempt. It doubles from `first_ms` up to `most_ms`. */
#ifndef BROKER_BASE_BACKOFF_H
#define BROKER_BASE_BACKOFF_H

#include <stdint.h>

/* The pause that follows one of `last_ms`, which is 0 before the first. */
static inline int64_t backoff_next(int64_t last_ms, int64_t first_ms, int64_t most_ms)
{
    if (last_ms == 0)
        return first_ms < most_ms ? first_ms : most_ms;
    return last_ms > most_ms / 2 ? most_ms : 2 * last_ms;
}

/* The pause that follows `count` earlier ones. */
static inline int64_t backoff_after(uint32_t count, int64_t first_ms, int64_t most_ms)
{
    return count < 63 && first_ms <= most_ms >> count ? first_ms << count : most_ms;
}

/* Between half of the pause and all of it, so that callers that failed together return apart. */
static inline int64_t backoff_jitter(int64_t pause_ms, uint64_t random)
{
    return pause_ms - (int64_t)(random % (uint64_t)(pause_ms / 2 + 1));
}

#endif
