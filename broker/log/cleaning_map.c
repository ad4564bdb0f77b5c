/* SPDX-License-Identifier: Apache-2.0 */
/* The first half of a cleaning: the newest offset of each key of the dirty part (Kafka:
 * Cleaner.buildOffsetMap). */
#include "log/cleaning_state.h"

#include "base/memory.h"
#include "record/walk.h"

#include <string.h>

/* ---- counting ---- */

static enum error records_count(struct log_cleaning *cleaning, uint32_t index)
{
    struct file_place place = cleaning_place(cleaning, index);
    struct segment *segment;
    enum error error = segment_open(&place, 0, &segment);
    if (error != ERROR_NONE)
        return error;
    struct segment_scan scan;
    segment_scan_init(&scan, segment, 0, cleaning->segments[index].size_bytes, place.base_offset);
    struct batch_header header;
    uint64_t position;
    while ((error = segment_scan_next(&scan, &header, &position)) == ERROR_NONE) {
        if (batch_last_offset(&header) >= cleaning->first_dirty_offset && header.record_count > 0)
            cleaning->record_count += (uint64_t)header.record_count;
    }
    segment_unref(segment);
    cleaning->bytes_read += cleaning->segments[index].size_bytes;
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

enum error cleaning_count(struct log_cleaning *cleaning)
{
    uint32_t index = cleaning->index;
    enum error error = index == 0 ? cleaning_leftovers_remove(cleaning) : ERROR_NONE;
    if (error == ERROR_NONE && index < cleaning->clean_count &&
        cleaning->segments[index].next_offset > cleaning->first_dirty_offset)
        error = records_count(cleaning, index);
    if (error != ERROR_NONE || ++cleaning->index < cleaning->segment_count)
        return error;
    cleaning->index = 0;
    cleaning->phase = CLEANING_MAP;
    bool reserved =
        key_map_reserve(&cleaning->map, cleaning->record_count, cleaning->options.map_bytes);
    return reserved ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

/* ---- mapping ---- */

/* False: the map is full. What it has of the batch by then is right all the same: those records
 * are newer than what they replace, and stay. */
static enum error batch_map(struct log_cleaning *cleaning, const struct batch_header *header,
                            bool *ret_fits)
{
    struct record_walk walk;
    struct record record;
    enum error error =
        record_walk_init(&walk, header, &cleaning->codecs, CODEC_DECOMPRESSED_BYTES_MAX);
    *ret_fits = true;
    while (error == ERROR_NONE && *ret_fits && record_walk_next(&walk, &record)) {
        if (!slice_is_null(record.key) && record.offset >= cleaning->first_dirty_offset)
            *ret_fits = key_map_put(&cleaning->map, record.key, record.offset);
    }
    if (error == ERROR_NONE)
        error = walk.error;
    record_walk_done(&walk);
    return error;
}

static enum error map_end(struct log_cleaning *cleaning, int64_t offset)
{
    batch_source_close(&cleaning->source);
    if (offset <= cleaning->first_dirty_offset && offset < cleaning->end_offset)
        return ERROR_TOO_LARGE; /* One batch has more keys than the map may hold. */
    cleaning->mapped_offset = offset;
    while (cleaning->clean_count > 0 &&
           cleaning->segments[cleaning->clean_count - 1].base_offset >= offset)
        cleaning->clean_count--;
    cleaning_group(cleaning);
    return ERROR_NONE;
}

/* One batch. */
enum error cleaning_map(struct log_cleaning *cleaning)
{
    struct batch_source *source = &cleaning->source;
    uint32_t index = cleaning->index;
    if (source->segment == NULL) {
        while (index < cleaning->clean_count &&
               cleaning->segments[index].next_offset <= cleaning->first_dirty_offset)
            index++;
        cleaning->index = index;
        if (index == cleaning->clean_count)
            return map_end(cleaning, cleaning->end_offset);
        struct file_place place = cleaning_place(cleaning, index);
        return batch_source_open(source, &place, cleaning->segments[index].size_bytes,
                                 cleaning->segments[index].headers);
    }
    struct batch_header header;
    enum error error = batch_source_next(source, cleaning->options.buffer_bytes, &header);
    if (error == ERROR_NOT_FOUND) {
        batch_source_close(source);
        cleaning->index++;
        return ERROR_NONE;
    }
    if (error != ERROR_NONE)
        return error;
    cleaning->bytes_read += header.size;
    bool fits = true;
    if (batch_last_offset(&header) >= cleaning->first_dirty_offset && !batch_is_control(&header) &&
        !cleaning_is_aborted(cleaning, &header))
        error = batch_map(cleaning, &header, &fits);
    return error != ERROR_NONE || fits ? error : map_end(cleaning, header.base_offset);
}
