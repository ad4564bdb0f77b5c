/* SPDX-License-Identifier: Apache-2.0 */
/* Writing the journal: its files, its records, and the tickets of partition directories. */
#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/journal/format.h"
#include "log/segment.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { FILL_BYTES = 512 << 10, TICKET_FILE_BYTES = 26, TICKET_FILE_BYTES_MAX = 64 };

/* ---- files ---- */

void journal_file_name(uint32_t index, char ret_name[FILE_PATH_BYTES])
{
    (void)snprintf(ret_name, FILE_PATH_BYTES, JOURNAL_FILE_PREFIX "%" PRIu32, index);
}

bool journal_header_is_sound(const uint8_t *header, size_t size)
{
    return size >= JOURNAL_BLOCK_BYTES && memcmp(header, JOURNAL_MAGIC, FILE_ID_AT) == 0 &&
           load_be32(header + FILE_CRC_AT) == crc32c(0, header, FILE_CRC_AT);
}

static uint32_t head_crc(const uint8_t *header)
{
    return crc32c(load_be32(header + FILE_CRC_AT), header + HEAD_FILE_AT,
                  HEAD_CRC_AT - HEAD_FILE_AT);
}

bool journal_head_parse(const uint8_t *header, struct journal_head *ret_head)
{
    if (load_be32(header + HEAD_CRC_AT) != head_crc(header))
        return false;
    ret_head->file = load_be32(header + HEAD_FILE_AT);
    ret_head->sequence = load_be64(header + HEAD_SEQUENCE_AT);
    return true;
}

static enum error first_block_write(struct storage_file *file, struct journal_header header,
                                    struct journal_head head)
{
    uint8_t memory[2 * JOURNAL_BLOCK_BYTES] = {0}, *block = journal_align(memory);
    memcpy(block, JOURNAL_MAGIC, FILE_ID_AT);
    store_be64(block + FILE_ID_AT, header.id);
    store_be32(block + FILE_INDEX_AT, header.index);
    store_be32(block + FILE_SIZE_AT, header.size);
    store_be32(block + FILE_CRC_AT, crc32c(0, block, FILE_CRC_AT));
    store_be32(block + HEAD_FILE_AT, head.file);
    store_be64(block + HEAD_SEQUENCE_AT, head.sequence);
    store_be32(block + HEAD_CRC_AT, head_crc(block));
    return storage_write(file, 0, block, JOURNAL_BLOCK_BYTES);
}

enum error journal_header_write(struct storage_file *file, struct journal_header header)
{
    return first_block_write(file, header, (struct journal_head){0});
}

/* The file is opened anew, because another thread may be erasing it. The header's own bytes stay
 * the same, so a torn write can damage only the head. */
enum error journal_head_store(struct storage *storage, uint64_t id, uint32_t file_bytes,
                              struct journal_head head)
{
    struct storage_file *file = NULL;
    ASSERT(head.file < JOURNAL_FILES_MAX && head.sequence > 0);
    enum error error =
        storage_open(storage, JOURNAL_FILE_PREFIX "0", STORAGE_WRITE | STORAGE_UNCACHED, &file);
    if (error == ERROR_NONE)
        error = first_block_write(file, (struct journal_header){id, 0, file_bytes}, head);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    storage_close(file);
    return error;
}

enum error journal_file_zero(struct storage_file *file, uint32_t from, uint32_t end)
{
    ASSERT(from >= JOURNAL_BLOCK_BYTES && from <= end);
    uint32_t step = end - from < FILL_BYTES ? end - from : FILL_BYTES;
    uint8_t *memory = memory_allocate(step + JOURNAL_BLOCK_BYTES);
    enum error error = memory == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (uint32_t at = from; error == ERROR_NONE && at < end; at += step)
        error = storage_write(file, at, journal_align(memory), end - at < step ? end - at : step);
    memory_free(memory);
    return error;
}

