/* SPDX-License-Identifier: Apache-2.0 */
/* Reading a piece, which comes from outside: its description, and its payload (piece_format.h). */
#include "log/piece_format.h"

#include "base/memory.h"
#include "base/search.h"

#include <stdlib.h>
#include <string.h>

enum { INDEX_INTERVAL_BYTES = 8192 };

/* ---- the description ---- */

void log_piece_encode(const struct log_piece *piece, uint8_t ret_bytes[LOG_PIECE_BYTES])
{
    memcpy(ret_bytes, &piece->generation, UUID_BYTES);
    memcpy(ret_bytes + 16, &piece->id, UUID_BYTES);
    store_be32(ret_bytes + 32, piece->object_bytes);
    store_be32(ret_bytes + 36, piece->batch_bytes);
    store_be64(ret_bytes + 40, (uint64_t)piece->base_offset);
    store_be64(ret_bytes + 48, (uint64_t)piece->end_offset);
    store_be64(ret_bytes + 56, (uint64_t)piece->text_bytes);
    store_be64(ret_bytes + 64, (uint64_t)piece->aborted_text_bytes);
    store_be64(ret_bytes + 72, (uint64_t)piece->largest_timestamp);
    store_be32(ret_bytes + 80, (uint32_t)piece->last_epoch);
}

bool log_piece_is_sound(const struct log_piece *piece)
{
    return piece->base_offset >= 0 && piece->end_offset > piece->base_offset &&
           piece->batch_bytes > 0 && piece->batch_bytes <= PIECE_BATCH_BYTES_MAX &&
           piece->aborted_text_bytes >= 0 && piece->text_bytes >= piece->aborted_text_bytes &&
           piece->text_bytes <= PIECE_TEXT_MAX && piece->largest_timestamp >= -1 &&
           piece->last_epoch >= -1;
}

bool log_piece_decode(const uint8_t bytes[LOG_PIECE_BYTES], struct log_piece *ret_piece)
{
    *ret_piece = (struct log_piece){.object_bytes = load_be32(bytes + 32),
                                    .batch_bytes = load_be32(bytes + 36),
                                    .base_offset = (int64_t)load_be64(bytes + 40),
                                    .end_offset = (int64_t)load_be64(bytes + 48),
                                    .text_bytes = (int64_t)load_be64(bytes + 56),
                                    .aborted_text_bytes = (int64_t)load_be64(bytes + 64),
                                    .largest_timestamp = (int64_t)load_be64(bytes + 72),
                                    .last_epoch = (int32_t)load_be32(bytes + 80)};
    memcpy(&ret_piece->generation, bytes, UUID_BYTES);
    memcpy(&ret_piece->id, bytes + 16, UUID_BYTES);
    return log_piece_is_sound(ret_piece) && ret_piece->object_bytes >= ret_piece->batch_bytes;
}

/* ---- aborted transactions ---- */

static int by_producer(const void *left, const void *right)
{
    const struct log_aborted *a = left;
    const struct log_aborted *b = right;
    if (a->producer_id != b->producer_id)
        return a->producer_id < b->producer_id ? -1 : 1;
    return (a->last_offset > b->last_offset) - (a->last_offset < b->last_offset);
}

void piece_aborted_sort(struct log_aborted *aborted, uint32_t count)
{
    if (count > 1)
        qsort(aborted, count, sizeof *aborted, by_producer);
}

int64_t piece_abort_marker(const struct log_aborted *sorted, uint32_t count,
                           const struct batch_header *header)
{
    if (!batch_is_transactional(header) || batch_is_control(header))
        return -1;
    const struct log_aborted wanted = {header->producer_id, 0, header->base_offset};
    uint32_t at = lower_bound(i, 0, count, by_producer(&sorted[i], &wanted) < 0);
    bool is_aborted = at < count && sorted[at].producer_id == header->producer_id &&
                      sorted[at].first_offset <= batch_last_offset(header);
    return is_aborted ? sorted[at].last_offset : -1;
}

/* ---- the payload ---- */

struct piece_parts {
    const uint8_t *texts;
    const uint8_t *aborted;
    const uint8_t *epochs;
    struct slice producers;
    uint32_t batch_count;
    uint32_t aborted_count;
    uint32_t epoch_count;
};

