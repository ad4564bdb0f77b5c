/* SPDX-License-Identifier: Apache-2.0 */
/* The list of a log's pieces on disk.
 *
 *   topicfs.pieces  | header | header | record | record | ...     each header in 4096 bytes
 *   header          "TFSP", uint32 CRC-32C, the fields of header_write as int64
 *   record          a piece as log_piece_encode writes it, uint32 CRC-32C
 *
 * A change appends records, syncs them, and then overwrites the older header. So a crash leaves the
 * list as it was or as it was to be. The file is written anew when most of its records are dead.
 * It counts only while partition.metadata has the mark, which is set last and removed first. */
#include "log/tier_state.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/reserve_file.h"

#include <string.h>

enum {
    FILE_VERSION = 1,
    HEADER_FIELDS = 16,
    HEADER_BYTES = 8 + 8 * HEADER_FIELDS,
    HEADER_ROOM = 4096,
    RECORDS_AT = 2 * HEADER_ROOM,
    RECORD_BYTES = LOG_PIECE_BYTES + 4,
    RECORDS_MAX = 2 * TIER_PIECES_MAX + 64,
    DEAD_RECORDS_MIN = 64,
};

static const char magic[4] = {'T', 'F', 'S', 'P'};

struct tier_header {
    uint64_t sequence;
    uint32_t first;
    uint32_t count;
    struct tier_range range;
};

static void header_write(uint8_t *at, const struct tier_header *header)
{
    const struct tier_range *range = &header->range;
    const int64_t fields[HEADER_FIELDS] = {FILE_VERSION,
                                           (int64_t)header->sequence,
                                           header->first,
                                           header->count,
                                           range->start.offset,
                                           range->is_exact,
                                           range->local_start,
                                           range->start.batch.bytes,
                                           range->start.batch.text,
                                           range->start.batch.left_out,
                                           range->start.record.bytes,
                                           range->start.record.text,
                                           range->start.record.left_out,
                                           range->border.bytes,
                                           range->border.text,
                                           range->border.left_out};
    memcpy(at, magic, sizeof magic);
    for (size_t i = 0; i < HEADER_FIELDS; i++)
        store_be64(at + 8 + 8 * i, (uint64_t)fields[i]);
    store_be32(at + 4, crc32c(0, at + 8, HEADER_BYTES - 8));
}

static bool header_read(const uint8_t *at, struct tier_header *ret_header)
{
    int64_t fields[HEADER_FIELDS];
    if (memcmp(at, magic, sizeof magic) != 0 ||
        load_be32(at + 4) != crc32c(0, at + 8, HEADER_BYTES - 8))
        return false;
    for (size_t i = 0; i < HEADER_FIELDS; i++) {
        fields[i] = (int64_t)load_be64(at + 8 + 8 * i);
        if (fields[i] < 0)
            return false;
    }
    if (fields[0] != FILE_VERSION || fields[2] > RECORDS_MAX || fields[3] > TIER_PIECES_MAX)
        return false;
    *ret_header = (struct tier_header){.sequence = (uint64_t)fields[1],
                                       .first = (uint32_t)fields[2],
                                       .count = (uint32_t)fields[3],
                                       .range = {.start = {fields[4],
                                                           {fields[7], fields[8], fields[9]},
                                                           {fields[10], fields[11], fields[12]}},
                                                 .is_exact = fields[5] != 0,
                                                 .local_start = fields[6],
                                                 .border = {fields[13], fields[14], fields[15]}}};
    return true;
}

/* ---- storing ---- */

bool log_tier_store_due(const struct log *log)
{
    const struct log_tier *tier = log->tier;
    if (tier == NULL || tier->is_lost)
        return false;
    return tier->count == 0 ? tier->is_marked : tier->is_dirty || !tier->is_appendable;
}

