/* SPDX-License-Identifier: Apache-2.0 */
/* The sizes that stat(2) has told of a file while a writer had it open.
 *
 * fstat(2) names no open file, so the writer may have got any of them. They are kept as a few
 * ranges. If there are too many, the two nearest ones are joined, so that no size is ever missed.
 * The positions between them then count too. Pure. */
#ifndef FS_TOLD_ENDS_H
#define FS_TOLD_ENDS_H

#include <stdbool.h>
#include <stdint.h>

enum { TOLD_RANGES_MAX = 8 };

/* The hand-over store has an array of these, so the struct cannot grow. */
struct told_range {
    uint64_t first, last;
};

/* A zeroed one is empty. */
struct told_ends {
    uint32_t count;
    struct told_range ranges[TOLD_RANGES_MAX + 1]; /* Sorted. The last is room for told_ends_add. */
};

bool told_ends_have(const struct told_ends *ends, uint64_t position);

/* Both return whether anything has changed. */
bool told_ends_add(struct told_ends *ends, uint64_t size);
bool told_ends_forget_below(struct told_ends *ends, uint64_t position);

#endif
