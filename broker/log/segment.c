/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a segment: made, extended, cut, put to rest. */
#include "log/segment.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/check/segment_check.h"

#include <stdio.h>

static const char *const segment_suffixes[] = {
    LOG_SUFFIX,        OFFSET_INDEX_SUFFIX,      TIME_INDEX_SUFFIX,
    LINE_INDEX_SUFFIX, TRANSACTION_INDEX_SUFFIX, ABORT_INDEX_SUFFIX};
enum { SEGMENT_SUFFIXES = sizeof segment_suffixes / sizeof segment_suffixes[0] };

static void segment_check(const struct segment *segment)
{
    ASSERT(segment->size_bytes <= SEGMENT_FILES_MAX_BYTES);
    ASSERT(segment->next_offset >= segment->place.base_offset);
    ASSERT(segment->text_bytes >= 0);
}

struct segment *segment_new(const struct file_place *place, int64_t now_ms)
{
    struct segment *segment = memory_new(sizeof *segment);
    atomic_init(&segment->references, 1);
    segment->place = *place;
    segment->next_offset = place->base_offset;
    segment->largest_timestamp = segment->before.largest_timestamp = TIMESTAMP_NONE;
    segment->first_timestamp = TIMESTAMP_NONE;
    segment->headers.is_known = true;
    segment->created_ms = segment->appended_ms = now_ms;
    sparse_index_init(&segment->offsets, OFFSET_INDEX_SUFFIX, OFFSET_ENTRY_BYTES);
    sparse_index_init(&segment->times, TIME_INDEX_SUFFIX, TIME_ENTRY_BYTES);
    sparse_index_init(&segment->lines, LINE_INDEX_SUFFIX, LINE_ENTRY_BYTES);
    return segment;
}

static enum error log_file_open(struct segment *segment, const char *suffix, unsigned flags)
{
    char path[FILE_PATH_BYTES];
    file_path(&segment->place, suffix, path);
    return storage_open(segment->place.storage, path, flags | STORAGE_ONE_OF_MANY, &segment->file);
}

/* Makes the files of a new segment, which is freed when that fails. */
static enum error files_create(struct segment *segment, const char *log_suffix, const char *suffix)
{
    const struct file_place place = segment->place;
    segment->largest_timestamp_known = true;
    segment->unsynced = true;
    enum error error = sparse_index_create(&segment->offsets, &place);
    if (error == ERROR_NONE)
        error = sparse_index_create(&segment->times, &place);
    if (error == ERROR_NONE)
        error = sparse_index_create(&segment->lines, &place);
    /* Last: files without a .log file are removed when the log is opened. */
    if (error == ERROR_NONE)
        error =
            log_file_open(segment, log_suffix, STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE);
    if (error != ERROR_NONE) {
        segment_unref(segment);
        (void)segment_remove_files(&place, suffix);
    }
    return error;
}

enum error segment_create(const struct file_place *place, int64_t now_ms,
                          struct segment **ret_segment)
{
    struct segment *segment = segment_new(place, now_ms);
    enum error error = files_create(segment, LOG_SUFFIX, "");
    if (error == ERROR_NONE)
        *ret_segment = segment;
    return error;
}

enum error segment_create_cleaned(const struct file_place *place, int64_t now_ms,
                                  struct segment **ret_segment)
{
    struct segment *segment = segment_new(place, now_ms);
    segment->offsets.suffix = OFFSET_INDEX_SUFFIX CLEANED_SUFFIX;
    segment->times.suffix = TIME_INDEX_SUFFIX CLEANED_SUFFIX;
    segment->lines.suffix = LINE_INDEX_SUFFIX CLEANED_SUFFIX;
    segment->aborted.suffix = TRANSACTION_INDEX_SUFFIX CLEANED_SUFFIX;
    enum error error = files_create(segment, LOG_SUFFIX CLEANED_SUFFIX, CLEANED_SUFFIX);
    if (error == ERROR_NONE)
        *ret_segment = segment;
    return error;
}

enum error segment_open_as(const struct file_place *place, const char *suffix, int64_t now_ms,
                           struct segment **ret_segment)
{
    struct segment *segment = segment_new(place, now_ms);
    enum error error = log_file_open(segment, suffix, STORAGE_WRITE);
    if (error == ERROR_NONE)
        error = storage_size(segment->file, &segment->size_bytes);
    segment->sync_bytes = segment->size_bytes;
    segment->headers.is_known = segment->size_bytes == 0;
    if (error == ERROR_NONE && segment->size_bytes > SEGMENT_FILES_MAX_BYTES)
        error = ERROR_MALFORMED;
    if (error != ERROR_NONE) {
        segment_unref(segment);
        return error;
    }
    *ret_segment = segment;
    return ERROR_NONE;
}