static enum error parts_find(const struct log_piece *piece, struct slice payload,
                             struct piece_parts *parts)
{
    if (!log_piece_is_sound(piece) || payload.size < PIECE_FOOTER_BYTES)
        return ERROR_CORRUPT_MESSAGE;
    const uint8_t *footer = payload.data + payload.size - PIECE_FOOTER_BYTES;
    uint32_t version = load_be32(footer + 16);
    if (version != PIECE_VERSION)
        return version > PIECE_VERSION && version <= UINT8_MAX ? ERROR_UNSUPPORTED_VERSION
                                                               : ERROR_CORRUPT_MESSAGE;
    *parts = (struct piece_parts){.batch_count = load_be32(footer),
                                  .aborted_count = load_be32(footer + 4),
                                  .epoch_count = load_be32(footer + 8)};
    uint64_t aborted_at = piece->batch_bytes + (uint64_t)parts->batch_count * PIECE_TEXT_BYTES;
    uint64_t epochs_at = aborted_at + (uint64_t)parts->aborted_count * PIECE_ABORTED_BYTES;
    uint64_t producers_at = epochs_at + (uint64_t)parts->epoch_count * PIECE_EPOCH_BYTES;
    uint32_t producer_bytes = load_be32(footer + 12);
    if (producers_at + producer_bytes + PIECE_FOOTER_BYTES != payload.size)
        return ERROR_CORRUPT_MESSAGE;
    parts->texts = payload.data + piece->batch_bytes;
    parts->aborted = payload.data + aborted_at;
    parts->epochs = payload.data + epochs_at;
    parts->producers = slice_from(payload.data + producers_at, producer_bytes);
    return ERROR_NONE;
}

static enum error epochs_read(const struct log_piece *piece, const struct piece_parts *parts,
                              struct epoch_cache *epochs)
{
    struct epoch_entry last = {-1, -1};
    epochs->count = 0;
    for (uint32_t i = 0; i < parts->epoch_count; i++) {
        const uint8_t *at = parts->epochs + (size_t)i * PIECE_EPOCH_BYTES;
        struct epoch_entry entry = {(int32_t)load_be32(at), (int64_t)load_be64(at + 4)};
        if (entry.epoch <= last.epoch || entry.start_offset <= last.start_offset ||
            entry.start_offset >= piece->end_offset)
            return ERROR_CORRUPT_MESSAGE;
        enum error error = epoch_cache_assign(epochs, entry.epoch, entry.start_offset);
        if (error != ERROR_NONE)
            return error;
        last = entry;
    }
    return ERROR_NONE;
}

static enum error producers_read(const struct log_piece *piece, const struct piece_parts *parts,
                                 struct producer_state *producers)
{
    producer_state_clear(producers);
    enum error error =
        producer_snapshot_parse(parts->producers.data, parts->producers.size, producers);
    for (uint32_t i = 0; error == ERROR_NONE && i < producers->capacity; i++) {
        const struct producer *producer = &producers->table[i];
        if (producer->id != PRODUCER_ID_NONE &&
            (producer_last_offset(producer) >= piece->end_offset ||
             producer->transaction_start_offset >= piece->end_offset))
            error = ERROR_MALFORMED;
    }
    return error == ERROR_MALFORMED ? ERROR_CORRUPT_MESSAGE : error;
}

static struct log_aborted aborted_entry(const struct piece_parts *parts, uint32_t index)
{
    const uint8_t *at = parts->aborted + (size_t)index * PIECE_ABORTED_BYTES;
    return (struct log_aborted){(int64_t)load_be64(at), (int64_t)load_be64(at + 8),
                                (int64_t)load_be64(at + 16)};
}

