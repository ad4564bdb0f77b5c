/* SPDX-License-Identifier: Apache-2.0 */
/* Sorted fixed-size entries in a file, the newest of them in memory. */
#include "log/sparse_index.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "base/search.h"

#include <string.h>

enum { SPARSE_INDEX_BLOCK_BYTES = 4096, SUMMED_BYTES = 16 << 10 };

int64_t sparse_key_read(struct sparse_key key, const uint8_t *entry)
{
    if (key.bytes == 4)
        return (int32_t)load_be32(entry + key.at);
    return (int64_t)load_be64(entry + key.at);
}

void sparse_index_init(struct sparse_index *index, const char *suffix, uint8_t entry_bytes)
{
    ASSERT(entry_bytes <= SPARSE_INDEX_ENTRY_BYTES_MAX);
    *index = (struct sparse_index){.suffix = suffix, .entry_bytes = entry_bytes};
}

void sparse_index_done(struct sparse_index *index)
{
    storage_close(index->file);
    memory_free(index->pending);
    sparse_index_init(index, index->suffix, index->entry_bytes);
}

/* Lookups keep the file open for the next one; *ret_opened tells the others to close it again. */
static enum error file_open(struct sparse_index *index, const struct file_place *place,
                            bool *ret_opened)
{
    *ret_opened = index->file == NULL;
    if (index->file != NULL)
        return ERROR_NONE;
    char path[FILE_PATH_BYTES];
    file_path(place, index->suffix, path);
    return storage_open(place->storage, path, STORAGE_WRITE | STORAGE_ONE_OF_MANY, &index->file);
}

static void file_close(struct sparse_index *index, bool opened)
{
    if (opened) {
        storage_close(index->file);
        index->file = NULL;
    }
}

static enum error entries_read(struct sparse_index *index, uint32_t first, uint32_t count,
                               uint8_t *ret_entries)
{
    size_t wanted = (size_t)count * index->entry_bytes;
    size_t size;
    enum error error =
        storage_read(index->file, (uint64_t)first * index->entry_bytes, ret_entries, wanted, &size);
    if (error != ERROR_NONE)
        return error;
    return size == wanted ? ERROR_NONE : ERROR_MALFORMED;
}

/* The entries have the numbers from `first` on. */
static uint32_t entries_sum(const struct sparse_index *index, const uint8_t *entries,
                            uint32_t first, uint32_t count)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < count; i++, entries += index->entry_bytes)
        sum += sum_term(first + i, load_be64(entries), load_be64(entries + index->entry_bytes - 8));
    return sum;
}

/* Sums the entries from `first` on, in the open file and pending. */
static enum error tail_sum(struct sparse_index *index, uint32_t first, uint32_t *ret_sum)
{
    uint8_t block[SUMMED_BYTES];
    uint32_t most = SUMMED_BYTES / index->entry_bytes;
    *ret_sum = 0;
    while (first < index->file_count) {
        uint32_t count = index->file_count - first < most ? index->file_count - first : most;
        enum error error = entries_read(index, first, count, block);
        if (error != ERROR_NONE)
            return error;
        *ret_sum += entries_sum(index, block, first, count);
        first += count;
    }
    uint32_t skipped = first - index->file_count;
    if (skipped < index->pending_count)
        *ret_sum += entries_sum(index, index->pending + (size_t)skipped * index->entry_bytes, first,
                                index->pending_count - skipped);
    return ERROR_NONE;
}

/* A file that is gone or too short has failed its check. */
static enum error failure_note(struct sparse_index *index, enum error error)
{
    if (error != ERROR_NOT_FOUND && error != ERROR_MALFORMED)
        return error;
    index->sum.state = SUM_FAILED;
    return ERROR_NONE;
}

static enum error file_check(struct sparse_index *index)
{
    uint32_t sum;
    enum error error = tail_sum(index, 0, &sum);
    if (error == ERROR_NONE)
        sum_judge(&index->sum, sum);
    return error;
}

enum error sparse_index_check(struct sparse_index *index, const struct file_place *place)
{
    bool opened;
    file_close(index, true); /* Another file may have its name by now. */
    enum error error = file_open(index, place, &opened);
    if (error == ERROR_NONE)
        error = file_check(index);
    file_close(index, opened);
    return failure_note(index, error);
}

