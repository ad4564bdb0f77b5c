/* SPDX-License-Identifier: Apache-2.0 */
/* When a segment's gaps are stored, and when the stored ones are believed. */
#include "log/abort_index.h"

#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/check/segment_check.h"
#include "log/log_state.h"

#include <string.h>
#include <sys/param.h>

enum {
    MAGIC_BYTES = 8,
    CRC_AT = 80,
    HEADER_BYTES = CRC_AT + 4,
    GAP_BYTES = 36,
    CHUNK_GAPS = 1 << 15, /* The file is read and written in such parts. */
};

static const uint8_t magic[MAGIC_BYTES] = {'T', 'F', 'S', 'A', 'B', 'R', 'T', '1'};

struct header {
    uint64_t era;
    int64_t base_offset;
    int64_t next_offset;
    int64_t text_bytes;
    uint32_t size;
    struct sum headers;
    int64_t first_offset;
    int64_t end_offset;
    uint32_t aborted_sum;
    uint32_t count;
    uint32_t sum;
};

/* ---- the bytes ---- */

static void header_encode(const struct header *header, uint8_t *at)
{
    memcpy(at, magic, MAGIC_BYTES);
    store_be64(at + 8, header->era);
    store_be64(at + 16, (uint64_t)header->base_offset);
    store_be64(at + 24, (uint64_t)header->next_offset);
    store_be64(at + 32, (uint64_t)header->text_bytes);
    store_be32(at + 40, header->size);
    store_be32(at + 44, header->headers.value);
    store_be32(at + 48, header->headers.is_known);
    store_be64(at + 52, (uint64_t)header->first_offset);
    store_be64(at + 60, (uint64_t)header->end_offset);
    store_be32(at + 68, header->aborted_sum);
    store_be32(at + 72, header->count);
    store_be32(at + 76, header->sum);
    store_be32(at + CRC_AT, crc32c(0, at, CRC_AT));
}

static bool header_decode(const uint8_t *at, struct header *ret_header)
{
    *ret_header =
        (struct header){.era = load_be64(at + 8),
                        .base_offset = (int64_t)load_be64(at + 16),
                        .next_offset = (int64_t)load_be64(at + 24),
                        .text_bytes = (int64_t)load_be64(at + 32),
                        .size = load_be32(at + 40),
                        .headers = {.value = load_be32(at + 44), .is_known = load_be32(at + 48)},
                        .first_offset = (int64_t)load_be64(at + 52),
                        .end_offset = (int64_t)load_be64(at + 60),
                        .aborted_sum = load_be32(at + 68),
                        .count = load_be32(at + 72),
                        .sum = load_be32(at + 76)};
    return memcmp(at, magic, MAGIC_BYTES) == 0 && load_be32(at + CRC_AT) == crc32c(0, at, CRC_AT);
}

static void gap_encode(const struct text_gap *gap, uint8_t *at)
{
    const struct text_run *run = &gap->run;
    store_be32(at, (uint32_t)(run->offset - run->segment_base));
    store_be32(at + 4, (uint32_t)run->position);
    store_be32(at + 8, (uint32_t)(run->position_end - run->position));
    store_be64(at + 12, (uint64_t)gap->marker_offset);
    store_be64(at + 20, (uint64_t)run->text);
    store_be64(at + 28, (uint64_t)(run->text_end - run->text));
}

/* `gap` is the one before, and becomes this one. False: it cannot follow that one. */
static bool gap_decode(const uint8_t *at, const struct header *header, struct text_gap *gap)
{
    struct text_run before = gap->run, *run = &gap->run;
    uint64_t text = load_be64(at + 20), text_size = load_be64(at + 28);
    if (load_be32(at) >= header->end_offset - header->base_offset ||
        text > (uint64_t)header->text_bytes || text_size > (uint64_t)header->text_bytes - text)
        return false;
    run->offset = header->base_offset + load_be32(at);
    run->position = load_be32(at + 4);
    run->position_end = run->position + load_be32(at + 8);
    run->text = (int64_t)text;
    run->text_end = (int64_t)(text + text_size);
    gap->marker_offset = (int64_t)load_be64(at + 12);
    return run->offset > before.offset && gap->marker_offset > run->offset &&
           gap->marker_offset < INT64_MAX && run->position >= before.position_end &&
           run->position_end > run->position && run->position_end <= header->size &&
           run->text >= before.text_end;
}

/* ---- writing ---- */

static bool is_sound(const struct segment *segment)
{
    return !segment_has_holes(segment) && !segment->distrusted && !segment->is_suspect &&
           segment->headers.state != SUM_FAILED;
}

