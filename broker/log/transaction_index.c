/* SPDX-License-Identifier: Apache-2.0 */
/* A segment's aborted transactions, in memory and in their file. */
#include "log/transaction_index.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "log/check/sum.h"

#include <sys/param.h>

enum {
    COLUMN_PRODUCER,
    COLUMN_FIRST,
    COLUMN_LAST,
    COLUMN_STABLE,
    COLUMNS,
};

enum {
    CHUNK_ENTRIES = 1 << 15,    /* The file is read and written in such parts. */
    PENDING_MAX = 1 << 12,      /* Each resume point has a copy of these. */
    FILE_ENTRIES_MAX = 1 << 26, /* No segment has room for so many markers. */
};

void transaction_index_done(struct transaction_index *index)
{
    packed_table_done(&index->entries);
    *index = (struct transaction_index){0};
}

void transaction_index_reset(struct transaction_index *index)
{
    transaction_index_done(index);
    index->is_stale = true;
}

uint32_t transaction_entry_term(const struct transaction_entry *entry)
{
    return sum_term(sum_term(entry->producer_id, entry->first_offset, 0), entry->last_offset,
                    entry->last_stable_offset);
}

struct transaction_entry transaction_index_at(const struct transaction_index *index, uint32_t at)
{
    return (struct transaction_entry){packed_table_at(&index->entries, at, COLUMN_PRODUCER),
                                      packed_table_at(&index->entries, at, COLUMN_FIRST),
                                      packed_table_at(&index->entries, at, COLUMN_LAST),
                                      packed_table_at(&index->entries, at, COLUMN_STABLE)};
}

uint32_t transaction_index_find(const struct transaction_index *index, int64_t offset)
{
    return packed_table_find(&index->entries, COLUMN_LAST, offset);
}

uint32_t transaction_index_skip(const struct transaction_index *index, uint32_t at, int64_t offset)
{
    return packed_table_skip(&index->entries, at, COLUMN_FIRST, offset);
}

enum error transaction_index_reserve(struct transaction_index *index, uint32_t count)
{
    return packed_table_reserve(&index->entries, COLUMNS, count);
}

void transaction_index_append(struct transaction_index *index,
                              const struct transaction_entry *entry)
{
    const int64_t row[COLUMNS] = {entry->producer_id, entry->first_offset, entry->last_offset,
                                  entry->last_stable_offset};
    packed_table_append(&index->entries, row);
    index->count++;
    index->sum += transaction_entry_term(entry);
}

enum error transaction_index_add(struct transaction_index *index,
                                 const struct transaction_entry *entry)
{
    enum error error = transaction_index_reserve(index, 1);
    if (error == ERROR_NONE)
        transaction_index_append(index, entry);
    return error;
}

enum error transaction_index_copy(struct transaction_index *index,
                                  const struct transaction_index *from)
{
    ASSERT(index->count == 0);
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < from->count; i++) {
        struct transaction_entry entry = transaction_index_at(from, i);
        error = transaction_index_add(index, &entry);
    }
    index->file_count = from->file_count;
    index->is_stale = from->is_stale;
    return error;
}

static void entries_keep(struct transaction_index *index, uint32_t count)
{
    while (index->count > count) {
        struct transaction_entry entry = transaction_index_at(index, --index->count);
        index->sum -= transaction_entry_term(&entry);
    }
    packed_table_truncate(&index->entries, count);
}

/* ---- the file ---- */

static void path_of(const struct transaction_index *index, const struct file_place *place,
                    char *ret_path)
{
    file_path(place, index->suffix != NULL ? index->suffix : TRANSACTION_INDEX_SUFFIX, ret_path);
}

struct reading {
    struct transaction_index *index; /* Gets the entries; NULL: they are only summed. */
    uint32_t most;                   /* The file is not read further. */
    uint32_t count;
    uint32_t sum;
    int64_t end; /* Behind the last marker. */
};

