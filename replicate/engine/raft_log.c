/* SPDX-License-Identifier: Apache-2.0 */
/* Entries in one file: appended, cut, trimmed, and checked when they are read. */
#include "replicate/engine/raft_log.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "replicate/engine/raft_files.h"
#include "replicate/engine/torn_write.h"

#include <inttypes.h>

enum {
    HEADER_BYTES = 32,
    HEADER_CRC_AT = 24,
    TYPE_AT = 28,
    HEADER_MARK_AT = 31,
    MARK = 0xff,
    END_BYTES = 8,
    ROOM_BYTES = 8 << 20,
    ZEROS_BYTES = 1 << 16
};

static const char name[] = "entries";

uint64_t raft_log_next_index(const struct raft_log *log)
{
    return log->first_index + log->count;
}

uint64_t raft_log_term_of(const struct raft_log *log, uint64_t index)
{
    bool here = index >= log->first_index && index < raft_log_next_index(log);
    return here ? log->places[index - log->first_index].term : 0;
}

/* Room for so many more. */
static bool places_reserve(struct raft_log *log, size_t more)
{
    return array_room(log->places, log->capacity, log->count, more);
}

/* ---- appending ---- */

static uint32_t header_crc(const uint8_t *header)
{
    uint32_t crc = crc32c(0, header, HEADER_CRC_AT);
    return crc32c(crc, header + TYPE_AT, HEADER_BYTES - TYPE_AT);
}

static size_t entry_size(const struct raft_entry *entry)
{
    return HEADER_BYTES + entry->buf.len + END_BYTES;
}

static void entry_write(uint8_t *at, uint64_t index, const struct raft_entry *entry)
{
    size_t size = entry->buf.len;
    store_be32(at, (uint32_t)size);
    store_be32(at + 4, crc32c(0, entry->buf.base, size));
    store_be64(at + 8, index);
    store_be64(at + 16, entry->term);
    store_be32(at + TYPE_AT, (uint32_t)entry->type << 24 | MARK);
    store_be32(at + HEADER_CRC_AT, header_crc(at));
    memcpy(at + HEADER_BYTES, entry->buf.base, size);
    memset(at + HEADER_BYTES + size, MARK, END_BYTES);
}

static size_t runs_size(const struct raft_log_run *runs, size_t count, size_t *ret_entries)
{
    size_t size = 0;
    *ret_entries = 0;
    for (size_t i = 0; i < count; i++) {
        *ret_entries += runs[i].count;
        for (unsigned k = 0; k < runs[i].count; k++)
            size += entry_size(&runs[i].entries[k]);
    }
    return size;
}

/* Until then a power cut may bring the old file back, which has no entry that comes now. */
static enum error name_sync(struct raft_log *log)
{
    if (!log->is_renamed)
        return ERROR_NONE;
    enum error error = storage_sync_directory(log->storage, log->directory);
    log->is_renamed = error != ERROR_NONE;
    return error;
}

enum error raft_log_append(struct raft_log *log, const struct raft_log_run *runs, size_t count)
{
    size_t entries;
    size_t size = runs_size(runs, count, &entries);
    if (!places_reserve(log, entries))
        return ERROR_OUT_OF_MEMORY;
    uint8_t *bytes = memory_allocate_raw(size);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct raft_log_place *place = &log->places[log->count];
    uint64_t index = raft_log_next_index(log);
    size_t at = 0;
    for (size_t i = 0; i < count; i++) {
        for (unsigned k = 0; k < runs[i].count; k++) {
            const struct raft_entry *entry = &runs[i].entries[k];
            *place++ = (struct raft_log_place){entry->term, log->end_position + at};
            entry_write(bytes + at, index++, entry);
            at += entry_size(entry);
        }
    }
    enum error error = name_sync(log);
    if (error == ERROR_NONE)
        error = storage_write(log->file, log->end_position, bytes, size);
    if (error == ERROR_NONE)
        error = storage_sync(log->file);
    memory_free(bytes);
    if (error != ERROR_NONE)
        return error; /* What was written is written over by the next try. */
    log->count += entries;
    log->end_position += size;
    if (log->size < log->end_position)
        log->size = log->end_position;
    return ERROR_NONE;
}