enum error log_tier_store_begin(struct log *log, const struct tier_range *range, uint32_t more,
                                struct tier_store *ret_store)
{
    struct log_tier *tier = log->tier;
    bool replaces = tier->is_stale && more > 0;
    uint32_t kept = tier->is_lost || replaces ? 0 : tier->count;
    struct tier_header header = {tier->sequence + 1, tier->file_first, kept + more,
                                 range != NULL ? *range : tier->range};
    struct tier_store store = {.place = {log->storage, log->directory, header.range.local_start},
                               .topic_id = log->topic_id,
                               .kind = TIER_STORE_REMOVE};
    if (header.count == 0) {
        *ret_store = store;
        return ERROR_NONE;
    }
    if (uuid_is_zero(&log->topic_id)) /* Such a log has no partition.metadata. */
        return ERROR_INCONSISTENT_TOPIC_ID;
    bool appends = tier->is_appendable && !replaces &&
                   (header.first < DEAD_RECORDS_MIN || header.first < kept);
    uint32_t written = appends ? more : header.count;
    size_t records_from = appends ? HEADER_BYTES : RECORDS_AT;
    store.kind = appends ? TIER_STORE_APPEND : TIER_STORE_WHOLE;
    store.size = records_from + (size_t)written * RECORD_BYTES;
    store.bytes = memory_allocate(store.size);
    if (store.bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    store.header_at = header.sequence % 2 * HEADER_ROOM;
    store.records_at = RECORDS_AT + (uint64_t)(header.first + kept) * RECORD_BYTES;
    if (!appends) {
        header.first = 0;
        header_write(store.bytes + HEADER_ROOM, &header);
    }
    header_write(store.bytes, &header);
    for (uint32_t i = 0; i < written; i++) {
        uint8_t *at = store.bytes + records_from + (size_t)i * RECORD_BYTES;
        log_piece_encode(&tier->pieces[tier->count + more - written + i], at);
        store_be32(at + LOG_PIECE_BYTES, crc32c(0, at, LOG_PIECE_BYTES));
    }
    tier->sequence = header.sequence;
    tier->file_first = header.first;
    tier->is_dirty = false;
    tier->is_marked = true;
    *ret_store = store;
    return ERROR_NONE;
}

static enum error file_append(const struct tier_store *store, const char *path)
{
    struct storage_file *file;
    enum error error = storage_open(store->place.storage, path, STORAGE_WRITE, &file);
    if (error != ERROR_NONE)
        return error;
    if (store->size > HEADER_BYTES) {
        error = storage_write(file, store->records_at, store->bytes + HEADER_BYTES,
                              store->size - HEADER_BYTES);
        if (error == ERROR_NONE)
            error = storage_sync(file);
    }
    if (error == ERROR_NONE)
        error = storage_write(file, store->header_at, store->bytes, HEADER_BYTES);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    storage_close(file);
    return error;
}

static enum error store_run(const struct tier_store *store)
{
    const struct file_place *place = &store->place;
    char path[FILE_PATH_BYTES];
    file_path_in(place->directory, TIER_FILE_NAME, path);
    /* log_open judges the list by the names of the segments. */
    enum error error = storage_sync_directory(place->storage, place->directory);
    if (error != ERROR_NONE)
        return error;
    if (store->kind == TIER_STORE_REMOVE) {
        error = log_metadata_unmark(place);
        if (error == ERROR_NONE) /* Without the mark it is in nobody's way. */
            (void)storage_remove(place->storage, path);
        return error;
    }
    /* Nothing else will tell of the producers whose batches are below the local start. */
    error = producer_snapshot_sync(place->storage, place->directory, place->base_offset);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    if (store->kind == TIER_STORE_APPEND)
        return file_append(store, path);
    error = storage_write_whole(place->storage, path, store->bytes, store->size);
    return error == ERROR_NONE ? log_metadata_mark(place, &store->topic_id) : error;
}

/* The daemon fills the reserve again once the disk has room. */
static bool reserve_take(struct storage *storage)
{
    struct storage_file *file = NULL;
    uint64_t size = 0;
    bool is_taken = storage_open(storage, RESERVE_FILE_NAME, STORAGE_WRITE, &file) == ERROR_NONE &&
                    storage_size(file, &size) == ERROR_NONE && size > 0 &&
                    storage_truncate(file, 0) == ERROR_NONE;
    storage_close(file);
    return is_taken;
}

void tier_store_run(struct tier_store *store)
{
    if (store->kind == TIER_STORE_NONE)
        return;
    store->error = store_run(store);
    /* No segment can go before the list is stored, so a full disk would stay full. */
    if ((store->error == ERROR_DISK_FULL || store->error == ERROR_DISK_QUOTA) &&
        reserve_take(store->place.storage))
        store->error = store_run(store);
}

enum error log_tier_store_end(struct log *log, struct tier_store *store)
{
    memory_free(store->bytes);
    store->bytes = NULL;
    if (store->kind == TIER_STORE_NONE)
        return ERROR_NONE;
    bool is_stored = store->error == ERROR_NONE;
    log->tier->is_appendable = is_stored && store->kind != TIER_STORE_REMOVE;
    if (is_stored && store->kind == TIER_STORE_REMOVE)
        log->tier->is_marked = false;
    return store->error;
}

enum error log_tier_store(struct log *log, const struct tier_range *range, uint32_t more)
{
    struct tier_store store;
    enum error error = log_tier_store_begin(log, range, more, &store);
    if (error != ERROR_NONE)
        return error;
    tier_store_run(&store);
    return log_tier_store_end(log, &store);
}

/* ---- loading ---- */

/* MALFORMED. */
static enum error file_parse(struct log *log, const uint8_t *bytes, size_t size)
{
    struct tier_header header, other;
    if (size < RECORDS_AT)
        return ERROR_MALFORMED;
    bool is_sound = header_read(bytes, &header);
    if (header_read(bytes + HEADER_ROOM, &other) && (!is_sound || other.sequence > header.sequence))
        header = other;
    else if (!is_sound)
        return ERROR_MALFORMED;
    if ((size - RECORDS_AT) / RECORD_BYTES < (size_t)header.first + header.count)
        return ERROR_MALFORMED;
    enum error error = log_tier_reserve(log, header.count);
    if (error != ERROR_NONE)
        return error;
    struct log_tier *tier = log->tier;
    for (uint32_t i = 0; i < header.count; i++) {
        const uint8_t *at = bytes + RECORDS_AT + ((size_t)header.first + i) * RECORD_BYTES;
        if (load_be32(at + LOG_PIECE_BYTES) != crc32c(0, at, LOG_PIECE_BYTES))
            return ERROR_MALFORMED;
        (void)log_piece_decode(at, &tier->pieces[i]); /* They are checked together. */
    }
    if (!tier_pieces_follow(tier->pieces, header.count) ||
        !tier_range_fits(&header.range, tier->pieces, header.count))
        return ERROR_MALFORMED;
    tier_extend(tier, header.count);
    tier->range = header.range;
    tier->sequence = header.sequence;
    tier->file_first = header.first;
    tier->is_appendable = true;
    return ERROR_NONE;
}

/* Nothing says any more where the log starts, but for the checkpoint, which is never too high. The
 * offsets up to the first segment become one piece that cannot be read. Its one byte of text makes
 * readers of files meet the error too. */
static enum error list_lose(struct log *log, const char *path, int64_t start, int64_t local_start)
{
    struct log_tier *tier = log->tier;
    if (tier->count > 0 && tier->range.start.offset > start)
        start = tier->range.start.offset;
    tier_drop(tier, tier->count);
    if (start < local_start) {
        tier->pieces[0] = (struct log_piece){.base_offset = start,
                                             .end_offset = local_start,
                                             .text_bytes = 1,
                                             .largest_timestamp = TIMESTAMP_NONE};
        tier->range = (struct tier_range){
            .start.offset = start, .local_start = local_start, .border.text = 1};
        tier_extend(tier, 1);
        tier->is_lost = true;
    }
    /* A later segment might happen to fit the file. */
    enum error error = storage_remove(log->storage, path);
    if (error == ERROR_NONE || error == ERROR_NOT_FOUND)
        error = storage_sync_directory(log->storage, log->directory);
    return error == ERROR_NONE && !tier->is_lost ? log_tier_store(log, NULL, 0) : error;
}

enum error log_tier_load(struct log *log, int64_t start_offset, bool has_list,
                         struct log_listing *listing)
{
    char path[FILE_PATH_BYTES];
    char *bytes = NULL;
    size_t size;
    file_path_in(log->directory, TIER_FILE_NAME, path);
    enum error error = log_tier_reserve(log, 1);
    if (error != ERROR_NONE)
        return error;
    log->tier->is_marked = true;
    error = storage_read_whole(log->storage, path, RECORDS_AT + (size_t)RECORDS_MAX * RECORD_BYTES,
                               &bytes, &size);
    if (error == ERROR_NONE) {
        error = file_parse(log, (const uint8_t *)bytes, size);
        memory_free(bytes);
    }
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND && error != ERROR_MALFORMED &&
        error != ERROR_TOO_LARGE)
        return error;
    /* Without a list of segments, only this file shows that the first ones are lost. */
    if (error == ERROR_NONE && !has_list && listing->count > 0 &&
        start_offset < listing->bases[0] && log->tier->range.local_start < listing->bases[0])
        log_listing_insert(listing, log->tier->range.local_start);
    uint32_t below = 0;
    while (below < listing->count &&
           (error != ERROR_NONE || listing->bases[below] != log->tier->range.local_start))
        below++;
    if (below == listing->count)
        return list_lose(log, path, start_offset > 0 ? start_offset : 0,
                         listing->count > 0 ? listing->bases[0] : 0);
    for (uint32_t i = 0; error == ERROR_NONE && i < below; i++) {
        error = segment_remove_files(
            &(struct file_place){log->storage, log->directory, listing->bases[i]}, "");
        log->directory_unsynced = true;
    }
    listing->count -= below;
    memmove(listing->bases, listing->bases + below, listing->count * sizeof *listing->bases);
    return error;
}
