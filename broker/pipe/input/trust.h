/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the times that a wrong clock or a mistyped year may have given. Such a record counts, but
 * is *doubted*: it moves no watermark, and does not hold up its partition in the merge. Pure.
 *
 * The verdict depends only on the earlier records of the partition, and a checkpoint stores what
 * they have shown. So it is the same live and in a replay, and after any takeover. */
#ifndef BROKER_PIPE_INPUT_TRUST_H
#define BROKER_PIPE_INPUT_TRUST_H

#include <stdbool.h>
#include <stdint.h>

enum {
    TRUST_DOUBTS = 1000,   /* More than a burst of one device. */
    TRUST_LEAP_DAYS = 183, /* Less than a mistyped year. */
    TRUST_DAY_MAX = 4000000,
};

/* Zeroed at the start of a partition. It has no padding. */
struct trust {
    uint32_t day;       /* The day of the last time. Day 0 is before the year 0. */
    uint16_t doubts;    /* So many more times ahead of their timestamps are doubted. */
    uint16_t has_leapt; /* The last time was a leap. */
};

struct trust_rules {
    int64_t lead_ms; /* A time is *ahead* if it is so far beyond its timestamp. 0: none is. */
    bool is_strict;  /* A leap is doubted too, and so is a first time that is ahead. */
};

/* Takes the next good record of a partition. True: it is doubted. */
bool trust_doubts(struct trust *trust, const struct trust_rules *rules, int64_t time,
                  int64_t timestamp);

#endif
