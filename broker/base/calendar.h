/* SPDX-License-Identifier: Apache-2.0 */
/* Points in time as RFC 3339 text, in the years 0 to 9999 of the Gregorian calendar. Pure. */
#ifndef BROKER_BASE_CALENDAR_H
#define BROKER_BASE_CALENDAR_H

#include "base/slice.h"

enum { CALENDAR_DATE_BYTES = 10, CALENDAR_TEXT_BYTES = 32 };

struct calendar_time {
    int64_t seconds;     /* Since 1970. */
    int32_t nanoseconds; /* 0 to 999,999,999. */
};

/* Writes "2026-08-23T10:00:00.123Z" with 0 to 9 decimals and no NUL, and returns its size. 0: the
 * year is out of range. */
size_t calendar_print(struct calendar_time time, int decimals, char out[CALENDAR_TEXT_BYTES]);
/* Takes that form, also with an offset such as "+02:00", "+0200" or "+02" for the Z. */
bool calendar_parse(struct slice text, struct calendar_time *ret_time);

/* Both count months and days from the first of January 1970, and take no year before 0. */
int64_t calendar_month_start(int64_t month);
int64_t calendar_month_of(int64_t day);

enum calendar_form {
    CALENDAR_NONE,
    CALENDAR_INSTANT,
    CALENDAR_LOCAL, /* A date and a time without a zone. It is read as if it were in UTC. */
    CALENDAR_DATE,
    CALENDAR_CLOCK, /* A time of day. It lies on the first day of 1970. */
};

/* Also takes ISO 8601 without seconds, zone, time or date, and a zone's name behind the offset.
 * The bytes of Parquet files depend on what it takes. */
enum calendar_form calendar_parse_any(struct slice text, struct calendar_time *ret_time);

/* Reads a time that a user gives, in milliseconds since 1970. Returns NONE, INSTANT or LOCAL: a
 * date is its midnight in UTC, and a leap second is the next second. */
enum calendar_form calendar_parse_typed(struct slice text, int64_t *ret_ms);

/* Whether a number that should be milliseconds since 1970 is the seconds of 1973 to 2286. */
static inline bool calendar_looks_like_seconds(int64_t number)
{
    return number > 100000000 && number < 10000000000;
}

#endif