/* ---- room ---- */

uint64_t raft_log_room(const struct raft_log *log)
{
    return log->size - log->end_position;
}

static enum error zeros_write(struct storage_file *file, uint64_t from, uint64_t to)
{
    static uint8_t zeros[ZEROS_BYTES]; /* With const it would take room in the program's file. */
    enum error error = ERROR_NONE;
    while (from < to && error == ERROR_NONE) {
        size_t size = to - from < ZEROS_BYTES ? (size_t)(to - from) : ZEROS_BYTES;
        error = storage_write(file, from, zeros, size);
        from += size;
    }
    return error;
}

enum error raft_log_reserve(struct raft_log *log)
{
    uint64_t wanted = log->end_position + log->room_bytes;
    if (raft_log_room(log) >= log->room_bytes / 2)
        return ERROR_NONE;
    struct storage_space space;
    enum error error = storage_space(log->storage, &space);
    if (error == ERROR_NONE && space.free_bytes < wanted - log->size)
        return ERROR_DISK_FULL;
    if (error == ERROR_NONE)
        error = zeros_write(log->file, log->size, wanted);
    if (error == ERROR_NONE)
        error = storage_sync(log->file);
    if (error == ERROR_NONE)
        log->size = wanted;
    else /* A quota, or others who write: half a room is nobody's. */
        (void)storage_truncate(log->file, log->size);
    return error;
}

/* ---- cutting ---- */

/* Gives the room up too: it is made again behind the new end. */
static enum error file_cut(struct raft_log *log, uint64_t position)
{
    enum error error = storage_truncate(log->file, position);
    if (error == ERROR_NONE)
        error = storage_sync(log->file);
    if (error == ERROR_NONE)
        log->end_position = log->size = position;
    return error;
}

enum error raft_log_truncate(struct raft_log *log, uint64_t index)
{
    if (index >= raft_log_next_index(log))
        return ERROR_NONE;
    ASSERT(index >= log->first_index);
    size_t count = (size_t)(index - log->first_index);
    enum error error = file_cut(log, log->places[count].position);
    if (error == ERROR_NONE)
        log->count = count;
    return error;
}

enum error raft_log_restart(struct raft_log *log, uint64_t index)
{
    enum error error = file_cut(log, 0);
    if (error != ERROR_NONE)
        return error;
    log->count = 0;
    log->first_index = index;
    return ERROR_NONE;
}

/* Makes the new file out of the entries from `position` on, with room behind them. */
static enum error file_make(struct raft_log *log, uint64_t position, struct storage_file *file)
{
    size_t size = (size_t)(log->end_position - position);
    size_t read = 0;
    uint8_t *bytes = memory_allocate_raw(size + 1);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = storage_read(log->file, position, bytes, size, &read);
    if (error == ERROR_NONE && read < size)
        error = ERROR_STORAGE;
    if (error == ERROR_NONE && size > 0)
        error = storage_write(file, 0, bytes, size);
    memory_free(bytes);
    if (error == ERROR_NONE)
        error = zeros_write(file, size, size + log->room_bytes);
    return error == ERROR_NONE ? storage_sync(file) : error;
}

static enum error file_replace(struct raft_log *log, uint64_t position)
{
    char path[RAFT_PATH_BYTES];
    char new_path[RAFT_PATH_BYTES];
    struct storage_file *file;
    enum error error =
        storage_open(log->storage, raft_path(new_path, log->directory, "entries.tmp"),
                     (unsigned)STORAGE_WRITE | STORAGE_CREATE | STORAGE_TRUNCATE, &file);
    if (error != ERROR_NONE)
        return error;
    error = file_make(log, position, file);
    if (error == ERROR_NONE)
        error = storage_rename(log->storage, new_path, raft_path(path, log->directory, name));
    if (error != ERROR_NONE) {
        storage_close(file);
        (void)storage_remove(log->storage, new_path); /* It may hold the last free space. */
        return error;
    }
    storage_close(log->file);
    log->file = file;
    log->end_position -= position;
    log->size = log->end_position + log->room_bytes;
    log->is_renamed = true;
    return ERROR_NONE;
}