/* False: the file needs nothing, or memory is refused. */
static bool write_make(const struct log *log, const struct segment *segment,
                       struct abort_index_mark *mark, struct abort_index_write *ret_write)
{
    int64_t base = segment->place.base_offset;
    int64_t end = MIN(committed_text_listed_end(&log->committed), segment->next_offset);
    bool is_current = mark->end_offset == end &&
                      (mark->size == segment->size_bytes || end < segment->next_offset);
    if (is_current || end <= base || !is_sound(segment) || log_aborted_first(log, base) >= end)
        return false;
    const struct gap_list *list = committed_text_list(&log->committed, base);
    uint32_t count = MIN(gap_list_count(list) - mark->count, (uint32_t)CHUNK_GAPS);
    uint8_t *bytes = memory_allocate_raw(HEADER_BYTES + (size_t)count * GAP_BYTES);
    if (bytes == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        struct text_gap gap = gap_list_at(list, mark->count + i);
        gap_encode(&gap, bytes + HEADER_BYTES + (size_t)i * GAP_BYTES);
    }
    *ret_write = (struct abort_index_write){segment->place, bytes, mark->count, count,
                                            mark->count + count == gap_list_count(list)};
    mark->count += count;
    if (!ret_write->has_header)
        return true;
    mark->end_offset = end;
    mark->size = segment->size_bytes;
    header_encode(&(struct header){.era = log->era,
                                   .base_offset = base,
                                   .next_offset = segment->next_offset,
                                   .text_bytes = segment->text_bytes,
                                   .size = (uint32_t)segment->size_bytes,
                                   .headers = segment->headers,
                                   .first_offset = MAX(base, log->text_origin),
                                   .end_offset = end,
                                   .aborted_sum = log_aborted_sum(log, segment, end),
                                   .count = mark->count,
                                   .sum = list == NULL ? 0 : list->sum},
                  bytes);
    return true;
}

void abort_index_begin(struct log *log, bool with_active, struct abort_index_write *ret_write)
{
    struct abort_index_mark *mark = &log->abort_index;
    int64_t listed_end = committed_text_listed_end(&log->committed);
    *ret_write = (struct abort_index_write){0};
    if (!with_active && mark->base_offset == log_active(log)->place.base_offset)
        return;
    for (uint32_t i = log_segment_index(log, mark->base_offset);;) {
        const struct segment *segment = log->segments[i];
        if (mark->base_offset != segment->place.base_offset)
            *mark = (struct abort_index_mark){.base_offset = segment->place.base_offset};
        int64_t next = i + 1 < log->segment_count ? log->segments[i + 1]->place.base_offset : -1;
        bool is_finished = next >= 0 && listed_end >= next;
        if (((is_finished || with_active) && write_make(log, segment, mark, ret_write)) ||
            !is_finished)
            return;
        int64_t first = log_aborted_first(log, next);
        i = log_segment_index(log, MAX(next, MIN(first, listed_end)));
    }
}

/* The header comes last, so a process that is killed leaves a file that counts. */
void abort_index_run(struct abort_index_write *write)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file = NULL;
    if (write->bytes == NULL)
        return;
    file_path(&write->place, ABORT_INDEX_SUFFIX, path);
    unsigned flags = STORAGE_WRITE | STORAGE_CREATE | (write->first == 0 ? STORAGE_TRUNCATE : 0);
    enum error error = storage_open(write->place.storage, path, flags, &file);
    if (error == ERROR_NONE && write->count > 0)
        error = storage_write(file, HEADER_BYTES + (uint64_t)write->first * GAP_BYTES,
                              write->bytes + HEADER_BYTES, (size_t)write->count * GAP_BYTES);
    if (error == ERROR_NONE && write->has_header)
        (void)storage_write(file, 0, write->bytes, HEADER_BYTES); /* See the head of the .h file. */
    storage_close(file);
    memory_free(write->bytes);
    write->bytes = NULL;
}

void abort_index_flush(struct log *log)
{
    struct abort_index_write write;
    for (abort_index_begin(log, true, &write); write.bytes != NULL;
         abort_index_begin(log, true, &write))
        abort_index_run(&write);
}

void abort_index_save(const struct log *log, const struct segment *segment,
                      struct abort_index_mark *mark)
{
    struct abort_index_write write;
    while (write_make(log, segment, mark, &write))
        abort_index_run(&write);
}

/* ---- reading ---- */

static bool fits_transactions(const struct log *log, const struct segment *segment,
                              const struct header *header)
{
    int64_t base = segment->place.base_offset;
    int64_t open = producer_state_oldest_transaction(&log->producers);
    return header->era == log->era && header->base_offset == base &&
           header->first_offset <= MAX(base, log->text_origin) && header->end_offset > base &&
           header->end_offset <= header->next_offset &&
           header->next_offset <= segment->next_offset && header->size <= segment->size_bytes &&
           (open < 0 || open >= header->end_offset) &&
           header->aborted_sum == log_aborted_sum(log, segment, header->end_offset);
}

