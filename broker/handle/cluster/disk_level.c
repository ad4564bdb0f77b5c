/* SPDX-License-Identifier: Apache-2.0 */
/* The two bounds. */
#include "handle/cluster/disk_level.h"

enum {
    ALMOST_FULL_PART = 20,       /* Of the disk: a 20th. */
    FULL_BYTES = 16 << 20,       /* Two files of the metadata log. */
    FULL_PART_OF_SMALL_DISK = 16 /* A 16th. */
};

uint64_t disk_full_bytes(uint64_t total_bytes)
{
    uint64_t full = total_bytes / FULL_PART_OF_SMALL_DISK;
    return full < FULL_BYTES ? full : FULL_BYTES;
}

enum disk_level disk_level_of(uint64_t total_bytes, uint64_t free_bytes, enum disk_level before)
{
    uint64_t full = disk_full_bytes(total_bytes);
    uint64_t almost = total_bytes / ALMOST_FULL_PART;
    if (before == DISK_FULL)
        full *= 2;
    if (before != DISK_HAS_ROOM)
        almost += almost / 5;
    if (free_bytes < full)
        return DISK_FULL;
    return free_bytes < almost ? DISK_ALMOST_FULL : DISK_HAS_ROOM;
}

void disk_date(struct disk_dated *dated, uint64_t total_bytes, uint64_t free_bytes,
               int64_t wall_clock_ms)
{
    enum disk_level level = disk_level_of(total_bytes, free_bytes, DISK_HAS_ROOM);
    if (level != dated->level)
        *dated = (struct disk_dated){level, wall_clock_ms};
}
