/* SPDX-License-Identifier: Apache-2.0 */
/* A segment's aborted transactions, in memory and in their file. */
#include "log/transaction_index.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "log/check/sum.h"

#include <string.h>

enum { TRANSACTION_INDEX_BYTES_MAX = 64 << 20 };

void transaction_index_done(struct transaction_index *index)
{
    memory_free(index->entries);
    *index = (struct transaction_index){0};
}

void transaction_index_reset(struct transaction_index *index)
{
    transaction_index_done(index);
    index->is_stale = true;
}

static uint32_t entries_sum(const struct transaction_entry *entries, uint32_t count)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < count; i++)
        sum += sum_term(sum_term(entries[i].producer_id, entries[i].first_offset, 0),
                        entries[i].last_offset, entries[i].last_stable_offset);
    return sum;
}

enum error transaction_index_check(struct transaction_index *index, const struct file_place *place)
{
    /* The next opening checks a file that is still being written. */
    if (index->is_stale || index->file_count < index->count || index->count == 0)
        return ERROR_NONE;
    struct transaction_index read = {0};
    enum error error = transaction_index_load(&read, place);
    if (error != ERROR_NONE && error != ERROR_MALFORMED)
        return error;
    index->has_failed =
        read.count < index->count || entries_sum(read.entries, index->count) != index->sum;
    transaction_index_done(&read);
    return ERROR_NONE;
}

enum error transaction_index_rewrite(struct transaction_index *index,
                                     const struct file_place *place)
{
    if (!index->has_failed)
        return ERROR_NONE;
    index->file_count = 0;
    enum error error = transaction_index_save(index, place, TRANSACTION_INDEX_SUFFIX);
    index->has_failed = error != ERROR_NONE;
    return error;
}

enum error transaction_index_reserve(struct transaction_index *index, uint32_t count)
{
    if (index->capacity - index->count >= count)
        return ERROR_NONE;
    uint32_t capacity = index->capacity == 0 ? 4 : index->capacity * 2;
    if (capacity < index->count + count)
        capacity = index->count + count;
    struct transaction_entry *grown = memory_resize(index->entries, capacity * sizeof *grown);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    index->entries = grown;
    index->capacity = capacity;
    return ERROR_NONE;
}

void transaction_index_append(struct transaction_index *index,
                              const struct transaction_entry *entry)
{
    ASSERT(index->count < index->capacity);
    index->entries[index->count++] = *entry;
    index->sum += entries_sum(entry, 1);
}

void transaction_index_join(struct transaction_index *index, const struct transaction_index *next)
{
    ASSERT(index->capacity - index->count >= next->count);
    if (next->count > 0)
        memcpy(index->entries + index->count, next->entries, next->count * sizeof *index->entries);
    index->count += next->count;
    index->sum += next->sum;
    index->file_count += next->file_count;
    index->is_stale = index->is_stale || next->is_stale;
}

uint32_t transaction_index_find(const struct transaction_index *index, int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = index->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (index->entries[middle].last_offset >= offset)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* ---- the file ---- */

static enum error entries_parse(const uint8_t *bytes, uint32_t count,
                                struct transaction_entry *ret_entries)
{
    int64_t marker = -1;
    for (uint32_t i = 0; i < count; i++, bytes += TRANSACTION_ENTRY_BYTES) {
        struct transaction_entry entry = {
            (int64_t)load_be64(bytes + 2), (int64_t)load_be64(bytes + 10),
            (int64_t)load_be64(bytes + 18), (int64_t)load_be64(bytes + 26)};
        if (load_be16(bytes) != 0 || entry.producer_id < 0 || entry.first_offset < 0 ||
            entry.last_offset < entry.first_offset || entry.last_offset <= marker)
            return ERROR_MALFORMED;
        marker = entry.last_offset;
        ret_entries[i] = entry;
    }
    return ERROR_NONE;
}

enum error transaction_index_load(struct transaction_index *index, const struct file_place *place)
{
    char path[FILE_PATH_BYTES];
    file_path(place, TRANSACTION_INDEX_SUFFIX, path);
    char *bytes;
    size_t size;
    transaction_index_done(index);
    enum error error =
        storage_read_whole(place->storage, path, TRANSACTION_INDEX_BYTES_MAX, &bytes, &size);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error != ERROR_NONE)
        return error == ERROR_TOO_LARGE ? ERROR_MALFORMED : error;
    uint32_t count = (uint32_t)(size / TRANSACTION_ENTRY_BYTES);
    if (size % TRANSACTION_ENTRY_BYTES != 0)
        error = ERROR_MALFORMED;
    if (error == ERROR_NONE)
        error = transaction_index_reserve(index, count);
    if (error == ERROR_NONE)
        error = entries_parse((const uint8_t *)bytes, count, index->entries);
    memory_free(bytes);
    if (error != ERROR_NONE) {
        transaction_index_done(index);
        return error;
    }
    index->count = count;
    index->file_count = count;
    index->sum = entries_sum(index->entries, count);
    return ERROR_NONE;
}

enum error transaction_index_resume(struct transaction_index *index, const struct file_place *place,
                                    uint32_t count)
{
    enum error error = transaction_index_load(index, place);
    if (error != ERROR_NONE)
        return error;
    if (index->count < count)
        return ERROR_MALFORMED;
    index->count = index->file_count = count;
    index->sum = entries_sum(index->entries, count);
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
    file_path(place, TRANSACTION_INDEX_SUFFIX, path);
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
    index->count = kept;
    index->sum = entries_sum(index->entries, kept);
    index->file_count = in_file;
    index->is_stale = false;
    return ERROR_NONE;
}

/* ---- writing it ---- */

void transaction_flush_begin(const struct transaction_index *index,
                             struct transaction_flush *ret_flush)
{
    *ret_flush =
        (struct transaction_flush){.entries = index->entries,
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
    uint64_t at = (uint64_t)flush->first * TRANSACTION_ENTRY_BYTES;
    size_t size = (size_t)flush->count * TRANSACTION_ENTRY_BYTES;
    uint8_t *bytes = memory_allocate_raw(size);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < flush->count; i++)
        entry_write(bytes + (size_t)i * TRANSACTION_ENTRY_BYTES, &flush->entries[flush->first + i]);
    enum error error = size == 0 ? ERROR_NONE : storage_write(file, at, bytes, size);
    if (error == ERROR_NONE)
        error = storage_truncate(file, at + size);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    memory_free(bytes);
    return error;
}

static enum error flush_to(struct transaction_flush *flush, const struct file_place *place,
                           const char *suffix)
{
    if (!flush->is_due)
        return ERROR_NONE;
    char path[FILE_PATH_BYTES];
    file_path(place, suffix, path);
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

enum error transaction_flush_run(struct transaction_flush *flush, const struct file_place *place)
{
    return flush_to(flush, place, TRANSACTION_INDEX_SUFFIX);
}

enum error transaction_index_save(struct transaction_index *index, const struct file_place *place,
                                  const char *suffix)
{
    struct transaction_flush flush;
    transaction_flush_begin(index, &flush);
    enum error error = flush_to(&flush, place, suffix);
    if (error == ERROR_NONE)
        transaction_flush_end(index, &flush);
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
