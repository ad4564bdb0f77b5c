/* SPDX-License-Identifier: Apache-2.0 */
/* A record may have any time, but programs fail on a file whose time overflows 64 bits of
 * nanoseconds. Pure. */
#ifndef FS_FILE_TIME_H
#define FS_FILE_TIME_H

#include <stdbool.h>
#include <stdint.h>

/* The years 1970 to 2261. */
static inline bool time_fits_file(int64_t wall_clock_ms)
{
    return wall_clock_ms >= 0 && wall_clock_ms < INT64_C(9214646400000);
}

#endif