/* Fills the segment's index, and `sorted` for piece_abort_marker. */
static enum error aborted_read(const struct piece_parts *parts, struct transaction_index *index,
                               struct log_aborted *sorted)
{
    struct log_aborted later = {.first_offset = INT64_MAX, .last_offset = INT64_MAX};
    for (uint32_t i = parts->aborted_count; i-- > 0;) {
        struct log_aborted one = aborted_entry(parts, i);
        if (one.producer_id < 0 || one.first_offset < 0 || one.last_offset < one.first_offset ||
            one.last_offset >= later.last_offset)
            return ERROR_CORRUPT_MESSAGE;
        sorted[i] = later;
        later.last_offset = one.last_offset;
        if (one.first_offset < later.first_offset)
            later.first_offset = one.first_offset;
    }
    for (uint32_t i = 0; i < parts->aborted_count; i++) {
        struct log_aborted one = aborted_entry(parts, i);
        /* A search ends at an entry whose stable offset says that no later one begins earlier. */
        struct transaction_entry entry = {one.producer_id, one.first_offset, one.last_offset,
                                          sorted[i].first_offset};
        enum error error = transaction_index_add(index, &entry);
        if (error != ERROR_NONE)
            return error;
        sorted[i] = one;
    }
    piece_aborted_sort(sorted, parts->aborted_count);
    return ERROR_NONE;
}

enum error piece_aborted_read(const struct log_piece *piece, struct slice payload,
                              struct log_aborted **ret_sorted, uint32_t *ret_count)
{
    struct piece_parts parts;
    enum error error = parts_find(piece, payload, &parts);
    if (error != ERROR_NONE)
        return error;
    struct log_aborted *sorted = memory_allocate_array(parts.aborted_count + 1, sizeof *sorted);
    if (sorted == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < parts.aborted_count; i++)
        sorted[i] = aborted_entry(&parts, i);
    piece_aborted_sort(sorted, parts.aborted_count);
    *ret_sorted = sorted;
    *ret_count = parts.aborted_count;
    return ERROR_NONE;
}

static enum error batch_add(struct piece_file *file, const struct batch_header *header,
                            uint32_t text, int64_t abort_marker)
{
    struct segment *segment = file->segment;
    bool is_aborted = abort_marker >= 0;
    if (segment->size_bytes == 0 && header->base_offset >= 0) /* Not always the piece's base. */
        segment->place.base_offset = segment->next_offset = header->base_offset;
    if (header->base_offset < segment->next_offset || header->last_offset_delta < 0 ||
        header->base_offset > INT64_MAX - INT32_MAX - 1 ||
        batch_last_offset(header) - segment->place.base_offset > INT32_MAX ||
        header->record_count < 0 || header->record_count - 1 > header->last_offset_delta)
        return ERROR_CORRUPT_MESSAGE;
    enum error error = segment_reserve(segment, 1);
    if (error == ERROR_NONE && is_aborted)
        error = committed_text_reserve(&file->log.committed, 1);
    if (error != ERROR_NONE)
        return error;
    if (is_aborted) {
        struct waiting_run run = {.run = {header->base_offset, segment->place.base_offset,
                                          segment->size_bytes, segment->size_bytes + header->size,
                                          segment->text_bytes, segment->text_bytes + text},
                                  .marker_offset = abort_marker,
                                  .is_aborted = true};
        committed_text_add(&file->log.committed, &run);
    } else {
        committed_text_settle(&file->log.committed, INT64_MAX); /* The last run is whole. */
    }
    if (!batch_is_control(header)) {
        file->records[LOG_VIEW_ALL] += header->record_count;
        file->records[LOG_VIEW_COMMITTED] += is_aborted ? 0 : header->record_count;
    }
    segment_join(segment, header, text, INDEX_INTERVAL_BYTES);
    return ERROR_NONE;
}

static enum error batches_read(struct piece_file *file, const struct log_piece *piece,
                               const uint8_t *batches, const struct piece_parts *parts,
                               const struct log_aborted *sorted)
{
    const struct segment *segment = file->segment;
    struct committed_text *committed = &file->log.committed;
    struct batch_header header = {0};
    for (uint32_t i = 0; i < parts->batch_count; i++) {
        if (batch_header_read(batches + segment->size_bytes,
                              piece->batch_bytes - (size_t)segment->size_bytes,
                              &header) != ERROR_NONE)
            return ERROR_CORRUPT_MESSAGE;
        enum error error =
            batch_add(file, &header, load_be32(parts->texts + (size_t)i * PIECE_TEXT_BYTES),
                      piece_abort_marker(sorted, parts->aborted_count, &header));
        if (error != ERROR_NONE)
            return error;
        if (segment->next_offset <= piece->base_offset)
            return ERROR_CORRUPT_MESSAGE;
    }
    committed_text_settle(committed, INT64_MAX);
    if (committed_text_limit(committed) != NULL)
        return ERROR_OUT_OF_MEMORY;
    bool agrees = segment->size_bytes == piece->batch_bytes &&
                  segment->next_offset == piece->end_offset &&
                  segment->text_bytes == piece->text_bytes &&
                  committed->left_out == piece->aborted_text_bytes &&
                  segment->largest_timestamp == piece->largest_timestamp &&
                  (header.leader_epoch < 0 ? -1 : header.leader_epoch) == piece->last_epoch;
    return agrees ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
}