static enum error entry_take(struct reading *reading, const uint8_t *bytes)
{
    struct transaction_entry entry = {(int64_t)load_be64(bytes + 2), (int64_t)load_be64(bytes + 10),
                                      (int64_t)load_be64(bytes + 18),
                                      (int64_t)load_be64(bytes + 26)};
    if (load_be16(bytes) != 0 || entry.producer_id < 0 || entry.first_offset < 0 ||
        entry.last_offset < entry.first_offset || entry.last_offset < reading->end ||
        entry.last_offset == INT64_MAX)
        return ERROR_MALFORMED;
    reading->end = entry.last_offset + 1;
    reading->count++;
    if (reading->index != NULL)
        return transaction_index_add(reading->index, &entry);
    reading->sum += transaction_entry_term(&entry);
    return ERROR_NONE;
}

static enum error entries_read(struct reading *reading, struct storage_file *file)
{
    uint64_t size;
    enum error error = storage_size(file, &size);
    if (error != ERROR_NONE || size == 0)
        return error;
    if (size % TRANSACTION_ENTRY_BYTES != 0 || size / TRANSACTION_ENTRY_BYTES > FILE_ENTRIES_MAX)
        return ERROR_MALFORMED;
    size = MIN(size, (uint64_t)reading->most * TRANSACTION_ENTRY_BYTES);
    size_t chunk = (size_t)MIN(size, (uint64_t)CHUNK_ENTRIES * TRANSACTION_ENTRY_BYTES);
    uint8_t *bytes = memory_allocate_raw(chunk);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint64_t at = 0; error == ERROR_NONE && at < size; at += chunk) {
        size_t wanted = (size_t)MIN(size - at, chunk), read;
        error = storage_read(file, at, bytes, wanted, &read);
        if (error == ERROR_NONE && read < wanted)
            error = ERROR_MALFORMED;
        for (size_t i = 0; error == ERROR_NONE && i < wanted; i += TRANSACTION_ENTRY_BYTES)
            error = entry_take(reading, bytes + i);
    }
    memory_free(bytes);
    return error;
}

/* A file that is not there is empty. */
static enum error file_read(struct reading *reading, const struct file_place *place)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    file_path(place, TRANSACTION_INDEX_SUFFIX, path);
    enum error error = storage_open(place->storage, path, STORAGE_READ, &file);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    error = entries_read(reading, file);
    storage_close(file);
    return error;
}

enum error transaction_index_check(struct transaction_index *index, const struct file_place *place)
{
    /* The next opening checks a file that is still being written. */
    if (index->is_stale || index->file_count < index->count || index->count == 0)
        return ERROR_NONE;
    struct reading reading = {.most = index->count};
    enum error error = file_read(&reading, place);
    if (error != ERROR_NONE && error != ERROR_MALFORMED)
        return error;
    index->has_failed =
        error == ERROR_MALFORMED || reading.count < index->count || reading.sum != index->sum;
    return ERROR_NONE;
}

enum error transaction_index_load(struct transaction_index *index, const struct file_place *place)
{
    transaction_index_done(index);
    enum error error = file_read(&(struct reading){.index = index, .most = UINT32_MAX}, place);
    if (error != ERROR_NONE)
        transaction_index_done(index);
    index->file_count = index->count;
    return error;
}

enum error transaction_index_resume(struct transaction_index *index, const struct file_place *place,
                                    uint32_t count)
{
    enum error error = transaction_index_load(index, place);
    if (error != ERROR_NONE)
        return error;
    if (index->count < count)
        return ERROR_MALFORMED;
    entries_keep(index, count);
    index->file_count = count;
    index->is_stale = true;
    return ERROR_NONE;
}

/* A write that failed may have left more in the file than is known: it is cut in any case, and the
 * cut is synced, or a power cut could bring back what was aborted at these offsets before. */