uint32_t sparse_index_end_sum(const struct sparse_index *index)
{
    const uint8_t *last = sparse_index_last(index);
    return last == NULL ? 0 : entries_sum(index, last, sparse_index_count(index), 1);
}

enum error sparse_index_create(struct sparse_index *index, const struct file_place *place)
{
    sparse_index_done(index);
    char path[FILE_PATH_BYTES];
    file_path(place, index->suffix, path);
    enum error error = storage_open(
        place->storage, path, STORAGE_WRITE | STORAGE_CREATE | STORAGE_ONE_OF_MANY, &index->file);
    if (error != ERROR_NONE)
        return error;
    /* Truncating an empty file would dirty its inode, for every small log of a recovery. */
    uint64_t size;
    error = storage_size(index->file, &size);
    if (error == ERROR_NONE && size > 0)
        error = storage_truncate(index->file, 0);
    file_close(index, true);
    index->loaded = index->unsynced = index->sum.is_known = error == ERROR_NONE;
    return error;
}

/* The size and last entry of the open file. */
static enum error file_measure(struct sparse_index *index)
{
    uint64_t size;
    enum error error = storage_size(index->file, &size);
    if (error != ERROR_NONE)
        return error;
    if (size % index->entry_bytes != 0 || size > INT32_MAX)
        return ERROR_MALFORMED;
    uint32_t count = (uint32_t)(size / index->entry_bytes);
    if (count > 0) {
        error = entries_read(index, count - 1, 1, index->last);
        if (error != ERROR_NONE)
            return error;
    }
    index->file_count = count;
    index->loaded = true;
    return ERROR_NONE;
}

enum error sparse_index_load(struct sparse_index *index, const struct file_place *place)
{
    if (index->loaded)
        return ERROR_NONE;
    bool opened;
    enum error error = file_open(index, place, &opened);
    if (error != ERROR_NONE)
        return error;
    error = file_measure(index);
    file_close(index, opened);
    return error;
}

enum error sparse_index_resume(struct sparse_index *index, const struct file_place *place,
                               uint32_t file_count, struct slice later)
{
    bool opened;
    uint64_t size, kept = (uint64_t)file_count * index->entry_bytes;
    sparse_index_done(index);
    enum error error = file_open(index, place, &opened);
    if (error == ERROR_NONE)
        error = storage_size(index->file, &size);
    if (error == ERROR_NONE && size != kept)
        error = size < kept ? ERROR_MALFORMED : storage_truncate(index->file, kept);
    if (error == ERROR_NONE)
        error = sparse_index_reserve(index, place, (uint32_t)(later.size / index->entry_bytes));
    file_close(index, opened);
    index->unsynced = true;
    for (size_t at = 0; error == ERROR_NONE && at < later.size; at += index->entry_bytes)
        sparse_index_append(index, later.data + at);
    return error;
}

uint32_t sparse_index_count(const struct sparse_index *index)
{
    return index->file_count + index->pending_count;
}

enum error sparse_index_first(struct sparse_index *index, const struct file_place *place,
                              uint8_t *ret_entry, bool *ret_found)
{
    bool opened;
    enum error error = sparse_index_load(index, place);
    *ret_found = error == ERROR_NONE && sparse_index_count(index) > 0;
    if (!*ret_found)
        return error;
    if (index->file_count == 0) {
        memcpy(ret_entry, index->pending, index->entry_bytes);
        return ERROR_NONE;
    }
    error = file_open(index, place, &opened);
    if (error == ERROR_NONE)
        error = entries_read(index, 0, 1, ret_entry);
    file_close(index, opened);
    return error;
}

const uint8_t *sparse_index_last(const struct sparse_index *index)
{
    ASSERT(index->loaded);
    return sparse_index_count(index) == 0 ? NULL : index->last;
}

enum error sparse_index_reserve(struct sparse_index *index, const struct file_place *place,
                                uint32_t count)
{
    enum error error = sparse_index_load(index, place);
    if (error != ERROR_NONE)
        return error;
    if (count <= index->pending_capacity - index->pending_count)
        return ERROR_NONE;
    uint32_t capacity = index->pending_capacity == 0 ? 4 : index->pending_capacity * 2;
    if (capacity < index->pending_count + count)
        capacity = index->pending_count + count;
    uint8_t *grown = memory_resize(index->pending, (size_t)capacity * index->entry_bytes);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    index->pending = grown;
    index->pending_capacity = capacity;
    return ERROR_NONE;
}

