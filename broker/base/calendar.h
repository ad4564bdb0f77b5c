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

#endif
