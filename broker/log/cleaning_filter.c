/* SPDX-License-Identifier: Apache-2.0 */
/* The second half of a cleaning: segments written anew without what newer records replace (Kafka:
 * Cleaner.cleanSegments, cleanInto, groupSegmentsBySize). */
#include "log/cleaning_state.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "record/filter.h"
#include "record/walk.h"

#include <string.h>

/* Their files are renamed inside the monitor. */
enum { GROUP_SEGMENTS_MAX = 16 };

/* ---- what is left of a batch ---- */

struct cleaning_fates {
    struct batch_filter filter;
    struct log_cleaning *cleaning;
    int64_t horizon_ms; /* Of the batch; TIMESTAMP_NONE: it has none yet. */
};

/* A tombstone or marker goes delete.retention.ms after the first cleaning that could have done
 * without it: readers that have what it deletes or ends get it until then. A replica that lacks it
 * must get it without a horizon, or the readers of that replica would have no such time. */
static enum record_fate fate_by_horizon(const struct cleaning_fates *fates, int64_t offset)
{
    enum { DOUBTED_LAG_MS = 3600000 };
    const struct log_cleaning_options *options = &fates->cleaning->options;
    if (offset >= options->purge_limit) {
        fates->cleaning->held_offset = offset + 1;
        return RECORD_STAYS;
    }
    /* A horizon is final, so a clock that may be far ahead leaves it to a later cleaning. */
    if (fates->horizon_ms < 0)
        return options->expiry_lag_ms > DOUBTED_LAG_MS ? RECORD_STAYS : RECORD_STAYS_FOR_NOW;
    if (options->now_ms - options->expiry_lag_ms < fates->horizon_ms)
        return RECORD_STAYS;
    fates->cleaning->purged_offset = offset + 1;
    return RECORD_GOES;
}

static void tombstone_note(const struct cleaning_fates *fates)
{
    struct log_cleaning *cleaning = fates->cleaning;
    int64_t horizon_ms = fates->horizon_ms < 0 ? cleaning->horizon_ms : fates->horizon_ms;
    if (cleaning->tombstone_ms == 0 || horizon_ms < cleaning->tombstone_ms)
        cleaning->tombstone_ms = horizon_ms;
}

static enum record_fate fate(const struct batch_filter *filter, const struct record *record)
{
    const struct cleaning_fates *fates = container_of(filter, struct cleaning_fates, filter);
    const struct log_cleaning *cleaning = fates->cleaning;
    if (record->offset >= cleaning->mapped_offset || slice_is_null(record->key))
        return RECORD_STAYS;
    if (record->offset < key_map_get(&cleaning->map, record->key))
        return RECORD_GOES;
    if (!slice_is_null(record->value))
        return RECORD_STAYS;
    /* Everything older of the key goes in this cleaning, before it comes here. */
    enum record_fate result = fate_by_horizon(fates, record->offset);
    if (result != RECORD_GOES && record->offset < cleaning->options.purge_limit)
        tombstone_note(fates);
    return result;
}

/* The end of a transaction of which nothing is left. */
static enum record_fate marker_fate(const struct batch_filter *filter, const struct record *record)
{
    struct control_record control;
    bool is_end = control_record_read(record, &control) == ERROR_NONE && control.is_transaction_end;
    return is_end ? fate_by_horizon(container_of(filter, struct cleaning_fates, filter),
                                    record->offset)
                  : RECORD_STAYS;
}

static enum error records_filter(struct log_cleaning *cleaning, const struct batch_header *header,
                                 struct batch_left *left)
{
    bool dated = (header->attributes & BATCH_DELETE_HORIZON) != 0;
    struct cleaning_fates fates = {
        .filter = {.fate = batch_is_control(header) ? marker_fate : fate,
                   .delete_horizon_ms = cleaning->horizon_ms},
        .cleaning = cleaning,
        .horizon_ms = dated ? header->base_timestamp : TIMESTAMP_NONE,
    };
    return batch_filter(header, &fates.filter, &cleaning->codecs, left);
}

/* ---- writing ---- */

static enum error output_flush(struct log_cleaning *cleaning)
{
    enum error error = ERROR_NONE;
    if (cleaning->buffered > 0)
        error = storage_write(cleaning->output->file, cleaning->written, cleaning->buffer,
                              cleaning->buffered);
    cleaning->written += cleaning->buffered;
    cleaning->buffered = 0;
    return error;
}