void sparse_index_append(struct sparse_index *index, const uint8_t *entry)
{
    ASSERT(index->loaded);
    ASSERT(index->pending_count < index->pending_capacity);
    memcpy(index->pending + (size_t)index->pending_count * index->entry_bytes, entry,
           index->entry_bytes);
    memcpy(index->last, entry, index->entry_bytes);
    index->sum.value += entries_sum(index, entry, sparse_index_count(index), 1);
    index->pending_count++;
}

void sparse_flush_begin(const struct sparse_index *index, struct sparse_flush *ret_flush)
{
    *ret_flush = (struct sparse_flush){.suffix = index->suffix,
                                       .entries = index->pending,
                                       .at = (uint64_t)index->file_count * index->entry_bytes,
                                       .size = (size_t)index->pending_count * index->entry_bytes,
                                       .count = index->pending_count};
}

enum error sparse_flush_run(struct sparse_flush *flush, const struct file_place *place)
{
    if (flush->count == 0)
        return ERROR_NONE;
    char path[FILE_PATH_BYTES];
    file_path(place, flush->suffix, path);
    struct storage_file *file;
    /* A lost file must not stop the writes. Its next check fails, and it is rebuilt. */
    enum error error = storage_open(place->storage, path, STORAGE_WRITE | STORAGE_CREATE, &file);
    if (error == ERROR_NONE) {
        error = storage_write(file, flush->at, flush->entries, flush->size);
        /* Part of it, left there, would be taken for entries when the file is loaded again. */
        if (error != ERROR_NONE)
            (void)storage_truncate(file, flush->at);
        storage_close(file);
    }
    if (error != ERROR_NONE)
        flush->count = 0;
    return error;
}

void sparse_flush_end(struct sparse_index *index, const struct sparse_flush *flush)
{
    if (flush->count == 0)
        return;
    ASSERT(index->pending_count == flush->count);
    index->file_count += flush->count;
    index->unsynced = true;
    index->pending_count = 0; /* The room stays: it may be reserved. */
}

enum error sparse_index_flush(struct sparse_index *index, const struct file_place *place)
{
    struct sparse_flush flush;
    sparse_flush_begin(index, &flush);
    enum error error = sparse_flush_run(&flush, place);
    sparse_flush_end(index, &flush);
    if (index->pending_count == 0) {
        memory_free(index->pending);
        index->pending = NULL;
        index->pending_capacity = 0;
    }
    return error;
}

/* The number of entries among `count` at `entries` whose key is <= target. */
static uint32_t entries_at_most(const struct sparse_index *index, const uint8_t *entries,
                                uint32_t count, struct sparse_key key, int64_t target)
{
    return lower_bound(i, 0, count,
                       sparse_key_read(key, entries + (size_t)i * index->entry_bytes) <= target);
}

/* The same over the file: single reads until what is left fits one block. */
static enum error file_at_most(struct sparse_index *index, struct sparse_key key, int64_t target,
                               uint32_t *ret_count, uint8_t *ret_entry)
{
    uint8_t block[SPARSE_INDEX_BLOCK_BYTES];
    uint32_t block_entries = SPARSE_INDEX_BLOCK_BYTES / index->entry_bytes;
    uint32_t low = 0; /* Entries known to be <= target. */
    uint32_t high = index->file_count;
    enum error error;
    while (high - low > block_entries) {
        uint32_t middle = low + (high - low) / 2;
        error = entries_read(index, middle, 1, block);
        if (error != ERROR_NONE)
            return error;
        if (sparse_key_read(key, block) <= target) {
            low = middle + 1;
            memcpy(ret_entry, block, index->entry_bytes);
        } else {
            high = middle;
        }
    }
    if (high > low) {
        error = entries_read(index, low, high - low, block);
        if (error != ERROR_NONE)
            return error;
        uint32_t count = entries_at_most(index, block, high - low, key, target);
        if (count > 0)
            memcpy(ret_entry, block + (size_t)(count - 1) * index->entry_bytes, index->entry_bytes);
        low += count;
    }
    *ret_count = low;
    return ERROR_NONE;
}

