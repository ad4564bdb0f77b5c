/* SPDX-License-Identifier: Apache-2.0 */
/* The last bytes that a reader gave out. A shell's `read` and `head -n` read a block and go back to
 * the line's end. They get the same bytes again from here: retention or compaction may meanwhile
 * have given those positions to other records. */
#ifndef FS_TEXT_TRAIL_H
#define FS_TEXT_TRAIL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { TEXT_TRAIL_BYTES = 16 << 10 }; /* Two buffers of stdio: one was read, one is read ahead. */

struct text_trail {
    uint8_t *ring; /* A byte lies at its position modulo the ring's size. */
    uint64_t begin, end;
};

/* Bytes that do not follow the last ones replace them. Without memory nothing is kept. */
void text_trail_add(struct text_trail *trail, uint64_t position, const uint8_t *bytes, size_t size);

static inline bool text_trail_has(const struct text_trail *trail, uint64_t position)
{
    return position >= trail->begin && position < trail->end;
}

/* Copies what is kept of the `size` bytes at `position`; gives how many. */
size_t text_trail_copy(const struct text_trail *trail, uint64_t position, uint8_t *out,
                       size_t size);

/* A zeroed trail again. */
void text_trail_done(struct text_trail *trail);

#endif