enum error segment_open(const struct file_place *place, int64_t now_ms,
                        struct segment **ret_segment)
{
    return segment_open_as(place, LOG_SUFFIX, now_ms, ret_segment);
}

struct segment *segment_ref(struct segment *segment)
{
    int before = atomic_fetch_add_explicit(&segment->references, 1, memory_order_relaxed);
    ASSERT(before > 0);
    return segment;
}

void segment_unref(struct segment *segment)
{
    if (segment == NULL)
        return;
    int before = atomic_fetch_sub_explicit(&segment->references, 1, memory_order_acq_rel);
    ASSERT(before > 0);
    if (before > 1)
        return;
    storage_close(segment->file);
    sparse_index_done(&segment->offsets);
    sparse_index_done(&segment->times);
    sparse_index_done(&segment->lines);
    transaction_index_done(&segment->aborted);
    segment_holes_free(segment);
    memory_free(segment->shared_checks);
    memory_free(segment);
}

enum error segment_file_open(const struct file_place *place, struct storage_file **ret_file)
{
    char path[FILE_PATH_BYTES];
    file_path(place, LOG_SUFFIX, path);
    return storage_open(place->storage, path, STORAGE_WRITE | STORAGE_ONE_OF_MANY, ret_file);
}

void segment_file_adopt(struct segment *segment, struct storage_file *file)
{
    ASSERT(file != NULL);
    segment->used = true;
    if (segment->file == NULL)
        segment->file = file;
    else if (segment->file != file)
        storage_close(file);
}

enum error segment_wake(struct segment *segment)
{
    segment->used = true;
    enum error error =
        segment->file != NULL ? ERROR_NONE : segment_file_open(&segment->place, &segment->file);
    /* To a search, NOT_FOUND would mean that the batch is in the next segment. */
    return error == ERROR_NOT_FOUND ? segment_suspect(segment, 0) : error;
}

void segment_rest(struct segment *segment)
{
    sparse_index_rest(&segment->offsets);
    sparse_index_rest(&segment->times);
    sparse_index_rest(&segment->lines);
    /* Only the log can make one reference two, and it is here. */
    bool idle = !segment->used && !segment->unsynced && !segment->indexes_unsynced &&
                !segment->torn && !segment->cut_unsynced && segment->preallocated_end == 0;
    if (idle && atomic_load(&segment->references) == 1) {
        storage_close(segment->file);
        segment->file = NULL;
        memory_free(segment->shared_checks);
        segment->shared_checks = NULL;
    }
    segment->used = false;
}

/* ---- appending ---- */

static int32_t relative_offset(const struct segment *segment, int64_t offset)
{
    int64_t relative = offset - segment->place.base_offset;
    ASSERT(relative >= 0);
    return relative > INT32_MAX ? INT32_MAX : (int32_t)relative; /* Only a seal's, by one. */
}

/* Kafka: TimeIndex.maybeAppend. Room is reserved. */
static void time_entry_append(struct segment *segment)
{
    const uint8_t *last = sparse_index_last(&segment->times);
    int64_t last_timestamp = last == NULL ? TIMESTAMP_NONE : time_entry_read(last).timestamp;
    if (segment->largest_timestamp <= last_timestamp)
        return;
    uint8_t entry[TIME_ENTRY_BYTES];
    time_entry_write(entry, (struct time_entry){.timestamp = segment->largest_timestamp,
                                                .last_offset = relative_offset(
                                                    segment, segment->largest_timestamp_offset)});
    sparse_index_append(&segment->times, entry);
}

static void line_entry_append(struct segment *segment, int64_t first_offset)
{
    uint8_t entry[LINE_ENTRY_BYTES];
    line_entry_write(entry,
                     (struct line_entry){.first_offset = relative_offset(segment, first_offset),
                                         .position = (int32_t)segment->size_bytes,
                                         .text_position = segment->text_bytes});
    sparse_index_append(&segment->lines, entry);
}

static bool entry_due(const struct segment *segment, int64_t index_interval_bytes)
{
    return segment->bytes_since_entry > (uint64_t)index_interval_bytes;
}