enum error journal_file_make(struct storage *storage, struct journal_header header, uint32_t from,
                             uint32_t end, struct storage_file **file)
{
    char name[FILE_PATH_BYTES];
    enum error error = ERROR_NONE;
    ASSERT(header.index < JOURNAL_FILES_MAX && header.size <= JOURNAL_FILE_BYTES_MAX);
    ASSERT(from < end && end <= header.size);
    journal_file_name(header.index, name);
    if (from == 0) {
        error = storage_open(
            storage, name, (unsigned)JOURNAL_OPEN_FLAGS | STORAGE_CREATE | STORAGE_TRUNCATE, file);
        if (error != ERROR_NONE)
            return error;
        error = journal_header_write(*file, header);
        from = JOURNAL_BLOCK_BYTES;
    }
    if (error == ERROR_NONE)
        error = journal_file_zero(*file, from, end);
    if (error == ERROR_NONE && end == header.size)
        error = storage_sync(*file);
    if (error == ERROR_NONE && end == header.size)
        error = storage_sync_directory(storage, "");
    if (error == ERROR_NONE)
        return ERROR_NONE;
    storage_close(*file);
    *file = NULL;
    (void)storage_remove(storage, name); /* If it stays, the next one replaces it. */
    return error;
}

enum error journal_file_empty(struct storage_file *file, uint64_t id, uint32_t index)
{
    enum error error =
        journal_header_write(file, (struct journal_header){id, index, JOURNAL_BLOCK_BYTES});
    if (error == ERROR_NONE)
        error = storage_sync(file);
    if (error == ERROR_NONE)
        error = storage_truncate(file, JOURNAL_BLOCK_BYTES);
    return error == ERROR_NONE ? storage_sync(file) : error;
}

enum error journal_file_remove(struct storage *storage, uint32_t index)
{
    char name[FILE_PATH_BYTES];
    journal_file_name(index, name);
    enum error error = storage_remove(storage, name);
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* ---- records ---- */

size_t journal_entry_bytes(const struct journal_entry *entry)
{
    return ENTRY_HEADER_BYTES + strlen(entry->segment->place.directory) + entry->size;
}

/* The kernel may have dropped pages that it could not write: their place then reads as zeros. */
static bool batches_are_sound(const uint8_t *bytes, size_t size)
{
    struct batch_header header;
    for (size_t at = 0; at < size; at += header.size) {
        if (batch_header_read(bytes + at, size - at, &header) != ERROR_NONE ||
            !batch_crc_valid(bytes + at, header.size))
            return false;
    }
    return true;
}

/* Returns the number of bytes that the entry takes; 0 after an error. */
static size_t entry_copy(uint8_t *header, struct journal_entry *entry)
{
    const struct file_place *place = &entry->segment->place;
    size_t name_size = strlen(place->directory), got = 0;
    uint8_t *batches = header + ENTRY_HEADER_BYTES + name_size;
    entry->error = storage_read(entry->segment->file, entry->position, batches, entry->size, &got);
    if (entry->error == ERROR_NONE && (got != entry->size || !batches_are_sound(batches, got)))
        entry->error = ERROR_CORRUPT_MESSAGE;
    if (entry->error != ERROR_NONE)
        return 0;
    store_be64(header, entry->ticket);
    store_be64(header + ENTRY_BASE_OFFSET_AT, (uint64_t)place->base_offset);
    store_be32(header + ENTRY_POSITION_AT, (uint32_t)entry->position);
    store_be32(header + ENTRY_SIZE_AT, entry->size);
    store_be16(header + ENTRY_NAME_SIZE_AT, (uint16_t)name_size);
    memcpy(header + ENTRY_HEADER_BYTES, place->directory, name_size);
    return journal_entry_bytes(entry);
}

void journal_record_add(struct journal_record *record, struct journal_entry *entry)
{
    record->size += entry_copy(record->bytes + record->size, entry);
}

void journal_part_add(struct journal_part *part, struct journal_entry *entry)
{
    size_t size = entry_copy(part->bytes + part->size, entry);
    part->crc = crc32c(part->crc, part->bytes + part->size, size);
    part->size += size;
}

void journal_record_join(struct journal_record *record, const struct journal_part *part)
{
    uint8_t *end = record->bytes + record->size;
    ASSERT(end <= part->bytes && record->size == JOURNAL_RECORD_HEADER_BYTES + record->summed_size);
    if (end != part->bytes) /* An earlier part lacks an entry that could not be read. */
        memmove(end, part->bytes, part->size);
    record->body_crc = crc32c_replaced(part->crc, 0, record->body_crc, part->size);
    record->size += part->size;
    record->summed_size += part->size;
}

enum error journal_record_write(struct journal_record *record, struct storage_file *file,
                                uint64_t position)
{
    uint8_t *header = record->bytes;
    size_t body_size = record->size - JOURNAL_RECORD_HEADER_BYTES;
    size_t size = journal_round_up(record->size);
    ASSERT(position >= JOURNAL_BLOCK_BYTES && position % JOURNAL_BLOCK_BYTES == 0);
    store_be64(header, record->id);
    store_be64(header + RECORD_SEQUENCE_AT, record->sequence);
    store_be64(header + RECORD_LIVE_FROM_AT, record->live_from);
    store_be32(header + RECORD_SIZE_AT, (uint32_t)body_size);
    store_be32(header + RECORD_BODY_CRC_AT,
               crc32c(record->body_crc, header + JOURNAL_RECORD_HEADER_BYTES + record->summed_size,
                      body_size - record->summed_size));
    store_be32(header + RECORD_CRC_AT, crc32c(0, header, RECORD_CRC_AT));
    memset(record->bytes + record->size, 0, size - record->size);
    enum error error = storage_write(file, position, record->bytes, size);
    return error == ERROR_NONE ? storage_sync(file) : error;
}

/* ---- tickets ---- */

static void ticket_format(uint64_t ticket, char ret_text[TICKET_FILE_BYTES + 1])
{
    uint8_t bytes[sizeof ticket];
    store_be64(bytes, ticket);
    (void)snprintf(ret_text, TICKET_FILE_BYTES + 1, "%016" PRIx64 " %08" PRIx32 "\n", ticket,
                   crc32c(0, bytes, sizeof bytes));
}

enum error journal_ticket_write(struct storage *storage, const char *directory, uint64_t ticket)
{
    char path[FILE_PATH_BYTES], text[TICKET_FILE_BYTES + 1];
    file_path_in(directory, TICKET_FILE_NAME, path);
    ticket_format(ticket, text);
    return storage_write_over(storage, path, text, TICKET_FILE_BYTES);
}

enum error journal_ticket_read(struct storage *storage, const char *directory, uint64_t *ret_ticket)
{
    char path[FILE_PATH_BYTES], expected[TICKET_FILE_BYTES + 1], *text;
    size_t size;
    file_path_in(directory, TICKET_FILE_NAME, path);
    *ret_ticket = 0;
    enum error error = storage_read_whole(storage, path, TICKET_FILE_BYTES_MAX, &text, &size);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error != ERROR_NONE)
        return error == ERROR_TOO_LARGE ? ERROR_MALFORMED : error;
    uint64_t ticket = strtoull(text, NULL, 16);
    ticket_format(ticket, expected);
    /* A crash may leave a new ticket short, or with zeros at its end. */
    if (strcmp(text, expected) == 0)
        *ret_ticket = ticket;
    else if (size >= TICKET_FILE_BYTES && text[size - 1] != '\0')
        error = ERROR_MALFORMED;
    memory_free(text);
    return error;
}