enum error transaction_index_truncate(struct transaction_index *index,
                                      const struct file_place *place, int64_t offset)
{
    uint32_t kept = transaction_index_find(index, offset);
    char path[FILE_PATH_BYTES];
    path_of(index, place, path);
    struct storage_file *file;
    uint32_t in_file = kept < index->file_count ? kept : index->file_count;
    enum error error = storage_open(place->storage, path, STORAGE_WRITE, &file);
    if (error == ERROR_NONE) {
        error = storage_truncate(file, (uint64_t)in_file * TRANSACTION_ENTRY_BYTES);
        if (error == ERROR_NONE)
            error = storage_sync(file);
        storage_close(file);
    }
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    entries_keep(index, kept);
    index->file_count = in_file;
    index->is_stale = false;
    return ERROR_NONE;
}

/* ---- writing it ---- */

bool transaction_flush_is_urgent(const struct transaction_index *index)
{
    return index->count - index->file_count >= PENDING_MAX;
}

void transaction_flush_begin(const struct transaction_index *index,
                             struct transaction_flush *ret_flush)
{
    *ret_flush =
        (struct transaction_flush){.index = index,
                                   .first = index->file_count,
                                   .count = index->count - index->file_count,
                                   .is_due = index->is_stale || index->count > index->file_count};
}

static void entry_write(uint8_t *bytes, const struct transaction_entry *entry)
{
    store_be16(bytes, 0);
    store_be64(bytes + 2, (uint64_t)entry->producer_id);
    store_be64(bytes + 10, (uint64_t)entry->first_offset);
    store_be64(bytes + 18, (uint64_t)entry->last_offset);
    store_be64(bytes + 26, (uint64_t)entry->last_stable_offset);
}

/* Entries that are in the file already are written over with the same bytes: whatever a power cut
 * leaves names all of them. */
static enum error entries_write(const struct transaction_flush *flush, struct storage_file *file)
{
    uint32_t chunk = MIN(flush->count, (uint32_t)CHUNK_ENTRIES), end = flush->first + flush->count;
    uint8_t *bytes = memory_allocate_raw((size_t)chunk * TRANSACTION_ENTRY_BYTES);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = ERROR_NONE;
    for (uint32_t first = flush->first; error == ERROR_NONE && first < end; first += chunk) {
        uint32_t count = MIN(end - first, chunk);
        for (uint32_t i = 0; i < count; i++) {
            struct transaction_entry entry = transaction_index_at(flush->index, first + i);
            entry_write(bytes + (size_t)i * TRANSACTION_ENTRY_BYTES, &entry);
        }
        error = storage_write(file, (uint64_t)first * TRANSACTION_ENTRY_BYTES, bytes,
                              (size_t)count * TRANSACTION_ENTRY_BYTES);
    }
    if (error == ERROR_NONE)
        error = storage_truncate(file, (uint64_t)end * TRANSACTION_ENTRY_BYTES);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    memory_free(bytes);
    return error;
}

enum error transaction_flush_run(struct transaction_flush *flush, const struct file_place *place)
{
    if (!flush->is_due)
        return ERROR_NONE;
    char path[FILE_PATH_BYTES];
    path_of(flush->index, place, path);
    struct storage_file *file;
    unsigned flags = flush->count > 0 ? STORAGE_WRITE | STORAGE_CREATE : STORAGE_WRITE;
    enum error error = storage_open(place->storage, path, flags, &file);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error == ERROR_NONE) {
        error = entries_write(flush, file);
        storage_close(file);
    }
    if (error == ERROR_NONE && flush->first == 0)
        error = storage_sync_directory(place->storage, place->directory);
    flush->is_due = error == ERROR_NONE; /* Else it is written over the next time. */
    return error;
}

void transaction_flush_end(struct transaction_index *index, const struct transaction_flush *flush)
{
    if (!flush->is_due)
        return;
    ASSERT(flush->first == index->file_count);
    index->file_count += flush->count;
    index->is_stale = false;
}

enum error transaction_index_rewrite(struct transaction_index *index,
                                     const struct file_place *place)
{
    if (!index->has_failed)
        return ERROR_NONE;
    struct transaction_flush flush;
    index->file_count = 0;
    transaction_flush_begin(index, &flush);
    enum error error = transaction_flush_run(&flush, place);
    transaction_flush_end(index, &flush);
    index->has_failed = error != ERROR_NONE;
    return error;
}
