/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the bytes behind an offset from the sizes of the segments. */
#include "log/backlog.h"

#include "log/log_state.h"

static enum error anchor_find(struct log *log, struct log_anchor *anchor, struct log_lookup *lookup)
{
    struct log_point point = {.segment = log->segments[0]};
    struct batch_header header;
    if (anchor->offset > point.segment->place.base_offset) {
        enum error error = log_locate(log, anchor->offset, lookup, &point, &header);
        if (error != ERROR_NONE)
            return error;
    }
    anchor->segment_base_offset = point.segment->place.base_offset;
    anchor->position = point.position;
    anchor->generation = log_generation(log);
    anchor->is_found = true;
    return ERROR_NONE;
}

enum error log_backlog_bytes(struct log *log, struct log_anchor *anchor, struct log_lookup *lookup,
                             int64_t *ret_bytes)
{
    *ret_bytes = 0;
    if (anchor->offset >= log->visible.offset)
        return ERROR_NONE;
    if (!anchor->is_found || anchor->generation != log_generation(log) ||
        anchor->segment_base_offset < log->segments[0]->place.base_offset) {
        enum error error = anchor_find(log, anchor, lookup);
        if (error != ERROR_NONE)
            return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    }
    int64_t bytes = -(int64_t)anchor->position;
    int64_t last_base = log->visible.segment->place.base_offset;
    bytes += log_bytes_between(log, log_segment_index(log, anchor->segment_base_offset),
                               log_segment_index(log, last_base));
    bytes += (int64_t)log->visible.position;
    if (bytes > 0 && anchor->segment_base_offset <= last_base)
        *ret_bytes = bytes;
    return ERROR_NONE;
}

int64_t log_readable_guess(const struct log *log, int64_t offset)
{
    if (offset < log->start_offset || offset < log->segments[0]->place.base_offset)
        return 0;
    const struct segment *segment = log->segments[log_segment_index(log, offset)];
    if (offset >= segment->next_offset)
        return 0;
    return (int64_t)((double)segment->size_bytes * (double)(segment->next_offset - offset) /
                     (double)(segment->next_offset - segment->place.base_offset));
}

int64_t log_sealed_offset(const struct log *log, int64_t limit)
{
    if (limit < log->segments[0]->place.base_offset)
        return -1;
    uint32_t index = log_segment_index(log, limit);
    return index == 0 ? -1 : log->segments[index - 1]->next_offset;
}
