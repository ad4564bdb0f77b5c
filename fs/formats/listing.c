/* SPDX-License-Identifier: Apache-2.0 */
/* Directory listings, packed: a million names cost their bytes and four more each. */
#include "fs/formats/listing.h"

#include "base/array.h"
#include "base/memory.h"

#include <string.h>

void listing_add(struct listing *listing, bool is_directory, const char *name)
{
    if (!array_room(listing->starts, listing->capacity, listing->count, 1)) {
        listing->failed = true;
        return;
    }
    size_t start = listing->bytes.size;
    text_add_bytes(&listing->bytes, is_directory ? "d" : "f", 1);
    text_add_bytes(&listing->bytes, name, strlen(name) + 1);
    if (listing->bytes.failed || start > UINT32_MAX) {
        listing->failed = true;
        return;
    }
    listing->starts[listing->count++] = (uint32_t)start;
}

void listing_add_at(struct listing *listing, const char *name, uint64_t position)
{
    listing_add(listing, false, name);
    text_add_bytes(&listing->positions, &position, sizeof position);
    listing->failed |= listing->positions.failed;
}

uint64_t listing_position(const struct listing *listing, uint32_t index)
{
    uint64_t position = (uint64_t)index + LISTING_POSITION_MIN;
    if (listing->positions.size > 0)
        memcpy(&position, listing->positions.bytes + index * sizeof position, sizeof position);
    return position;
}

void listing_done(struct listing *listing)
{
    text_done(&listing->positions);
    text_done(&listing->bytes);
    memory_free(listing->starts);
    *listing = (struct listing){0};
}
