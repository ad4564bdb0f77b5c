/* SPDX-License-Identifier: Apache-2.0 */
/* Holes as stand-ins for batches, and the search for their end. */
#include "log/repair/segment_hole.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/batch_check.h"

struct batch_header segment_hole_header(const struct segment_hole *hole)
{
    int64_t span = hole->end_offset - hole->offset;
    int32_t count = span < INT32_MAX ? (int32_t)span : INT32_MAX;
    return (struct batch_header){.size = hole->size,
                                 .base_offset = hole->offset,
                                 .leader_epoch = -1,
                                 .last_offset_delta = count - 1,
                                 .max_timestamp = hole->largest_timestamp,
                                 .producer_id = PRODUCER_ID_NONE,
                                 .record_count = count};
}

enum error segment_hole_add(struct segment *segment, struct segment_hole hole)
{
    ASSERT(segment->hole_count < SEGMENT_HOLES_MAX);
    ASSERT(hole.position == segment->size_bytes && hole.offset == segment->next_offset);
    ASSERT(hole.size > 0 && hole.end_offset > hole.offset);
    if (segment->holes == NULL)
        segment->holes = memory_new(sizeof *segment->holes);
    segment->holes->each[segment->hole_count++] = hole;
    struct batch_header header = segment_hole_header(&hole);
    /* It gets no index entry: one at the end of the file would mark the segment as finished. */
    enum error error = segment_note(segment, &header, hole.text_bytes, INT64_MAX);
    segment->next_offset = hole.end_offset;
    return error;
}

void segment_holes_cut(struct segment *segment, uint64_t position)
{
    while (segment->hole_count > 0 &&
           segment->holes->each[segment->hole_count - 1].position >= position)
        segment->hole_count--;
    if (segment->holes != NULL)
        segment->holes->seal.size = 0;
    segment->distrusted = segment->distrusted && position > 0;
}

void segment_holes_free(struct segment *segment)
{
    for (uint32_t i = 0; segment->holes != NULL && i < SEGMENT_HOLES_MAX; i++)
        memory_free(segment->holes->each[i].doubted);
    memory_free(segment->holes);
    segment->holes = NULL;
    segment->hole_count = 0;
}

const struct segment_hole *segment_hole_at(const struct segment *segment, uint64_t position)
{
    for (uint32_t i = 0; i < segment->hole_count; i++) {
        if (segment->holes->each[i].position == position)
            return &segment->holes->each[i];
    }
    return NULL;
}

uint64_t segment_sound_bytes(const struct segment *segment)
{
    uint64_t size = segment->size_bytes;
    for (uint32_t i = segment->hole_count; i > 0; i--) {
        const struct segment_hole *hole = &segment->holes->each[i - 1];
        if (hole->position + hole->size == size)
            size = hole->position;
    }
    return size;
}

/* ---- where a hole ends ---- */

/* Where the length of the bad batch leads, if that is a sound batch. Otherwise 0. */
static enum error length_follow(struct segment *segment, uint64_t position, uint64_t end,
                                uint64_t *ret_position, struct batch_header *ret_header)
{
    uint8_t bytes[BATCH_LENGTH_ENDS_AT];
    size_t size = 0;
    *ret_position = 0;
    enum error error = storage_read(segment->file, position, bytes, sizeof bytes, &size);
    if (error != ERROR_NONE || size < sizeof bytes)
        return error;
    uint64_t next = position + sizeof bytes + load_be32(bytes + BATCH_LENGTH_AT);
    if (next >= end)
        return ERROR_NONE;
    struct batch_check check;
    bool is_sound = false;
    batch_check_init(&check);
    error = batch_check_at(&check, segment, next, end, &is_sound);
    if (is_sound) {
        *ret_position = next;
        *ret_header = check.facts.header;
        ret_header->bytes = NULL;
    }
    batch_check_done(&check);
    return error;
}

/* The value of a record may look like a batch. So a batch that a search has found counts only if
 * the headers behind it lead to the end of the file. */
static enum error chain_search(struct segment *segment, uint64_t position, int64_t offset,
                               uint64_t end, uint64_t *ret_position,
                               struct batch_header *ret_header)
{
    for (int tries = 0; tries < SEGMENT_HOLES_MAX && position < end; tries++) {
        struct segment_scan scan;
        struct batch_header header;
        bool is_found;
        enum error error = batch_search(segment, position, end, offset, &is_found, &position);
        if (error != ERROR_NONE)
            return error;
        if (!is_found || position == end)
            break;
        segment_scan_init(&scan, segment, position, end, offset);
        scan.allows_gaps = true;
        error = segment_scan_next(&scan, ret_header, ret_position);
        while (error == ERROR_NONE)
            error = segment_scan_next(&scan, &header, &position);
        if (error != ERROR_CORRUPT_MESSAGE)
            return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
        position = scan.position + 1;
    }
    return ERROR_NOT_FOUND;
}

enum error segment_resumption_find(struct segment *segment, uint64_t position, int64_t offset,
                                   uint64_t end, int64_t end_offset, uint64_t *ret_position,
                                   struct batch_header *ret_header)
{
    enum error error = segment_wake(segment);
    if (error == ERROR_NONE)
        error = length_follow(segment, position, end, ret_position, ret_header);
    if (error == ERROR_NONE && (*ret_position == 0 || ret_header->base_offset <= offset))
        error = chain_search(segment, position + 1, offset + 1, end, ret_position, ret_header);
    if (error != ERROR_NONE)
        return error;
    bool fits = ret_header->base_offset < end_offset &&
                ret_header->base_offset - segment->place.base_offset <= INT32_MAX;
    return fits ? ERROR_NONE : ERROR_NOT_FOUND;
}