enum error raft_log_trim(struct raft_log *log, uint64_t index)
{
    size_t dropped = index <= log->first_index ? 0 : (size_t)(index - log->first_index);
    uint64_t position = dropped < log->count ? log->places[dropped].position : log->end_position;
    if (dropped == 0 || dropped > log->count || position < log->room_bytes / 2)
        return ERROR_NONE;
    enum error error = file_replace(log, position);
    if (error != ERROR_NONE)
        return error;
    log->first_index = index;
    log->count -= dropped;
    memmove(log->places, log->places + dropped, log->count * sizeof *log->places);
    for (size_t i = 0; i < log->count; i++)
        log->places[i].position -= position;
    return name_sync(log); /* If refused: again, before the next entry. */
}

/* ---- reading ---- */

enum entry_state { ENTRY_SOUND, ENTRY_TORN, ENTRY_DAMAGED };

static enum entry_state entry_look(const uint8_t *bytes, size_t at, size_t size, size_t *ret_end)
{
    const uint8_t *header = bytes + at;
    if (size - at < HEADER_BYTES || header[HEADER_MARK_AT] == 0)
        return ENTRY_TORN;
    if (load_be32(header + HEADER_CRC_AT) != header_crc(header))
        return write_was_torn(bytes, at, at + HEADER_BYTES) ? ENTRY_TORN : ENTRY_DAMAGED;
    size_t data_size = load_be32(header);
    if (data_size + END_BYTES > size - at - HEADER_BYTES)
        return ENTRY_TORN;
    static const uint8_t marks[END_BYTES] = {MARK, MARK, MARK, MARK, MARK, MARK, MARK, MARK};
    const uint8_t *data = header + HEADER_BYTES;
    *ret_end = at + HEADER_BYTES + data_size + END_BYTES;
    if (load_be32(header + 4) == crc32c(0, data, data_size) &&
        memcmp(data + data_size, marks, sizeof marks) == 0)
        return ENTRY_SOUND;
    return bytes[*ret_end - 1] == 0 || write_was_torn(bytes, at + HEADER_BYTES, *ret_end)
               ? ENTRY_TORN
               : ENTRY_DAMAGED;
}

/* Notes the entry where it belongs behind the one before it. */
static bool entry_follows(struct raft_log *log, const uint8_t *header, uint64_t position)
{
    uint64_t index = load_be64(header + 8);
    uint64_t term = load_be64(header + 16);
    if (log->count == 0)
        log->first_index = index;
    else if (index != raft_log_next_index(log) || term < log->places[log->count - 1].term)
        return false;
    log->places[log->count++] = (struct raft_log_place){term, position};
    return true;
}

static enum error entries_find(struct raft_log *log, const uint8_t *bytes, size_t size,
                               struct failure *failure)
{
    enum entry_state state = ENTRY_SOUND;
    for (size_t at = 0, end = 0; at < size; at = end) {
        state = entry_look(bytes, at, size, &end);
        if (state == ENTRY_TORN)
            break;
        if (!places_reserve(log, 1))
            return ERROR_OUT_OF_MEMORY;
        if (state == ENTRY_DAMAGED)
            return failure_because(failure, ERROR_MALFORMED,
                                   "%s/%s: the entry at byte %zu is damaged, not cut off",
                                   log->directory, name, at);
        if (!entry_follows(log, bytes + at, at))
            return failure_because(failure, ERROR_MALFORMED,
                                   "%s/%s: the entry at byte %zu has index %" PRIu64
                                   " and does not follow the one before it",
                                   log->directory, name, at, load_be64(bytes + at + 8));
        log->end_position = end;
    }
    return ERROR_NONE;
}

