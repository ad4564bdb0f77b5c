/* SPDX-License-Identifier: Apache-2.0 */
/* How many records a run gets: enough to pay for the program's start, and few enough to end soon.
 * Pure. */
#ifndef BROKER_PIPE_WORKER_PACE_H
#define BROKER_PIPE_WORKER_PACE_H

#include <stddef.h>
#include <stdint.h>

enum { PACE_BYTES_MIN = 2 << 20, PACE_BYTES_MAX = 8 << 20 };
enum { PACE_RECORDS_MAX = 1 << 16, PACE_GROWTH = 8 };

struct pace {
    uint32_t records;
    uint32_t records_min;
    size_t bytes;        /* A batch is full at this size. */
    size_t record_bytes; /* The mean of the last batch. */
    int64_t limit_us;
    int64_t fastest_us;    /* The program's start takes no longer. */
    uint32_t fewest;       /* The smallest run since fastest_us was last raised. */
    uint32_t too_many;     /* The smallest run of several records that has reached the limit. */
    uint32_t slow_records; /* The first of the latest runs that were all too slow. 0: none. */
    int64_t slow_us;
    /* What a quota lets one transaction have: records of the input, and bytes written. 0: no limit.
     */
    uint32_t commit_records;
    size_t commit_bytes;
};

struct pace pace_begin(uint32_t records, uint32_t records_min, int64_t limit_ms);
/* After a good run. */
void pace_note(struct pace *pace, uint32_t records, int64_t took_us);
/* After a run that has reached the limit. */
void pace_note_timeout(struct pace *pace, uint32_t records);

struct pace_commit {
    uint32_t records;
    size_t bytes;
    int64_t throttled_ms, timeout_ms;
};

/* After a transaction, also a failed one. The coordinator's timeout does not stop for a quota. */
void pace_note_commit(struct pace *pace, const struct pace_commit *commit);
/* The most records for one run and its transaction. */
uint32_t pace_piece_records(const struct pace *pace);
int32_t pace_fetch_bytes(const struct pace *pace);

#endif
