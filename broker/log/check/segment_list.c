/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes of the list of segments. */
#include "log/check/segment_list.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"

#include <stdlib.h>
#include <string.h>

enum {
    TOPIC_ID_AT = 8,
    ERA_AT = 24,
    START_AT = 32,
    SYNCED_AT = 40,
    EPOCHS_FROM_AT = 48,
    EPOCHS_TO_AT = 56,
    EPOCHS_SUM_AT = 64,
    REWIND_AT = 68,
    COUNT_AT = 72,
    SEALS_CRC_AT = 76,
    EXPIRED_AT = 80,
    HEADER_CRC_AT = 88,
    HEADER_BYTES = 92,
    PURGES_CRC_AT = 36,
    PURGES_BYTES = 40,
    FILE_BYTES_MAX = 256 << 20,
    WHOLE_BYTES_MAX = 64 << 10, /* One write is not torn by a kill, and mends the file. */
};

static const uint8_t magic[TOPIC_ID_AT] = {'T', 'F', 'S', 'S', 'E', 'G', 'S', '1'};

static size_t seal_position(uint32_t index)
{
    return HEADER_BYTES + (size_t)index * SEAL_BYTES;
}

/* Below, `bytes` are the header, the `count` seals of a list, and the purges. */
static uint32_t seals_crc(const struct segment_list *list, const uint8_t *bytes, uint32_t count)
{
    return crc32c(list->front_crc, bytes + HEADER_BYTES, (size_t)count * SEAL_BYTES);
}

static uint32_t purges_crc(const struct segment_list *list, const uint8_t *bytes)
{
    return crc32c(load_be32(bytes + HEADER_CRC_AT), bytes + seal_position(list->count),
                  PURGES_CRC_AT);
}

static struct segment_list_file file_of(const struct segment_list *list, const uint8_t *bytes,
                                        bool has_purges)
{
    uint32_t front = list->count > 0 ? list->count - 1 : 0;
    return (struct segment_list_file){true, load_be32(bytes + HEADER_CRC_AT),
                                      has_purges ? purges_crc(list, bytes) : 0,
                                      list->front_count + front, seals_crc(list, bytes, front)};
}

/* ---- reading ---- */

bool seal_decode(const uint8_t *at, int64_t previous_base, struct seal *seal)
{
    seal->base_offset = (int64_t)load_be64(at);
    seal->next_offset = (int64_t)load_be64(at + 8);
    seal->largest_timestamp = (int64_t)load_be64(at + 16);
    seal->text_bytes = (int64_t)load_be64(at + 24);
    seal->size = load_be32(at + 32);
    seal->flags = load_be32(at + 36);
    for (size_t i = 0; i < SEAL_SUMS; i++)
        seal->sums[i] = load_be32(at + SEAL_SUMS_AT + 4 * i);
    return seal->base_offset > previous_base && seal->next_offset >= seal->base_offset &&
           seal->size <= INT32_MAX;
}

static void purges_decode(const uint8_t *bytes, size_t size, struct segment_list *list)
{
    const uint8_t *at = bytes + seal_position(list->count);
    list->has_purges = size - seal_position(list->count) >= PURGES_BYTES &&
                       load_be32(at + PURGES_CRC_AT) == purges_crc(list, bytes);
    if (list->has_purges)
        list->purges = (struct log_purges){.purged_offset = (int64_t)load_be64(at),
                                           .applied_offset = (int64_t)load_be64(at + 8),
                                           .held_offset = (int64_t)load_be64(at + 16),
                                           .due_ms = (int64_t)load_be64(at + 24),
                                           .applied_epoch = (int32_t)load_be32(at + 32)};
}

