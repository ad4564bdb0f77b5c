/* SPDX-License-Identifier: Apache-2.0 */
/* A ring of bytes, by their position in the file. */
#include "fs/kinds/records/text_trail.h"

#include "base/memory.h"

#include <string.h>

static size_t before_wrap(uint64_t position, size_t size)
{
    size_t room = TEXT_TRAIL_BYTES - position % TEXT_TRAIL_BYTES;
    return size < room ? size : room;
}

void text_trail_add(struct text_trail *trail, uint64_t position, const uint8_t *bytes, size_t size)
{
    if (trail->ring == NULL && size > 0)
        trail->ring = memory_allocate_raw(TEXT_TRAIL_BYTES);
    if (trail->ring == NULL)
        return;
    if (position != trail->end)
        trail->begin = position;
    trail->end = position + size;
    if (trail->end - trail->begin > TEXT_TRAIL_BYTES)
        trail->begin = trail->end - TEXT_TRAIL_BYTES;
    if (size > TEXT_TRAIL_BYTES) {
        bytes += size - TEXT_TRAIL_BYTES;
        size = TEXT_TRAIL_BYTES;
        position = trail->begin;
    }
    size_t first = before_wrap(position, size);
    memcpy(trail->ring + position % TEXT_TRAIL_BYTES, bytes, first);
    memcpy(trail->ring, bytes + first, size - first);
}

size_t text_trail_copy(const struct text_trail *trail, uint64_t position, uint8_t *out, size_t size)
{
    if (!text_trail_has(trail, position))
        return 0;
    if (size > trail->end - position)
        size = (size_t)(trail->end - position);
    size_t first = before_wrap(position, size);
    memcpy(out, trail->ring + position % TEXT_TRAIL_BYTES, first);
    memcpy(out + first, trail->ring, size - first);
    return size;
}

void text_trail_done(struct text_trail *trail)
{
    memory_free(trail->ring);
    *trail = (struct text_trail){0};
}