static enum error output_put(struct log_cleaning *cleaning, const uint8_t *bytes, size_t size,
                             uint64_t text_bytes)
{
    struct batch_header header;
    enum error error = batch_header_read(bytes, size, &header);
    if (error == ERROR_NONE && size > SEGMENT_FILES_MAX_BYTES - cleaning->output->size_bytes)
        error = ERROR_TOO_LARGE;
    if (error == ERROR_NONE && size > cleaning->options.buffer_bytes - cleaning->buffered)
        error = output_flush(cleaning);
    if (error != ERROR_NONE)
        return error;
    if (size > cleaning->options.buffer_bytes) {
        error = storage_write(cleaning->output->file, cleaning->written, bytes, size);
        cleaning->written += size;
    } else {
        memcpy(cleaning->buffer + cleaning->buffered, bytes, size);
        cleaning->buffered += size;
    }
    if (error == ERROR_NONE)
        error = segment_note(cleaning->output, &header, (int64_t)text_bytes,
                             cleaning->config.index_interval_bytes);
    return error;
}

static enum error marker_filter(struct log_cleaning *cleaning, const struct batch_header *header,
                                struct batch_left *left)
{
    bool is_needed;
    enum error error = cleaning_marker_needed(cleaning, header, &is_needed);
    if (error == ERROR_NONE && !is_needed && !cleaning_ends_producer(cleaning, header))
        return records_filter(cleaning, header, left);
    left->record_count = header->record_count;
    return error;
}

/* `is_last`: it tells how far the file reaches, and stays. */
static enum error batch_clean(struct log_cleaning *cleaning, const struct batch_header *header,
                              bool is_last)
{
    struct batch_left left = {0};
    enum error error = ERROR_NONE;
    if (batch_is_control(header))
        error = marker_filter(cleaning, header, &left);
    else if (!cleaning_is_aborted(cleaning, header))
        error = records_filter(cleaning, header, &left);
    if (error != ERROR_NONE)
        return error;
    bool is_whole = left.batch == NULL && left.record_count == header->record_count;
    if (left.record_count == 0) {
        if (!is_last && !cleaning_ends_producer(cleaning, header)) {
            cleaning->changed = true;
            return ERROR_NONE;
        }
        is_whole = is_whole || batch_is_control(header); /* It is small. */
        if (!is_whole)
            error = batch_empty(header, &left.batch);
    }
    cleaning->changed = cleaning->changed || !is_whole;
    if (error == ERROR_NONE && !batch_is_control(header))
        error = cleaning_batch_stays(cleaning, header);
    if (error == ERROR_NONE && is_whole)
        error = output_put(cleaning, header->bytes, header->size, left.text_bytes);
    else if (error == ERROR_NONE)
        error = output_put(cleaning, left.batch->data, left.batch->size, left.text_bytes);
    buffer_unref(left.batch);
    return error;
}

/* ---- groups ---- */

void cleaning_group(struct log_cleaning *cleaning)
{
    uint32_t first = cleaning->group_first + cleaning->group_count;
    uint32_t count = 0;
    uint64_t size = 0;
    uint64_t size_max = SEGMENT_FILES_MAX_BYTES;
    if (cleaning->config.segment_bytes >= 0 &&
        cleaning->config.segment_bytes < SEGMENT_FILES_MAX_BYTES)
        size_max = (uint64_t)cleaning->config.segment_bytes;
    while (first + count < cleaning->clean_count && count < GROUP_SEGMENTS_MAX) {
        const struct cleaning_segment *segment = &cleaning->segments[first + count];
        size += segment->size_bytes;
        if (count > 0 && (size > size_max ||
                          segment->next_offset - cleaning->segments[first].base_offset > INT32_MAX))
            break;
        count++;
    }
    cleaning->group_first = first;
    cleaning->group_count = count;
    cleaning->index = first;
    cleaning->changed = count > 1;
    cleaning->phase = count > 0 ? CLEANING_FILTER : CLEANING_OVER;
}