/* Up to `size` bytes of the file, in libraft's memory. */
static enum error file_read(struct raft_log *log, uint64_t size, uint8_t **ret_bytes,
                            size_t *ret_size)
{
    uint8_t *bytes = raft_malloc((size_t)size + 1);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = storage_read(log->file, 0, bytes, (size_t)size, ret_size);
    if (error != ERROR_NONE)
        raft_free(bytes);
    else
        *ret_bytes = bytes;
    return error;
}

/* A killed process may have written what it did not sync, or its sync failed: written anew, in
 * place, it counts and stays. What was cut off goes, with the room behind it. */
static enum error entries_keep(struct raft_log *log, const uint8_t *bytes, size_t size)
{
    enum error error = ERROR_NONE;
    log->size = size;
    if (!bytes_are_zeros(bytes, log->end_position, size)) {
        error = storage_truncate(log->file, log->end_position);
        log->size = log->end_position;
    }
    if (error == ERROR_NONE && log->end_position > 0)
        error = storage_write(log->file, 0, bytes, log->end_position);
    return error == ERROR_NONE && size > 0 ? storage_sync(log->file) : error;
}

static enum error entries_open(struct raft_log *log, const struct raft_log_options *options,
                               struct failure *failure)
{
    uint64_t least_index = options->least_index;
    uint8_t *bytes;
    size_t size;
    uint64_t file_size;
    enum error error = storage_size(log->file, &file_size);
    if (error == ERROR_NONE)
        error = file_read(log, file_size, &bytes, &size);
    if (error != ERROR_NONE)
        return error;
    error = entries_find(log, bytes, size, failure);
    uint64_t last = raft_log_next_index(log) - 1;
    if (error == ERROR_NONE && last < least_index)
        error = failure_because(failure, ERROR_MALFORMED,
                                "%s/%s: ends at entry %" PRIu64 ", and reached %" PRIu64 " before",
                                log->directory, name, last, least_index);
    if (error == ERROR_NONE && !options->only_reads)
        error = entries_keep(log, bytes, size);
    raft_free(bytes);
    return error;
}

enum error raft_log_open(struct raft_log *log, const struct raft_log_options *options,
                         struct failure *failure)
{
    char path[RAFT_PATH_BYTES];
    *log = (struct raft_log){.storage = options->storage,
                             .directory = options->directory,
                             .first_index = 1,
                             .room_bytes =
                                 options->room_bytes != 0 ? options->room_bytes : ROOM_BYTES};
    enum error error = storage_open(
        log->storage, raft_path(path, log->directory, name),
        options->only_reads ? STORAGE_READ : STORAGE_WRITE | STORAGE_CREATE, &log->file);
    if (error == ERROR_NONE)
        error = entries_open(log, options, failure);
    if (error == ERROR_NONE || error == ERROR_MALFORMED)
        return error;
    return failure_at(failure, error, "read %s", path);
}

void raft_log_close(struct raft_log *log)
{
    storage_close(log->file);
    memory_free(log->places);
    log->file = NULL;
    log->places = NULL;
}

enum error raft_log_load(struct raft_log *log, struct raft_entry **ret_entries)
{
    uint8_t *bytes;
    size_t size;
    *ret_entries = NULL;
    if (log->count == 0)
        return ERROR_NONE;
    enum error error = file_read(log, log->end_position, &bytes, &size);
    if (error != ERROR_NONE)
        return error;
    struct raft_entry *entries = raft_malloc(log->count * sizeof *entries);
    if (entries == NULL || size < log->end_position) {
        raft_free(entries);
        raft_free(bytes);
        return entries == NULL ? ERROR_OUT_OF_MEMORY : ERROR_STORAGE;
    }
    for (size_t i = 0; i < log->count; i++) {
        uint8_t *at = bytes + log->places[i].position;
        entries[i] = (struct raft_entry){.term = load_be64(at + 16),
                                         .type = (enum raft_entry_type)at[TYPE_AT],
                                         .buf = {at + HEADER_BYTES, load_be32(at)},
                                         .batch = bytes};
    }
    *ret_entries = entries;
    return ERROR_NONE;
}
