/* SPDX-License-Identifier: Apache-2.0 */
/* When a disk counts as almost full, and when as full: for the node that has it and for those that
 * tell the operator. */
#ifndef BROKER_HANDLE_DISK_LEVEL_H
#define BROKER_HANDLE_DISK_LEVEL_H

#include <stdint.h>

enum disk_level { DISK_HAS_ROOM, DISK_ALMOST_FULL, DISK_FULL };

/* With fewer free bytes a disk of this size is full. */
uint64_t disk_full_bytes(uint64_t total_bytes);

/* Almost full: less than 5 % is free. Full: less than 16 MiB, or a 16th of a small disk. `before`
 * is what it counted as until now: it stays so until a bit more is free. */
enum disk_level disk_level_of(uint64_t total_bytes, uint64_t free_bytes, enum disk_level before);

/* A level, and when it was first seen. */
struct disk_dated {
    enum disk_level level;
    int64_t since_ms; /* Wall clock. */
};

void disk_date(struct disk_dated *dated, uint64_t total_bytes, uint64_t free_bytes,
               int64_t wall_clock_ms);

#endif