static enum error group_begin(struct log_cleaning *cleaning)
{
    struct file_place place = cleaning_place(cleaning, cleaning->group_first);
    if (cleaning->buffer == NULL)
        cleaning->buffer = memory_allocate_raw(cleaning->options.buffer_bytes);
    if (cleaning->buffer == NULL)
        return ERROR_OUT_OF_MEMORY;
    cleaning->buffered = 0;
    cleaning->written = cleaning->written_back = 0;
    /* A crash, or another log that had this directory's name, may have left one. */
    enum error error = file_remove(&place, TRANSACTION_INDEX_SUFFIX CLEANED_SUFFIX);
    return error == ERROR_NONE
               ? segment_create_cleaned(&place, cleaning->options.now_ms, &cleaning->output)
               : error;
}

struct leftovers {
    char (*names)[FILE_OFFSET_DIGITS + 40];
    uint32_t count;
    enum error error;
};

static void leftover_collect(void *context, const struct storage_entry *entry)
{
    struct leftovers *leftovers = context;
    int64_t offset;
    const char *suffix;
    size_t length = strlen(entry->name);
    static const size_t end = sizeof CLEANED_SUFFIX - 1;
    if (leftovers->error != ERROR_NONE || length >= sizeof leftovers->names[0] || length < end ||
        strcmp(entry->name + length - end, CLEANED_SUFFIX) != 0 ||
        !file_name_parse(entry->name, &offset, &suffix))
        return;
    void *grown =
        memory_resize(leftovers->names, (leftovers->count + 1) * sizeof leftovers->names[0]);
    if (grown == NULL) {
        leftovers->error = ERROR_OUT_OF_MEMORY;
        return;
    }
    leftovers->names = grown;
    memcpy(leftovers->names[leftovers->count++], entry->name, length + 1);
}

enum error cleaning_leftovers_remove(struct log_cleaning *cleaning)
{
    struct leftovers leftovers = {0};
    enum error error =
        storage_list(cleaning->storage, cleaning->directory, leftover_collect, &leftovers);
    if (error == ERROR_NONE)
        error = leftovers.error;
    for (uint32_t i = 0; i < leftovers.count && error == ERROR_NONE; i++) {
        char path[FILE_PATH_BYTES];
        file_path_in(cleaning->directory, leftovers.names[i], path);
        error = storage_remove(cleaning->storage, path);
    }
    memory_free(leftovers.names);
    return error;
}

enum error cleaning_output_drop(struct log_cleaning *cleaning)
{
    if (cleaning->output == NULL)
        return ERROR_NONE;
    struct file_place place = cleaning->output->place;
    segment_unref(cleaning->output);
    cleaning->output = NULL;
    return segment_remove_files(&place, CLEANED_SUFFIX);
}

/* Everything is on stable storage before the old segments go. */
static enum error group_end(struct log_cleaning *cleaning)
{
    for (uint32_t i = 0; i < cleaning->group_count; i++)
        cleaning->bytes_before += cleaning->segments[cleaning->group_first + i].size_bytes;
    enum error error;
    if (!cleaning->changed) {
        cleaning->bytes_after += cleaning->output->size_bytes;
        error = cleaning_output_drop(cleaning);
        if (error == ERROR_NONE)
            cleaning_group(cleaning);
        return error;
    }
    error = output_flush(cleaning);
    if (error == ERROR_NONE)
        error = segment_seal(cleaning->output);
    if (error == ERROR_NONE)
        error = segment_index_sync(cleaning->output);
    if (error == ERROR_NONE)
        error = storage_sync(cleaning->output->file);
    cleaning->phase = CLEANING_REPLACE;
    return error;
}

/* Whether nothing but empty files follows segment `index` in the group. */
static bool is_group_end(const struct log_cleaning *cleaning, uint32_t index)
{
    uint32_t end = cleaning->group_first + cleaning->group_count;
    while (++index < end) {
        if (cleaning->segments[index].size_bytes > 0)
            return false;
    }
    return true;
}

/* One batch. */
enum error cleaning_filter(struct log_cleaning *cleaning)
{
    struct batch_source *source = &cleaning->source;
    uint32_t index = cleaning->index;
    if (cleaning->output == NULL)
        return group_begin(cleaning);
    if (source->segment == NULL) {
        if (index == cleaning->group_first + cleaning->group_count)
            return group_end(cleaning);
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
    return batch_clean(cleaning, &header,
                       source->position == source->limit && is_group_end(cleaning, index));
}