static enum error list_decode(const uint8_t *bytes, size_t size, struct segment_list *ret_list)
{
    if (size < HEADER_BYTES || memcmp(bytes, magic, sizeof magic) != 0 ||
        load_be32(bytes + HEADER_CRC_AT) != crc32c(0, bytes, HEADER_CRC_AT))
        return ERROR_MALFORMED;
    struct segment_list list = {.era = load_be64(bytes + ERA_AT),
                                .start_offset = (int64_t)load_be64(bytes + START_AT),
                                .synced_offset = (int64_t)load_be64(bytes + SYNCED_AT),
                                .epochs_from = (int64_t)load_be64(bytes + EPOCHS_FROM_AT),
                                .epochs_to = (int64_t)load_be64(bytes + EPOCHS_TO_AT),
                                .epochs_sum = load_be32(bytes + EPOCHS_SUM_AT),
                                .rewind_epoch = (int32_t)load_be32(bytes + REWIND_AT),
                                .expired_offset = (int64_t)load_be64(bytes + EXPIRED_AT),
                                .count = load_be32(bytes + COUNT_AT)};
    memcpy(&list.topic_id, bytes + TOPIC_ID_AT, ERA_AT - TOPIC_ID_AT);
    if (list.count > (size - HEADER_BYTES) / SEAL_BYTES ||
        load_be32(bytes + SEALS_CRC_AT) != seals_crc(&list, bytes, list.count))
        return ERROR_MALFORMED;
    list.seals = memory_allocate_array(list.count + 1, sizeof *list.seals);
    if (list.seals == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < list.count; i++) {
        int64_t previous_base = i == 0 ? -1 : list.seals[i - 1].base_offset;
        if (!seal_decode(bytes + seal_position(i), previous_base, &list.seals[i])) {
            segment_list_done(&list);
            return ERROR_MALFORMED;
        }
    }
    purges_decode(bytes, size, &list);
    *ret_list = list;
    return ERROR_NONE;
}

enum error segment_list_read(struct storage *storage, const char *directory,
                             struct segment_list *ret_list, struct segment_list_file *ret_file)
{
    char path[FILE_PATH_BYTES];
    char *text;
    size_t size;
    file_path_in(directory, SEGMENT_LIST_FILE_NAME, path);
    enum error error = storage_read_whole(storage, path, FILE_BYTES_MAX, &text, &size);
    if (error != ERROR_NONE)
        return error == ERROR_TOO_LARGE ? ERROR_MALFORMED : error;
    error = list_decode((const uint8_t *)text, size, ret_list);
    if (error == ERROR_NONE)
        *ret_file = file_of(ret_list, (const uint8_t *)text, ret_list->has_purges);
    memory_free(text);
    return error;
}

static int base_compare(const void *key, const void *entry)
{
    int64_t wanted = *(const int64_t *)key, base = ((const struct seal *)entry)->base_offset;
    return (wanted > base) - (wanted < base);
}

struct seal *segment_list_find(const struct segment_list *list, int64_t base_offset)
{
    if (list->count == 0)
        return NULL;
    return bsearch(&base_offset, list->seals, list->count, sizeof *list->seals, base_compare);
}

void segment_list_done(struct segment_list *list)
{
    memory_free(list->seals);
    *list = (struct segment_list){0};
}

/* ---- writing ---- */

void seal_encode(const struct seal *seal, uint8_t *at)
{
    store_be64(at, (uint64_t)seal->base_offset);
    store_be64(at + 8, (uint64_t)seal->next_offset);
    store_be64(at + 16, (uint64_t)seal->largest_timestamp);
    store_be64(at + 24, (uint64_t)seal->text_bytes);
    store_be32(at + 32, seal->size);
    store_be32(at + 36, seal->flags);
    for (size_t i = 0; i < SEAL_SUMS; i++)
        store_be32(at + SEAL_SUMS_AT + 4 * i, seal->sums[i]);
}