/* Kafka: LogSegment.append, after the write. */
void segment_join(struct segment *segment, const struct batch_header *header, int64_t text_bytes,
                  int64_t index_interval_bytes)
{
    bool due = entry_due(segment, index_interval_bytes);
    int64_t last_offset = batch_last_offset(header);
    if (segment->size_bytes == 0)
        segment->first_timestamp = header->max_timestamp;
    /* One that compaction emptied has nothing to be found by its time. */
    if (header->record_count > 0 && header->max_timestamp > segment->largest_timestamp) {
        segment->largest_timestamp = header->max_timestamp;
        segment->largest_timestamp_offset = last_offset;
    }
    if (due) {
        uint8_t entry[OFFSET_ENTRY_BYTES];
        offset_entry_write(entry, (struct offset_entry){relative_offset(segment, last_offset),
                                                        (int32_t)segment->size_bytes});
        sparse_index_append(&segment->offsets, entry);
        time_entry_append(segment);
        line_entry_append(segment, header->base_offset);
        segment->bytes_since_entry = 0;
    }
    if (segment->size_bytes == 0) /* A leader stamps the bytes after it has parsed them. */
        segment->first_crc =
            header->bytes != NULL ? load_be32(header->bytes + BATCH_CRC_AT) : header->crc;
    segment->headers.value += segment_header_term(header);
    segment->has_gaps |= segment_batch_has_gap(header, segment->next_offset);
    segment->bytes_since_entry += header->size;
    segment->size_bytes += header->size;
    segment->text_bytes += text_bytes;
    segment->next_offset = last_offset + 1;
    segment_check(segment);
}

enum error segment_reserve(struct segment *segment, uint32_t count)
{
    /* The largest timestamp must be known before a smaller one could be taken for it. */
    int64_t timestamp;
    int64_t offset;
    enum error error = segment_largest_timestamp(segment, &timestamp, &offset);
    if (error == ERROR_NONE)
        error = sparse_index_reserve(&segment->offsets, &segment->place, count);
    if (error == ERROR_NONE)
        error = sparse_index_reserve(&segment->times, &segment->place, count);
    if (error == ERROR_NONE)
        error = sparse_index_reserve(&segment->lines, &segment->place, count);
    return error;
}

enum error segment_note(struct segment *segment, const struct batch_header *header,
                        int64_t text_bytes, int64_t index_interval_bytes)
{
    if (segment_flush_due(segment))
        (void)segment_flush(segment); /* Entries stay pending; the files are not needed yet. */
    uint32_t entries = entry_due(segment, index_interval_bytes) ? 1 : 0;
    enum error error = segment_reserve(segment, entries);
    if (error == ERROR_NONE)
        segment_join(segment, header, text_bytes, index_interval_bytes);
    return error;
}

/* ---- index files ---- */

bool segment_flush_due(const struct segment *segment)
{
    return sparse_index_flush_due(&segment->offsets) || sparse_index_flush_due(&segment->times) ||
           sparse_index_flush_due(&segment->lines) ||
           transaction_flush_is_urgent(&segment->aborted);
}

void segment_flush_begin(const struct segment *segment, struct segment_flush *ret_flush)
{
    ret_flush->place = segment->place;
    transaction_flush_begin(&segment->aborted, &ret_flush->aborted);
    sparse_flush_begin(&segment->offsets, &ret_flush->offsets);
    sparse_flush_begin(&segment->times, &ret_flush->times);
    sparse_flush_begin(&segment->lines, &ret_flush->lines);
}

enum error segment_flush_run(struct segment_flush *flush)
{
    /* First: a segment whose line index ends where its file does is trusted without a scan. A power
     * cut can make any entry look so, if it takes the batch behind it. */
    enum error error = transaction_flush_run(&flush->aborted, &flush->place);
    if (error == ERROR_NONE)
        error = sparse_flush_run(&flush->offsets, &flush->place);
    else
        flush->offsets.count = 0;
    if (error == ERROR_NONE)
        error = sparse_flush_run(&flush->times, &flush->place);
    else
        flush->times.count = 0;
    if (error == ERROR_NONE)
        error = sparse_flush_run(&flush->lines, &flush->place);
    else
        flush->lines.count = 0;
    return error;
}

void segment_flush_end(struct segment *segment, const struct segment_flush *flush)
{
    sparse_flush_end(&segment->offsets, &flush->offsets);
    sparse_flush_end(&segment->times, &flush->times);
    sparse_flush_end(&segment->lines, &flush->lines);
    transaction_flush_end(&segment->aborted, &flush->aborted);
}

enum error segment_flush(struct segment *segment)
{
    struct segment_flush flush;
    segment_flush_begin(segment, &flush);
    enum error error = segment_flush_run(&flush);
    segment_flush_end(segment, &flush);
    return error;
}

/* ---- the end of the file ---- */

void segment_tail_begin(const struct segment *segment, struct segment_tail *ret_tail)
{
    *ret_tail = (struct segment_tail){.file = segment->file,
                                      .position = segment->size_bytes,
                                      .torn = segment->torn,
                                      .cut_unsynced = segment->cut_unsynced};
}

