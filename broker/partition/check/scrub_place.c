/* SPDX-License-Identifier: Apache-2.0 */
/* The file `topicfs.scrub`: the ages of the last pass, and the tasks that are left.
 *
 *   header  uint32 CRC-32C of the rest, uint8 version, flags, int64 ms since a pass began, ended
 *   task    topic id, int32 partition, uint8 lane, flags, int64 position, end offset, key places
 *
 * It is not synced: an older copy repeats some work, and a torn one begins a new pass. */
#include "base/crc32c.h"
#include "base/report.h"
#include "partition/replica.h"

#define PLACE_FILE "topicfs.scrub"

enum {
    VERSION = 1,
    HEADER_BYTES = 22,
    TASK_BYTES = 46,
    FILE_BYTES_MAX = 256 << 20,
    IN_PASS = 1 << 0,
    ASKED = 1 << 1,
    STORE_PAUSE_MS = 2000,
    STORED_BYTES_PER_MS = 16,
    AGE_BITS = 48,
};

struct place_file {
    struct storage *storage;
    uint8_t *bytes;
    size_t size;
};

static uint8_t flags_of(bool is_in_pass, bool is_asked)
{
    return (uint8_t)((is_in_pass ? IN_PASS : 0) | (is_asked ? ASKED : 0));
}

static enum error file_read(void *context)
{
    struct place_file *file = context;
    char *text = NULL;
    enum error error =
        storage_read_whole(file->storage, PLACE_FILE, FILE_BYTES_MAX, &text, &file->size);
    const uint8_t *at = file->bytes = (uint8_t *)text;
    if (error != ERROR_NONE)
        return error;
    bool is_sound = file->size >= HEADER_BYTES && (file->size - HEADER_BYTES) % TASK_BYTES == 0 &&
                    load_be32(at) == crc32c(0, at + 4, file->size - 4) && at[4] == VERSION &&
                    (load_be64(at + 6) | load_be64(at + 14)) >> AGE_BITS == 0;
    return is_sound ? ERROR_NONE : ERROR_MALFORMED;
}

static enum error task_decode(struct scrub *scrub, const uint8_t *at)
{
    struct scrub_key key = {.index = (int32_t)load_be32(at + 16)};
    int64_t position = (int64_t)load_be64(at + 22), end = (int64_t)load_be64(at + 30);
    int64_t places = (int64_t)load_be64(at + 38);
    memcpy(&key.topic_id, at, sizeof key.topic_id);
    if (at[20] >= SCRUB_LANES || key.index < 0 || position < 0 || end < 0 || places < 0 ||
        (places > 0 && position > DIGEST_KEY_PLACES - places))
        return ERROR_MALFORMED;
    struct scrub_lane *lane = &scrub->lanes[at[20]];
    bool was_opened = scrub_task_find(lane, key) != NULL;
    struct scrub_task *task = scrub_task_add(lane, key);
    if (task == NULL)
        return ERROR_OUT_OF_MEMORY;
    task->position = position;
    task->end_offset = end;
    task->key_places = places;
    task->is_asked = (at[21] & ASKED) != 0;
    task->is_loaded = true;
    task->repeats = was_opened && position > 0;
    scrub_task_set_in_pass(scrub, task, (at[21] & IN_PASS) != 0);
    return ERROR_NONE;
}

enum error scrub_place_load_await(struct procedure *self, struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    struct place_file file = {.storage = table->options.storage};
    enum error error = work_result_await(self, WORK_UPKEEP, file_read, &file);
    if (error == ERROR_NONE) {
        scrub->is_in_pass = (file.bytes[5] & IN_PASS) != 0;
        scrub->is_hurried = scrub->is_in_pass && (file.bytes[5] & ASKED) != 0;
        scrub->pass_begun_ms = -(int64_t)load_be64(file.bytes + 6);
        scrub->pass_ended_ms = -(int64_t)load_be64(file.bytes + 14);
    }
    for (size_t at = HEADER_BYTES; error == ERROR_NONE && at < file.size; at += TASK_BYTES)
        error = task_decode(scrub, file.bytes + at);
    memory_free(file.bytes);
    return error;
}

static void place_encode(const struct partition_table *table, uint8_t *at)
{
    const struct scrub *scrub = &table->scrub;
    at[4] = VERSION;
    at[5] = flags_of(scrub->is_in_pass, scrub->is_hurried);
    store_be64(at + 6, (uint64_t)(scrub_clock_ms(table) - scrub->pass_begun_ms));
    store_be64(at + 14, (uint64_t)(scrub_clock_ms(table) - scrub->pass_ended_ms));
    at += HEADER_BYTES;
    for (int lane = 0; lane < SCRUB_LANES; lane++) {
        for (const struct scrub_task *task = scrub->lanes[lane].tasks; task != NULL;
             task = task->hh.next, at += TASK_BYTES) {
            memcpy(at, &task->key.topic_id, sizeof task->key.topic_id);
            store_be32(at + 16, (uint32_t)task->key.index);
            at[20] = (uint8_t)lane;
            at[21] = flags_of(task->is_in_pass, task->is_asked);
            if (task->begins_anew)
                continue;
            store_be64(at + 22, (uint64_t)task->position);
            store_be64(at + 30, (uint64_t)task->end_offset);
            store_be64(at + 38, (uint64_t)task->key_places);
        }
    }
}

static enum error file_write(void *context)
{
    struct place_file *file = context;
    store_be32(file->bytes, crc32c(0, file->bytes + 4, file->size - 4));
    return storage_replace_whole(file->storage, PLACE_FILE, file->bytes, file->size);
}

int64_t scrub_place_store_await(struct procedure *self, struct partition_table *table)
{
    struct scrub *scrub = &table->scrub;
    struct place_file file = {.storage = table->options.storage, .size = HEADER_BYTES};
    if (table->full) /* The last bytes are for the metadata log. */
        return STORE_PAUSE_MS;
    for (int lane = 0; lane < SCRUB_LANES; lane++)
        file.size += (size_t)HASH_COUNT(scrub->lanes[lane].tasks) * TASK_BYTES;
    file.bytes = memory_allocate(file.size);
    if (file.bytes == NULL)
        return STORE_PAUSE_MS;
    place_encode(table, file.bytes);
    scrub->is_changed = false;
    enum error error = work_result_await(self, WORK_UPKEEP, file_write, &file);
    memory_free(file.bytes);
    if (error != ERROR_NONE && !scrub->store_has_failed && !table->closing)
        report(REPORT_INFO, "scrub_place_not_stored", "", "error=\"%s\"", error_text(error));
    scrub->store_has_failed = error != ERROR_NONE;
    return STORE_PAUSE_MS + (int64_t)file.size / STORED_BYTES_PER_MS;
}
