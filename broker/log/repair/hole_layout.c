/* SPDX-License-Identifier: Apache-2.0 */
/* Names further lost segments in the list. The next opening makes a hole of each. */
#include "log/repair/hole_layout.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/batch_check.h"
#include "log/log_state.h"
#include "log/repair/log_gaps.h"

#include <string.h>

struct layout {
    struct log *log;
    struct segment_list *list;
    uint32_t index; /* Of the seal that gets the next batch. */
    uint64_t bytes; /* That segment has so many by now. */
};

/* The hole that ends a segment whose size nobody knows; NULL: none. */
static const struct segment_hole *open_end_of(const struct segment *segment)
{
    bool has_one =
        segment_sound_bytes(segment) < segment->size_bytes && segment->holes->seal.size == 0;
    return has_one ? &segment->holes->each[segment->hole_count - 1] : NULL;
}

static enum error seal_insert(struct layout *layout, int64_t base)
{
    struct segment_list *list = layout->list;
    struct seal *seals = memory_resize(list->seals, (list->count + 1) * sizeof *seals);
    if (seals == NULL)
        return ERROR_OUT_OF_MEMORY;
    list->seals = seals;
    struct seal *seal = &seals[layout->index++];
    ASSERT(seal->size == 0 && seal->base_offset < base);
    memmove(seal + 1, seal, (++list->count - layout->index) * sizeof *seal);
    seal[1].base_offset = seal[1].next_offset = base;
    layout->bytes = 0;
    return ERROR_NONE;
}

static enum error batch_place(struct layout *layout, const struct batch_header *header)
{
    struct segment_list *list = layout->list;
    const struct log *log = layout->log;
    int64_t last = batch_last_offset(header);
    if (log_batch_is_stand_in(header) || last < list->seals[0].base_offset)
        return ERROR_NONE;
    const struct segment_hole *hole = open_end_of(log->segments[log_segment_index(log, last)]);
    /* A hole of one byte has none in its file, so nothing there can contradict the new list. */
    if (hole == NULL || hole->size > 1 || last < hole->offset || last >= hole->end_offset)
        return ERROR_NONE;
    for (; layout->index + 1 < list->count && list->seals[layout->index + 1].base_offset <= last;
         layout->index++)
        layout->bytes = 0;
    struct seal *seal = &list->seals[layout->index];
    if (layout->index == 0 && hole->position == 0 && header->base_offset < seal->base_offset)
        seal->base_offset = seal->next_offset = header->base_offset;
    bool is_full = layout->bytes + header->size > (uint64_t)log->config.segment_bytes ||
                   last - seal->base_offset > INT32_MAX;
    enum error error =
        layout->bytes > 0 && is_full ? seal_insert(layout, header->base_offset) : ERROR_NONE;
    if (layout->bytes == 0 && list->seals[layout->index].base_offset <= hole->offset)
        layout->bytes = hole->position;
    layout->bytes += header->size;
    return error;
}

static enum error batches_place(struct layout *layout, struct segment *source)
{
    struct batch_check check;
    const struct batch_header *header = &check.facts.header;
    enum error error = ERROR_NONE;
    batch_check_init(&check);
    for (uint64_t at = 0; error == ERROR_NONE && at < source->size_bytes; at += header->size) {
        bool is_sound;
        error = batch_check_at(&check, source, at, source->size_bytes, &is_sound);
        if (error == ERROR_NONE)
            error = is_sound ? batch_place(layout, header) : ERROR_CORRUPT_MESSAGE;
    }
    batch_check_done(&check);
    return error;
}

enum error hole_layout_fit(struct log *log, struct segment *source, bool *ret_changed)
{
    bool has_open_end = false;
    *ret_changed = false;
    for (uint32_t i = 0; i < log->segment_count; i++)
        has_open_end |= open_end_of(log->segments[i]) != NULL;
    if (!has_open_end)
        return ERROR_NONE;
    const struct file_place *first = &log->segments[0]->place;
    struct log_list_change change;
    log_list_begin(log, true, &change);
    struct layout layout = {.log = log, .list = &change.list};
    enum error error =
        change.list.seals == NULL ? ERROR_OUT_OF_MEMORY : batches_place(&layout, source);
    bool has_moved = error == ERROR_NONE && change.list.seals[0].base_offset < first->base_offset;
    *ret_changed = has_moved || change.list.count > log->segment_count;
    if (has_moved)
        error = segment_remove_files(first, "");
    if (error == ERROR_NONE && *ret_changed)
        error = storage_sync_directory(log->storage, log->directory);
    if (error == ERROR_NONE && *ret_changed)
        error = segment_list_write(log->storage, log->directory, &change.list, true, &change.file);
    log->front.is_listed = false;
    segment_list_done(&change.list);
    return error;
}