struct segments_sync {
    struct storage *storage;
    const char *directory;
    enum error error;
};

static void segment_sync(void *context, const struct storage_entry *entry)
{
    struct segments_sync *sync = context;
    struct storage_file *file = NULL;
    char path[FILE_PATH_BYTES];
    const char *suffix;
    int64_t offset;
    if (sync->error != ERROR_NONE || !file_name_parse(entry->name, &offset, &suffix) ||
        strcmp(suffix, LOG_SUFFIX) != 0)
        return;
    file_path_in(sync->directory, entry->name, path);
    sync->error = storage_open(sync->storage, path, STORAGE_READ, &file);
    if (sync->error == ERROR_NONE)
        sync->error = storage_sync(file);
    storage_close(file);
}

enum error journal_directory_leave(struct storage *storage, const char *directory,
                                   bool keeps_records)
{
    char path[FILE_PATH_BYTES];
    struct segments_sync sync = {storage, directory, ERROR_NONE};
    enum error error =
        keeps_records ? storage_list(storage, directory, segment_sync, &sync) : ERROR_NONE;
    if (error == ERROR_NONE)
        error = sync.error;
    file_path_in(directory, TICKET_FILE_NAME, path);
    if (error == ERROR_NONE)
        error = storage_remove(storage, path);
    return error == ERROR_NONE || error == ERROR_NOT_FOUND
               ? storage_sync_directory(storage, directory)
               : error;
}
