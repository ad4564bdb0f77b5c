/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the offsets of a log that have no record, and the markers that a patch would lack. */
#include "log/repair/log_gaps.h"

#include "base/array.h"
#include "base/memory.h"
#include "log/log_state.h"

int64_t log_hole_first(const struct log *log, int64_t from, int64_t to)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        for (uint32_t j = 0; j < log->segments[i]->hole_count; j++) {
            const struct segment_hole *hole = &log->segments[i]->holes->each[j];
            if (hole->end_offset > from && hole->offset < to)
                return hole->offset > from ? hole->offset : from;
        }
    }
    return -1;
}

int64_t log_patch_first(const struct log *log, const struct log_patch *patch, int64_t from)
{
    /* Damage that was found in the open log is no hole yet, and all its offsets are lost. */
    bool is_hole = log_hole_first(log, from, patch->end_offset) >= 0;
    int64_t first = -1;
    for (uint32_t i = 0; first < 0 && i <= patch->missing_count; i++) {
        int64_t to = i < patch->missing_count ? patch->missing[i].offset : patch->end_offset;
        if (i > 0)
            from = patch->missing[i - 1].end_offset;
        if (from < to)
            first = is_hole ? log_hole_first(log, from, to) : from;
    }
    return first;
}

bool log_batch_is_stand_in(const struct batch_header *header)
{
    return header->record_count == 0 && !batch_has_producer(header) && header->max_timestamp < 0;
}

static void gap_add(struct gap_search *search, int64_t offset, int64_t end)
{
    search->is_found |=
        (offset > search->from ? offset : search->from) < (end < search->to ? end : search->to);
}

void gap_search_add(struct gap_search *search, int64_t expected, const struct batch_header *header)
{
    bool is_full = header->record_count > header->last_offset_delta;
    gap_add(search, expected, is_full ? header->base_offset : batch_last_offset(header) + 1);
}

/* NOT_FOUND: the damage reaches to the end of the segment. */
static enum error damage_skip(struct segment_scan *scan, int64_t end_offset)
{
    struct batch_header header;
    uint64_t position;
    enum error error = segment_resumption_find(scan->segment, scan->position, scan->offset_min,
                                               scan->limit, end_offset, &position, &header);
    if (error == ERROR_NONE)
        segment_scan_init(scan, scan->segment, position, scan->limit, header.base_offset);
    return error;
}

/* CORRUPT_MESSAGE also for the batch at `damage`, which may be no hole yet. */
static enum error sound_next(struct segment_scan *scan, const struct log_damage *damage,
                             struct batch_header *ret_header)
{
    uint64_t position;
    bool is_damaged = scan->segment->place.base_offset == damage->segment_base_offset &&
                      scan->position == damage->position && !segment_has_holes(scan->segment);
    return is_damaged ? ERROR_CORRUPT_MESSAGE : segment_scan_next(scan, ret_header, &position);
}

static enum error segment_search(struct segment *segment, int64_t end_offset,
                                 const struct log_damage *damage, struct gap_search *search)
{
    struct segment_scan scan;
    segment_scan_init(&scan, segment, 0, segment->size_bytes, segment->place.base_offset);
    while (scan.position < scan.limit && scan.offset_min < search->to && !search->is_found) {
        struct batch_header header;
        int64_t expected = scan.offset_min;
        enum error error = sound_next(&scan, damage, &header);
        if (error == ERROR_NONE)
            gap_search_add(search, expected, &header);
        else if (error == ERROR_CORRUPT_MESSAGE)
            error = damage_skip(&scan, end_offset);
        if (error != ERROR_NONE)
            return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    }
    gap_add(search, scan.offset_min, end_offset);
    return ERROR_NONE;
}

enum error log_gaps_search(struct log *log, const struct log_damage *damage,
                           struct gap_search *search)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < log->segment_count; i++) {
        int64_t end =
            i + 1 < log->segment_count ? log->segments[i + 1]->place.base_offset : log->end_offset;
        if (end > search->from)
            error = segment_search(log->segments[i], end, damage, search);
    }
    return error;
}

/* ---- markers ---- */

/* The producers that have a transactional batch below `below`, and no marker behind it yet. */
struct unended {
    int64_t below;
    int64_t *ids;
    size_t count, capacity;
};

static enum error unended_add(struct unended *open, const struct batch_header *header)
{
    size_t i = 0;
    if (!batch_is_transactional(header))
        return ERROR_NONE;
    while (i < open->count && open->ids[i] != header->producer_id)
        i++;
    if (batch_is_control(header) && i < open->count)
        open->ids[i] = open->ids[--open->count];
    if (batch_is_control(header) || i < open->count || header->base_offset >= open->below)
        return ERROR_NONE;
    if (!array_room(open->ids, open->capacity, open->count, 1))
        return ERROR_OUT_OF_MEMORY;
    open->ids[open->count++] = header->producer_id;
    return ERROR_NONE;
}

/* Takes the log's own batches with offsets from `from` up to `to`. */
static enum error unended_scan(struct unended *open, struct log *log, const struct log_damage *hole,
                               int64_t from, int64_t to)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = log_segment_index(log, from); error == ERROR_NONE && i < log->segment_count;
         i++) {
        struct segment *segment = log->segments[i];
        struct segment_scan scan;
        segment_scan_init(&scan, segment, 0, segment->size_bytes, segment->place.base_offset);
        while (error == ERROR_NONE && scan.position < scan.limit && scan.offset_min < to &&
               (open->count > 0 || scan.offset_min < open->below)) {
            struct batch_header header;
            error = sound_next(&scan, hole, &header);
            if (error == ERROR_CORRUPT_MESSAGE)
                error = damage_skip(&scan, segment->next_offset);
            else if (error == ERROR_NONE && header.base_offset >= from && header.base_offset < to)
                error = unended_add(open, &header);
        }
        if (error == ERROR_NOT_FOUND)
            error = ERROR_NONE;
    }
    return error;
}

static enum error unended_splice(struct unended *open, const struct log_splice *splice)
{
    struct batch_header header = {0};
    enum error error = ERROR_NONE;
    for (uint64_t at = 0; error == ERROR_NONE && at < splice->size; at += header.size) {
        uint8_t bytes[BATCH_HEADER_BYTES];
        size_t size;
        error = storage_read(splice->file, at, bytes, sizeof bytes, &size);
        if (error == ERROR_NONE)
            error = batch_header_peek(bytes, size, &header);
        if (error == ERROR_NONE && header.base_offset >= splice->offset)
            error = unended_add(open, &header);
    }
    return error;
}

enum error log_splice_leaves_open(struct log *log, const struct log_splice *splice, int64_t below,
                                  bool *ret_is_open)
{
    const struct log_damage *hole = splice->hole;
    struct unended open = {.below = below};
    *ret_is_open = false;
    int64_t first = log_hole_first(log, log->start_offset, splice->offset);
    if ((first >= 0 && first < splice->offset) ||
        log_hole_first(log, hole->end_offset, INT64_MAX) >= 0)
        return ERROR_NONE;
    enum error error = unended_scan(&open, log, hole, log->start_offset, splice->offset);
    if (error == ERROR_NONE)
        error = unended_splice(&open, splice);
    if (error == ERROR_NONE)
        error = unended_scan(&open, log, hole, hole->end_offset, INT64_MAX);
    *ret_is_open = error == ERROR_NONE && open.count > 0;
    memory_free(open.ids);
    return error;
}