static struct piece_file *file_new(void)
{
    struct piece_file *file = memory_new(sizeof *file);
    struct segment *segment = segment_new(&(struct file_place){.directory = ""}, 0);
    segment->offsets.loaded = segment->times.loaded = segment->lines.loaded = true;
    segment->largest_timestamp_known = true;
    segment->is_piece = true;
    segment->piece_log = &file->log;
    file->segment = segment;
    file->log.segments = &file->segment;
    file->log.segment_count = 1;
    committed_text_init(&file->log.committed);
    return file;
}

/* All of a piece_file but the open file. */
static enum error payload_read(const struct log_piece *piece, struct slice payload,
                               struct producer_state *producers, struct epoch_cache *epochs,
                               struct piece_file **ret_file)
{
    struct piece_parts parts;
    enum error error = parts_find(piece, payload, &parts);
    if (error == ERROR_NONE)
        error = epochs_read(piece, &parts, epochs);
    if (error == ERROR_NONE)
        error = producers_read(piece, &parts, producers);
    if (error != ERROR_NONE)
        return error;
    struct piece_file *file = file_new();
    struct log_aborted *sorted = memory_allocate_array(parts.aborted_count + 1, sizeof *sorted);
    error = sorted == NULL ? ERROR_OUT_OF_MEMORY
                           : aborted_read(&parts, &file->segment->aborted, sorted);
    if (error == ERROR_NONE)
        error = batches_read(file, piece, payload.data, &parts, sorted);
    memory_free(sorted);
    if (error != ERROR_NONE) {
        piece_file_close(file);
        return error;
    }
    file->end =
        (struct log_point){piece->end_offset, file->segment, piece->batch_bytes, piece->text_bytes};
    *ret_file = file;
    return ERROR_NONE;
}

static enum error file_read(const struct log_piece *piece, struct slice payload,
                            struct piece_file **ret_file)
{
    struct producer_state producers = {0};
    struct epoch_cache epochs = {0};
    enum error error = payload_read(piece, payload, &producers, &epochs, ret_file);
    producer_state_done(&producers);
    epoch_cache_done(&epochs);
    return error;
}

enum error piece_end_read(const struct log_piece *piece, struct slice payload,
                          struct producer_state *producers, struct epoch_cache *epochs)
{
    struct piece_file *file = NULL;
    enum error error = payload_read(piece, payload, producers, epochs, &file);
    piece_file_close(file);
    return error;
}

enum error log_piece_check(const struct log_piece *piece, struct slice payload)
{
    struct piece_file *file = NULL;
    enum error error = file_read(piece, payload, &file);
    piece_file_close(file);
    return error;
}

/* ---- a downloaded piece ---- */

enum error piece_file_open(struct storage *storage, const char *path, const struct log_piece *piece,
                           struct slice payload, struct piece_file **ret_file)
{
    struct piece_file *file = NULL;
    enum error error = file_read(piece, payload, &file);
    if (error == ERROR_NONE)
        error =
            storage_open(storage, path, STORAGE_WRITE | STORAGE_ONE_OF_MANY, &file->segment->file);
    if (error != ERROR_NONE) {
        piece_file_close(file);
        return error;
    }
    *ret_file = file;
    return ERROR_NONE;
}

bool piece_file_is_pinned(const struct piece_file *file)
{
    return atomic_load(&file->segment->references) > 1;
}

bool piece_file_is_damaged(const struct piece_file *file)
{
    return file->segment->distrusted;
}

void piece_file_close(struct piece_file *file)
{
    if (file == NULL)
        return;
    file->segment->piece_log = NULL;
    segment_unref(file->segment);
    committed_text_done(&file->log.committed);
    memory_free(file->log.recent);
    memory_free(file);
}
