/* SPDX-License-Identifier: Apache-2.0 */
/* The next size follows from the rate of the last run. */
#include "pipe/worker/pace.h"

#include <stdbool.h>
#include <sys/param.h>

enum { RUN_US = 1000000, STARTS_PER_RUN = 4, FETCH_BYTES_MIN = 64 << 10 };
/* Large batches cost memory, and help only a program that is slow to start. */
enum { BYTES_PER_START_US = 128 };
/* Quotas should delay a transaction for a sixth of its timeout. Below the least size a smaller one
 * saves no time, because other clients are using the quota up. */
enum { THROTTLED_PARTS = 6, COMMIT_BYTES_MIN = 16 << 10 };

struct pace pace_begin(uint32_t records, uint32_t records_min, int64_t limit_ms)
{
    return (struct pace){.records = records,
                         .records_min = records_min,
                         .bytes = PACE_BYTES_MIN,
                         .limit_us = limit_ms * 1000,
                         .fastest_us = limit_ms * 1000,
                         .fewest = UINT32_MAX,
                         .too_many = UINT32_MAX};
}

/* A run should take half of the limit at most. After a slow start, the records still get a third
 * of the time that is left. */
static int64_t wanted_us_of(const struct pace *pace)
{
    int64_t wanted_us = MAX(RUN_US, STARTS_PER_RUN * pace->fastest_us);
    int64_t most_us = pace->fastest_us + (pace->limit_us - pace->fastest_us) / 3;
    most_us = MAX(most_us, pace->limit_us / 2);
    return MIN(wanted_us, most_us);
}

/* A start can become slower, for example on a busy machine. Smaller runs then save no time. */
static void start_learn(struct pace *pace, uint32_t records, int64_t took_us)
{
    pace->fastest_us = MIN(pace->fastest_us, took_us);
    pace->fewest = MIN(pace->fewest, records);
    if (took_us <= wanted_us_of(pace)) {
        pace->slow_records = 0;
    } else if (pace->slow_records == 0) {
        pace->slow_records = records;
        pace->slow_us = took_us;
    } else if (records <= MAX(pace->slow_records / 2, 1) && took_us > pace->slow_us / 4 * 3) {
        pace->fastest_us = MIN(took_us, pace->limit_us);
        pace->fewest = records;
        pace->slow_records = 0;
    }
}

/* After a slow start, the mean time of a record says little. This goes by the time that the records
 * beyond the smallest run have added. */
static int64_t slow_start_growth(const struct pace *pace, uint32_t records, int64_t took_us)
{
    int64_t added = records - pace->fewest, added_us = MAX(took_us - pace->fastest_us, 1);
    int64_t more = MIN(added * (wanted_us_of(pace) - took_us) / added_us, added * PACE_GROWTH);
    int64_t next = records + (added == 0 ? 1 : more);
    return MIN(next, (int64_t)pace->too_many / 2);
}

void pace_note(struct pace *pace, uint32_t records, int64_t took_us)
{
    took_us = MAX(took_us, 1);
    start_learn(pace, records, took_us);
    int64_t bytes = MAX(pace->fastest_us * BYTES_PER_START_US, PACE_BYTES_MIN);
    pace->bytes = (size_t)MIN(bytes, PACE_BYTES_MAX);
    int64_t wanted_us = wanted_us_of(pace);
    int64_t next = MIN(records * wanted_us / took_us, (int64_t)records * PACE_GROWTH);
    if (took_us <= wanted_us && wanted_us > pace->limit_us / 2)
        next = MAX(next, slow_start_growth(pace, records, took_us));
    if (took_us <= wanted_us) /* A small batch is no reason to shrink. */
        next = MAX(next, pace->records);
    next = MAX(next, pace->records_min);
    pace->records = (uint32_t)MIN(next, PACE_RECORDS_MAX);
}

/* Each halving would take the whole limit again. If one record alone is too slow, the size of the
 * earlier runs was not to blame. */
void pace_note_timeout(struct pace *pace, uint32_t records)
{
    pace->records = 1;
    pace->too_many = records == 1 ? UINT32_MAX : MIN(pace->too_many, records);
}

void pace_note_commit(struct pace *pace, const struct pace_commit *commit)
{
    int64_t wanted_ms = commit->timeout_ms / THROTTLED_PARTS;
    bool is_slow = commit->throttled_ms > wanted_ms;
    if (commit->bytes == 0 || (!is_slow && pace->commit_bytes == 0))
        return;
    uint64_t bytes = commit->throttled_ms * 2 <= wanted_ms
                         ? commit->bytes * 2
                         : commit->bytes * (uint64_t)wanted_ms / (uint64_t)commit->throttled_ms;
    bytes = MAX(bytes, COMMIT_BYTES_MIN);
    if (!is_slow) /* A small transaction is no reason to shrink. */
        bytes = MAX(bytes, pace->commit_bytes);
    pace->commit_bytes = bytes;
    if (commit->records == 0) /* It has only closed windows. */
        return;
    uint64_t records = MIN(commit->records * bytes / commit->bytes, PACE_RECORDS_MAX);
    pace->commit_records = (uint32_t)MAX(records, 1);
}

uint32_t pace_piece_records(const struct pace *pace)
{
    return pace->commit_records == 0 ? pace->records : MIN(pace->records, pace->commit_records);
}

int32_t pace_fetch_bytes(const struct pace *pace)
{
    size_t bytes = FETCH_BYTES_MIN + 2 * pace->record_bytes * pace->records;
    return (int32_t)MIN(bytes, pace->bytes);
}