enum error segment_tail_cut(struct segment_tail *tail)
{
    enum error error = ERROR_NONE;
    if (tail->torn) {
        error = storage_truncate(tail->file, tail->position);
        tail->torn = error != ERROR_NONE;
        tail->cut_unsynced = true;
    }
    /* Recovery takes a batch for whole whose every sector was written: a power cut must not leave
     * it one of this attempt's sectors and one of the last's. */
    if (error == ERROR_NONE && tail->cut_unsynced) {
        error = storage_sync(tail->file);
        tail->cut_unsynced = error != ERROR_NONE;
        tail->sync_failed = error != ERROR_NONE;
    }
    return error;
}

void segment_tail_end(struct segment *segment, const struct segment_tail *tail)
{
    segment->torn = tail->torn;
    segment->cut_unsynced = tail->cut_unsynced;
}

enum error segment_close_entries(struct segment *segment)
{
    if (segment->size_bytes == 0)
        return ERROR_NONE;
    enum error error = segment_reserve(segment, 1);
    if (error != ERROR_NONE)
        return error;
    time_entry_append(segment);
    const uint8_t *last = sparse_index_last(&segment->lines);
    if (!segment->distrusted && !segment_has_holes(segment) &&
        (last == NULL || (uint64_t)line_entry_read(last).position < segment->size_bytes))
        line_entry_append(segment, segment->next_offset);
    return ERROR_NONE;
}

enum error segment_seal(struct segment *segment)
{
    enum error error = segment_close_entries(segment);
    return error == ERROR_NONE ? segment_flush(segment) : error;
}

enum error segment_largest_timestamp(struct segment *segment, int64_t *ret_timestamp,
                                     int64_t *ret_offset)
{
    if (!segment->largest_timestamp_known) {
        enum error error = sparse_index_load(&segment->times, &segment->place);
        if (error != ERROR_NONE)
            return error;
        const uint8_t *last = sparse_index_last(&segment->times);
        struct time_entry newest =
            last == NULL ? (struct time_entry){TIMESTAMP_NONE, 0} : time_entry_read(last);
        segment->largest_timestamp = newest.timestamp;
        segment->largest_timestamp_offset = segment->place.base_offset + newest.last_offset;
        segment->largest_timestamp_known = true;
    }
    *ret_timestamp = segment->largest_timestamp;
    *ret_offset = segment->largest_timestamp_offset;
    return ERROR_NONE;
}

/* ---- cutting and removing ---- */

enum error segment_index_reset(struct segment *segment)
{
    enum error error = sparse_index_create(&segment->offsets, &segment->place);
    if (error == ERROR_NONE)
        error = sparse_index_create(&segment->times, &segment->place);
    if (error == ERROR_NONE)
        error = sparse_index_create(&segment->lines, &segment->place);
    if (error != ERROR_NONE)
        return error;
    transaction_index_reset(&segment->aborted);
    segment_holes_free(segment);
    segment->headers = (struct sum){.is_known = true};
    segment->has_gaps = false;
    segment->size_bytes = 0;
    segment->text_bytes = 0;
    segment->next_offset = segment->place.base_offset;
    segment->largest_timestamp = TIMESTAMP_NONE;
    segment->largest_timestamp_known = true;
    segment->first_timestamp = TIMESTAMP_NONE;
    segment->bytes_since_entry = 0;
    segment->indexes_unsynced = true;
    return ERROR_NONE;
}

enum error segment_is_foreign(struct segment *segment, bool *ret_foreign)
{
    uint8_t entry[LINE_ENTRY_BYTES];
    bool found = false;
    enum error error = sparse_index_first(&segment->lines, &segment->place, entry, &found);
    /* A power cut may leave zeros of an entry. */
    *ret_foreign = error == ERROR_NOT_FOUND ||
                   (error == ERROR_NONE && found && line_entry_read(entry).first_offset == -1 &&
                    line_entry_read(entry).position == 0);
    return error == ERROR_NOT_FOUND || error == ERROR_MALFORMED ? ERROR_NONE : error;
}

enum error segment_mark_foreign(struct segment *segment)
{
    ASSERT(segment->size_bytes == 0);
    enum error error = sparse_index_reserve(&segment->lines, &segment->place, 1);
    if (error != ERROR_NONE)
        return error;
    uint8_t entry[LINE_ENTRY_BYTES];
    line_entry_write(entry, (struct line_entry){.first_offset = -1});
    sparse_index_append(&segment->lines, entry);
    return ERROR_NONE;
}