/* Whether the segment still begins as the header says. It may have grown since. */
static enum error segment_compare(struct segment *segment, const struct header *header,
                                  bool *ret_fits)
{
    struct batch_header next;
    uint64_t position = segment->size_bytes;
    enum error error = ERROR_NONE;
    *ret_fits = false;
    if (header->size < segment->size_bytes)
        error = segment_find_offset(segment, header->next_offset, segment->size_bytes, &next,
                                    &position);
    if (error != ERROR_NONE || position != header->size)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    int64_t text;
    struct sum headers;
    error = segment_text_at(segment, position, &text);
    if (error == ERROR_NONE)
        error = segment_headers_below(segment, position, &headers);
    *ret_fits =
        error == ERROR_NONE && text == header->text_bytes &&
        (!header->headers.is_known || (headers.is_known && headers.value == header->headers.value));
    return error;
}

static enum error exactly_read(struct storage_file *file, uint64_t at, uint8_t *bytes, size_t size)
{
    size_t read;
    enum error error = storage_read(file, at, bytes, size, &read);
    return error == ERROR_NONE && read < size ? ERROR_MALFORMED : error;
}

/* The text begins with the batch of the log start, which is the visible point during the opening. A
 * gap before it would make positions negative. False: nothing is left of the run. */
static bool run_clip(const struct log *log, struct text_run *run)
{
    const struct log_point *start = &log->visible;
    if (run->segment_base != start->segment->place.base_offset)
        return run->segment_base > start->segment->place.base_offset;
    if (run->position < start->position) {
        run->offset = start->offset;
        run->position = start->position;
        run->text = start->text - start->segment->text_position;
    }
    return run->position < run->position_end;
}

static enum error gaps_read(const struct log *log, struct storage_file *file,
                            const struct header *header, struct gap_list *list)
{
    struct text_gap gap = {.run = {.offset = -1, .segment_base = header->base_offset}};
    uint32_t sum = 0;
    uint8_t *bytes = memory_allocate_raw((size_t)MIN(header->count, CHUNK_GAPS) * GAP_BYTES);
    enum error error = bytes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (uint64_t first = 0; error == ERROR_NONE && first < header->count; first += CHUNK_GAPS) {
        size_t size = (size_t)MIN(header->count - first, CHUNK_GAPS) * GAP_BYTES;
        error = exactly_read(file, HEADER_BYTES + first * GAP_BYTES, bytes, size);
        for (size_t at = 0; error == ERROR_NONE && at < size; at += GAP_BYTES) {
            bool follows = gap_decode(bytes + at, header, &gap);
            struct text_run run = gap.run;
            sum += gap_term(&run, gap.marker_offset);
            if (!follows)
                error = ERROR_MALFORMED;
            else if (run_clip(log, &run))
                error = gap_list_add(list, &run, gap.marker_offset);
        }
    }
    memory_free(bytes);
    return error == ERROR_NONE && sum != header->sum ? ERROR_MALFORMED : error;
}

static enum error file_read(const struct log *log, const struct segment *segment,
                            struct header *ret_header, struct gap_list *list)
{
    char path[FILE_PATH_BYTES];
    uint8_t bytes[HEADER_BYTES];
    struct storage_file *file;
    file_path(&segment->place, ABORT_INDEX_SUFFIX, path);
    enum error error = storage_open(log->storage, path, STORAGE_READ, &file);
    if (error != ERROR_NONE)
        return error;
    error = exactly_read(file, 0, bytes, sizeof bytes);
    if (error == ERROR_NONE && (!header_decode(bytes, ret_header) || ret_header->text_bytes < 0 ||
                                !fits_transactions(log, segment, ret_header)))
        error = ERROR_MALFORMED;
    if (error == ERROR_NONE)
        error = gaps_read(log, file, ret_header, list);
    storage_close(file);
    return error;
}

enum error abort_index_load(struct log *log, struct segment *segment,
                            struct abort_index_mark *ret_mark)
{
    struct header header = {0};
    struct gap_list list = {.segment_base = segment->place.base_offset};
    bool fits = false;
    *ret_mark = (struct abort_index_mark){.base_offset = list.segment_base};
    if (!is_sound(segment))
        return ERROR_NONE;
    enum error error = file_read(log, segment, &header, &list);
    if (error == ERROR_NONE)
        error = segment_compare(segment, &header, &fits);
    else if (!error_is_shortage(error))
        error = ERROR_NONE;
    if (fits && gap_list_count(&list) > 0)
        error = committed_text_add_list(&log->committed, &list);
    if (!fits || error != ERROR_NONE) {
        gap_list_done(&list);
        return error;
    }
    bool is_clipped = list.sum != header.sum || gap_list_count(&list) != header.count;
    *ret_mark = (struct abort_index_mark){list.segment_base, header.end_offset, header.size,
                                          is_clipped ? 0 : header.count};
    return ERROR_NONE;
}