enum error sparse_index_floor(struct sparse_index *index, const struct file_place *place,
                              struct sparse_key key, int64_t target, uint8_t *ret_entry,
                              bool *ret_found)
{
    enum error error = sparse_index_load(index, place);
    if (error != ERROR_NONE)
        return error;
    const uint8_t *last = sparse_index_last(index);
    if (last == NULL) {
        *ret_found = false;
        return ERROR_NONE;
    }
    if (sparse_key_read(key, last) <= target) { /* The tail: no I/O. */
        memcpy(ret_entry, last, index->entry_bytes);
        *ret_found = true;
        return ERROR_NONE;
    }
    uint32_t pending = entries_at_most(index, index->pending, index->pending_count, key, target);
    if (pending > 0) {
        memcpy(ret_entry, index->pending + (size_t)(pending - 1) * index->entry_bytes,
               index->entry_bytes);
        *ret_found = true;
        return ERROR_NONE;
    }
    *ret_found = false;
    if (index->file_count == 0 || index->sum.state == SUM_FAILED)
        return ERROR_NONE;
    bool opened;
    uint32_t count = 0;
    index->used = true;
    error = file_open(index, place, &opened);
    if (error == ERROR_NONE && index->sum.state == SUM_UNCHECKED)
        error = file_check(index);
    if (error == ERROR_NONE && index->sum.state == SUM_PASSED)
        error = file_at_most(index, key, target, &count, ret_entry);
    *ret_found = count > 0;
    return failure_note(index, error);
}

/* Cuts the entries in the file that are >= limit. */
static enum error file_truncate(struct sparse_index *index, struct sparse_key key, int64_t limit,
                                uint32_t *ret_cut_sum)
{
    uint32_t count;
    uint8_t entry[SPARSE_INDEX_ENTRY_BYTES_MAX];
    enum error error = file_at_most(index, key, limit - 1, &count, entry);
    if (error == ERROR_NONE)
        error = tail_sum(index, count, ret_cut_sum);
    if (error == ERROR_NONE && count < index->file_count)
        error = storage_truncate(index->file, (uint64_t)count * index->entry_bytes);
    if (error != ERROR_NONE)
        return error;
    index->file_count = count;
    index->unsynced = true;
    if (count > 0)
        memcpy(index->last, entry, index->entry_bytes);
    return ERROR_NONE;
}

enum error sparse_index_truncate(struct sparse_index *index, const struct file_place *place,
                                 struct sparse_key key, int64_t limit)
{
    enum error error = sparse_index_load(index, place);
    if (error != ERROR_NONE)
        return error;
    const uint8_t *last = sparse_index_last(index);
    if (last == NULL || sparse_key_read(key, last) < limit)
        return ERROR_NONE;
    uint32_t kept = entries_at_most(index, index->pending, index->pending_count, key, limit - 1);
    uint32_t cut_sum;
    (void)tail_sum(index, index->file_count + kept, &cut_sum); /* It reads no file. */
    if (kept > 0) {
        memcpy(index->last, index->pending + (size_t)(kept - 1) * index->entry_bytes,
               index->entry_bytes);
    } else if (index->file_count > 0) {
        bool opened;
        error = file_open(index, place, &opened);
        if (error != ERROR_NONE)
            return error;
        error = file_truncate(index, key, limit, &cut_sum);
        file_close(index, opened);
        if (error != ERROR_NONE)
            return error;
    }
    index->pending_count = kept;
    index->sum.value -= cut_sum;
    return ERROR_NONE;
}

enum error sparse_index_sync(struct sparse_index *index, const struct file_place *place)
{
    enum error error = sparse_index_flush(index, place);
    if (error != ERROR_NONE || !index->unsynced)
        return error;
    bool opened;
    error = file_open(index, place, &opened);
    if (error != ERROR_NONE)
        return error;
    error = storage_sync(index->file);
    file_close(index, opened);
    if (error == ERROR_NONE)
        index->unsynced = false;
    return error;
}

void sparse_index_rest(struct sparse_index *index)
{
    if (!index->used) {
        storage_close(index->file);
        index->file = NULL;
    }
    index->used = false;
}