static void list_encode(const struct segment_list *list, uint8_t *bytes)
{
    for (uint32_t i = 0; i < list->count; i++)
        seal_encode(&list->seals[i], bytes + seal_position(i));
    memcpy(bytes, magic, sizeof magic);
    memcpy(bytes + TOPIC_ID_AT, &list->topic_id, ERA_AT - TOPIC_ID_AT);
    store_be64(bytes + ERA_AT, list->era);
    store_be64(bytes + START_AT, (uint64_t)list->start_offset);
    store_be64(bytes + SYNCED_AT, (uint64_t)list->synced_offset);
    store_be64(bytes + EPOCHS_FROM_AT, (uint64_t)list->epochs_from);
    store_be64(bytes + EPOCHS_TO_AT, (uint64_t)list->epochs_to);
    store_be32(bytes + EPOCHS_SUM_AT, list->epochs_sum);
    store_be32(bytes + REWIND_AT, (uint32_t)list->rewind_epoch);
    store_be32(bytes + COUNT_AT, list->front_count + list->count);
    store_be32(bytes + SEALS_CRC_AT, seals_crc(list, bytes, list->count));
    store_be64(bytes + EXPIRED_AT, (uint64_t)list->expired_offset);
    store_be32(bytes + HEADER_CRC_AT, crc32c(0, bytes, HEADER_CRC_AT));
    uint8_t *at = bytes + seal_position(list->count);
    store_be64(at, (uint64_t)list->purges.purged_offset);
    store_be64(at + 8, (uint64_t)list->purges.applied_offset);
    store_be64(at + 16, (uint64_t)list->purges.held_offset);
    store_be64(at + 24, (uint64_t)list->purges.due_ms);
    store_be32(at + 32, (uint32_t)list->purges.applied_epoch);
    store_be32(at + PURGES_CRC_AT, purges_crc(list, bytes));
}

/* Writes the header, and `rest` at its position. At position 0 the rest includes the header. */
static enum error bytes_write(struct storage *storage, const char *directory, const uint8_t *header,
                              struct slice rest, size_t position, bool syncs)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    file_path_in(directory, SEGMENT_LIST_FILE_NAME, path);
    enum error error = storage_open(storage, path, STORAGE_WRITE | STORAGE_CREATE, &file);
    if (error != ERROR_NONE)
        return error;
    error = storage_write(file, position, rest.data, rest.size);
    if (error == ERROR_NONE && position > 0)
        error = storage_write(file, 0, header, HEADER_BYTES);
    if (error == ERROR_NONE && syncs)
        error = storage_sync(file);
    storage_close(file);
    return error;
}

void segment_list_skip_front(struct segment_list *list, const struct segment_list_file *file)
{
    ASSERT(list->count == 0);
    if (file->is_known && seal_position(file->front_count) > WHOLE_BYTES_MAX) {
        list->front_count = file->front_count;
        list->front_crc = file->front_crc;
    }
}

/* How many of the list's seals need not be written, with those that it leaves out. */
static uint32_t kept_count(const struct segment_list *list, const uint8_t *bytes,
                           const struct segment_list_file *file)
{
    if (list->front_count > 0)
        return list->front_count;
    bool keeps_front = seal_position(list->count) + PURGES_BYTES > WHOLE_BYTES_MAX &&
                       file->is_known && file->front_count < list->count &&
                       file->front_crc == seals_crc(list, bytes, file->front_count);
    return keeps_front ? file->front_count : 0;
}

enum error segment_list_write(struct storage *storage, const char *directory,
                              const struct segment_list *list, bool syncs,
                              struct segment_list_file *file)
{
    size_t size = seal_position(list->count) + PURGES_BYTES;
    uint8_t *bytes = memory_allocate_raw(size);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    list_encode(list, bytes);
    enum error error = ERROR_NONE;
    if (syncs || !file->is_known || file->header_crc != load_be32(bytes + HEADER_CRC_AT) ||
        file->purges_crc != purges_crc(list, bytes)) {
        uint32_t kept = kept_count(list, bytes, file);
        size_t from = kept > 0 ? seal_position(kept - list->front_count) : 0;
        error = bytes_write(storage, directory, bytes, slice_from(bytes + from, size - from),
                            kept > 0 ? seal_position(kept) : 0, syncs);
        *file = error == ERROR_NONE ? file_of(list, bytes, true) : (struct segment_list_file){0};
    }
    memory_free(bytes);
    return error;
}

enum error segment_list_remove(struct storage *storage, const char *directory)
{
    char path[FILE_PATH_BYTES];
    file_path_in(directory, SEGMENT_LIST_FILE_NAME, path);
    enum error error = storage_remove(storage, path);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    return storage_sync_directory(storage, directory);
}
