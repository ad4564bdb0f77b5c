/* SPDX-License-Identifier: Apache-2.0 */
/* The next size follows from the rate of the last run. */
#include "commands/pipe/pace.h"

#include <sys/param.h>

enum { RUN_US = 1000000, STARTS_PER_RUN = 4, FETCH_BYTES_MIN = 64 << 10 };
/* Large batches cost memory, and help only a program that is slow to start. */
enum { BYTES_PER_START_US = 128 };

struct pace pace_begin(uint32_t records, uint32_t records_min, int64_t limit_ms)
{
    return (struct pace){.records = records,
                         .records_min = records_min,
                         .bytes = PACE_BYTES_MIN,
                         .limit_us = limit_ms * 1000,
                         .fastest_us = limit_ms * 1000};
}

void pace_note(struct pace *pace, uint32_t records, int64_t took_us)
{
    took_us = MAX(took_us, 1);
    pace->fastest_us = MIN(pace->fastest_us, took_us);
    int64_t bytes = MAX(pace->fastest_us * BYTES_PER_START_US, PACE_BYTES_MIN);
    pace->bytes = (size_t)MIN(bytes, PACE_BYTES_MAX);
    int64_t wanted_us = MAX(RUN_US, STARTS_PER_RUN * pace->fastest_us);
    wanted_us = MIN(wanted_us, pace->limit_us / 2);
    int64_t next = MIN(records * wanted_us / took_us, (int64_t)records * PACE_GROWTH);
    if (took_us <= wanted_us) /* A small batch is no reason to shrink. */
        next = MAX(next, pace->records);
    next = MAX(next, pace->records_min);
    pace->records = (uint32_t)MIN(next, PACE_RECORDS_MAX);
}

int32_t pace_fetch_bytes(const struct pace *pace)
{
    size_t bytes = FETCH_BYTES_MIN + 2 * pace->record_bytes * pace->records;
    return (int32_t)MIN(bytes, pace->bytes);
}