enum error segment_truncate(struct segment *segment, uint64_t position, int64_t text_bytes,
                            int64_t next_offset)
{
    ASSERT(position <= segment->size_bytes);
    int64_t relative = next_offset - segment->place.base_offset;
    struct sum headers = {0};
    enum error error = segment_wake(segment);
    if (error == ERROR_NONE)
        error = segment_headers_below(segment, position, &headers);
    /* Indexes first: an entry beyond the file would be worse than one too few. */
    if (error == ERROR_NONE)
        error = sparse_index_truncate(&segment->offsets, &segment->place, OFFSET_KEY_POSITION,
                                      (int64_t)position);
    if (error == ERROR_NONE)
        error = sparse_index_truncate(&segment->times, &segment->place, TIME_KEY_OFFSET, relative);
    if (error == ERROR_NONE)
        error = sparse_index_truncate(&segment->lines, &segment->place, LINE_KEY_POSITION,
                                      (int64_t)position);
    if (error == ERROR_NONE)
        error = storage_truncate(segment->file, position);
    if (error != ERROR_NONE)
        return error;
    segment_holes_cut(segment, position);
    segment->headers = headers;
    segment->preallocated_end = 0;
    segment->size_bytes = position;
    segment->text_bytes = text_bytes;
    segment->next_offset = next_offset;
    segment->torn = false;
    segment->unsynced = true;
    segment_check(segment);
    error = segment_learn_tail(segment);
    segment->has_gaps = (position > 0 && segment->has_gaps) || segment->next_offset != next_offset;
    segment->next_offset = next_offset; /* Offsets may be missing before it. */
    return error;
}

enum error segment_clear(struct segment *segment)
{
    enum error error = transaction_index_truncate(&segment->aborted, &segment->place, 0);
    if (error == ERROR_NONE)
        error = segment_truncate(segment, 0, 0, segment->place.base_offset);
    return error;
}

enum error segment_index_sync(struct segment *segment)
{
    enum error error = sparse_index_sync(&segment->offsets, &segment->place);
    if (error == ERROR_NONE)
        error = sparse_index_sync(&segment->times, &segment->place);
    if (error == ERROR_NONE)
        error = sparse_index_sync(&segment->lines, &segment->place);
    return error;
}

bool segment_index_is_empty(const struct segment *segment)
{
    return sparse_index_is_empty(&segment->offsets) && sparse_index_is_empty(&segment->times) &&
           sparse_index_is_empty(&segment->lines);
}

bool segment_index_unsynced(const struct segment *segment)
{
    return segment->offsets.unsynced || segment->times.unsynced || segment->lines.unsynced;
}

static enum error file_rename(const struct file_place *place, int which, const char *from_suffix,
                              const char *to_suffix)
{
    char from[FILE_PATH_BYTES];
    char to[FILE_PATH_BYTES];
    char suffix[32];
    (void)snprintf(suffix, sizeof suffix, "%s%s", segment_suffixes[which], from_suffix);
    file_path(place, suffix, from);
    (void)snprintf(suffix, sizeof suffix, "%s%s", segment_suffixes[which], to_suffix);
    file_path(place, suffix, to);
    return storage_rename(place->storage, from, to);
}

enum error segment_rename_deleted(const struct file_place *place)
{
    /* The .log file first: what is left without it is removed when the log is opened. */
    for (int i = 0; i < SEGMENT_SUFFIXES; i++) {
        enum error error = file_rename(place, i, "", DELETED_SUFFIX);
        if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
            return error;
    }
    return ERROR_NONE;
}

/* The .log file, which is the first, says that all of them were renamed. Only it must be there. */
static enum error files_rename(const struct file_place *place, const char *from, const char *to)
{
    for (int i = SEGMENT_SUFFIXES; i > 0; i--) {
        enum error error = file_rename(place, i - 1, from, to);
        if (error != ERROR_NONE && (error != ERROR_NOT_FOUND || i == 1))
            return error;
    }
    return ERROR_NONE;
}

enum error segment_rename_cleaned(const struct file_place *place)
{
    return files_rename(place, CLEANED_SUFFIX, SWAP_SUFFIX);
}

enum error segment_rename_swap(const struct file_place *place)
{
    return files_rename(place, SWAP_SUFFIX, "");
}

enum error segment_remove_files(const struct file_place *place, const char *suffix)
{
    enum error first_error = ERROR_NONE;
    for (int i = 0; i < SEGMENT_SUFFIXES; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "%s%s", segment_suffixes[i], suffix);
        enum error error = file_remove(place, name);
        if (first_error == ERROR_NONE)
            first_error = error;
    }
    return first_error;
}
