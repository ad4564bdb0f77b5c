/* SPDX-License-Identifier: Apache-2.0 */
/* The partition's directory at open: what is there, what a crash left half done, whose it is. */
#include "base/search.h"
#include "log/directory.h"
#include "log/tier_state.h"

#include "base/array.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "log/transaction_index.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Names are collected first: the directory must not change while it is listed. */
struct file_entry {
    int64_t offset;  /* -1: no number in the name. */
    char suffix[40]; /* Behind the number, or the whole name. */
};

struct file_list {
    struct file_entry *entries;
    uint32_t count;
    uint32_t capacity;
    enum error error;
};

static void entry_collect(void *context, const struct storage_entry *found)
{
    struct file_list *list = context;
    int64_t offset;
    const char *suffix;
    if (list->error != ERROR_NONE || found->is_directory)
        return;
    if (!file_name_parse(found->name, &offset, &suffix)) {
        offset = -1;
        suffix = found->name;
    }
    if (strlen(suffix) >= sizeof list->entries[0].suffix)
        return; /* Not ours. */
    if (!array_room(list->entries, list->capacity, list->count, 1)) {
        list->error = ERROR_OUT_OF_MEMORY;
        return;
    }
    struct file_entry *entry = &list->entries[list->count++];
    entry->offset = offset;
    memcpy(entry->suffix, suffix, strlen(suffix) + 1);
}

static bool ends_with(const char *text, const char *end)
{
    size_t text_size = strlen(text);
    size_t end_size = strlen(end);
    return text_size >= end_size && strcmp(text + text_size - end_size, end) == 0;
}

static enum error entry_remove(struct log *log, struct file_entry *entry)
{
    char path[FILE_PATH_BYTES];
    if (entry->offset >= 0) {
        struct file_place place = {log->storage, log->directory, entry->offset};
        file_path(&place, entry->suffix, path);
    } else {
        file_path_in(log->directory, entry->suffix, path);
    }
    enum error error = storage_remove(log->storage, path);
    log->directory_unsynced = true;
    entry->offset = -1;
    entry->suffix[0] = '\0';
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* Temporary files of a write, a cleaning or a deletion that a crash interrupted. A cleaning that
 * left .cleaned files had not yet renamed all to .swap: its .swap files at or above the lowest of
 * them go too (Kafka: LogLoader.removeTempFilesAndCollectSwapFiles). */
static enum error temporary_remove(struct log *log, struct file_list *list)
{
    int64_t lowest_cleaned = INT64_MAX;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct file_entry *entry = &list->entries[i];
        if (ends_with(entry->suffix, ".cleaned") && entry->offset >= 0 &&
            entry->offset < lowest_cleaned)
            lowest_cleaned = entry->offset;
    }
    for (uint32_t i = 0; i < list->count; i++) {
        struct file_entry *entry = &list->entries[i];
        bool is_swap = ends_with(entry->suffix, ".swap") && entry->offset >= 0;
        if (ends_with(entry->suffix, ".tmp") ||
            (entry->offset >= 0 &&
             (ends_with(entry->suffix, ".cleaned") || ends_with(entry->suffix, DELETED_SUFFIX))) ||
            (is_swap && entry->offset >= lowest_cleaned)) {
            enum error error = entry_remove(log, entry);
            if (error != ERROR_NONE)
                return error;
        }
    }
    return ERROR_NONE;
}

/* A whole .log.swap replaces the segments its batches cover; its indexes are built anew. */
static enum error swap_complete(struct log *log, struct file_list *list, struct file_entry *swap)
{
    char from[FILE_PATH_BYTES];
    char to[FILE_PATH_BYTES];
    struct file_place place = {log->storage, log->directory, swap->offset};
    file_path(&place, LOG_SUFFIX ".swap", from);
    file_path(&place, LOG_SUFFIX, to);
    /* Opened under its temporary name to learn where its batches end. */
    struct file_place probe = place;
    struct segment *segment;
    int64_t next_offset = swap->offset + 1;
    enum error error = segment_open_as(&probe, LOG_SUFFIX ".swap", 0, &segment);
    if (error != ERROR_NONE)
        return error;
    struct segment_scan scan;
    segment_scan_init(&scan, segment, 0, segment->size_bytes, swap->offset);
    struct batch_header header;
    uint64_t position;
    while ((error = segment_scan_next(&scan, &header, &position)) == ERROR_NONE)
        next_offset = batch_last_offset(&header) + 1;
    segment_unref(segment);
    if (error != ERROR_NOT_FOUND)
        return error;
    for (uint32_t i = 0; i < list->count; i++) {
        struct file_entry *entry = &list->entries[i];
        if (entry == swap || entry->offset < swap->offset || entry->offset >= next_offset ||
            (ends_with(entry->suffix, ".swap") && entry->offset != swap->offset) ||
            strcmp(entry->suffix, SNAPSHOT_SUFFIX) == 0)
            continue;
        error = entry_remove(log, entry);
        if (error != ERROR_NONE)
            return error;
    }
    error = storage_rename(log->storage, from, to);
    if (error == ERROR_NONE)
        memcpy(swap->suffix, LOG_SUFFIX, sizeof LOG_SUFFIX);
    return error;
}

static enum error swaps_complete(struct log *log, struct file_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct file_entry *entry = &list->entries[i];
        if (entry->offset < 0 || strcmp(entry->suffix, LOG_SUFFIX ".swap") != 0)
            continue;
        enum error error = swap_complete(log, list, entry);
        if (error != ERROR_NONE)
            return error;
    }
    for (uint32_t i = 0; i < list->count; i++) { /* Index files of a swap without its .log. */
        struct file_entry *entry = &list->entries[i];
        if (entry->offset < 0 || !ends_with(entry->suffix, ".swap"))
            continue;
        enum error error = entry_remove(log, entry);
        if (error != ERROR_NONE)
            return error;
    }
    return ERROR_NONE;
}

/* Index files without their .log. */
static enum error orphans_remove(struct log *log, struct file_list *list,
                                 const struct log_listing *listing)
{
    static const char *const suffixes[] = {OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX,
                                           LINE_INDEX_SUFFIX, TRANSACTION_INDEX_SUFFIX,
                                           ABORT_INDEX_SUFFIX};
    for (uint32_t i = 0; i < list->count; i++) {
        struct file_entry *entry = &list->entries[i];
        bool is_index = false;
        for (size_t j = 0; j < sizeof suffixes / sizeof suffixes[0]; j++)
            is_index = is_index || strcmp(entry->suffix, suffixes[j]) == 0;
        if (!is_index || entry->offset < 0 || log_listing_has(listing, entry->offset))
            continue;
        enum error error = entry_remove(log, entry);
        if (error != ERROR_NONE)
            return error;
    }
    return ERROR_NONE;
}

/* In ascending order, so that each goes to the end of the log's array. */
static enum error snapshots_remember(struct log *log, const struct file_list *list,
                                     int64_t *offsets)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->entries[i].offset >= 0 && strcmp(list->entries[i].suffix, SNAPSHOT_SUFFIX) == 0)
            offsets[count++] = list->entries[i].offset;
    }
    qsort(offsets, count, sizeof *offsets, int64_order);
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < count; i++)
        error = log_snapshot_remember(log, offsets[i]);
    return error;
}

static enum error listing_fill(struct log *log, const struct file_list *list,
                               struct log_listing *listing)
{
    listing->bases = memory_allocate_array(list->count + 1, sizeof *listing->bases);
    if (listing->bases == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = snapshots_remember(log, list, listing->bases); /* It is still unused. */
    if (error != ERROR_NONE)
        return error;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct file_entry *entry = &list->entries[i];
        listing->has_own_files |= strcmp(entry->suffix, LINE_INDEX_SUFFIX) == 0 ||
                                  strncmp(entry->suffix, "topicfs.", strlen("topicfs.")) == 0;
        if (entry->offset >= 0 && strcmp(entry->suffix, LOG_SUFFIX) == 0)
            listing->bases[listing->count++] = entry->offset;
    }
    qsort(listing->bases, listing->count, sizeof *listing->bases, int64_order);
    return ERROR_NONE;
}

enum error log_files_list(struct log *log, struct log_listing *ret_listing, struct failure *failure)
{
    struct file_list list = {0};
    enum error error = storage_list(log->storage, log->directory, entry_collect, &list);
    if (error == ERROR_NONE)
        error = list.error;
    if (error == ERROR_NONE)
        error = temporary_remove(log, &list);
    if (error == ERROR_NONE)
        error = swaps_complete(log, &list);
    if (error == ERROR_NONE)
        error = listing_fill(log, &list, ret_listing);
    if (error == ERROR_NONE)
        error = orphans_remove(log, &list, ret_listing);
    memory_free(list.entries);
    return error == ERROR_NONE ? ERROR_NONE : failure_at(failure, error, "list the files");
}

void log_listing_done(struct log_listing *listing)
{
    memory_free(listing->bases);
    *listing = (struct log_listing){0};
}

bool log_listing_has(const struct log_listing *listing, int64_t base_offset)
{
    return listing->count > 0 && bsearch(&base_offset, listing->bases, listing->count,
                                         sizeof *listing->bases, int64_order) != NULL;
}

void log_listing_insert(struct log_listing *listing, int64_t base_offset)
{
    if (log_listing_has(listing, base_offset))
        return;
    uint32_t index = listing->count++;
    for (; index > 0 && listing->bases[index - 1] > base_offset; index--)
        listing->bases[index] = listing->bases[index - 1];
    listing->bases[index] = base_offset;
}

struct storage *log_file_path(const struct log *log, const char *name, char *ret_path)
{
    file_path_in(log->directory, name, ret_path);
    return log->storage;
}

/* ---- partition.metadata ---- */

#define TIER_MARK "\ntopicfs_pieces: 1"

/* "version: 0\ntopic_id: <22 characters>" (Kafka: PartitionMetadataFile). */
static bool metadata_parse(const char *text, struct uuid *ret_topic_id, bool *ret_is_marked)
{
    static const char version[] = "version: 0\n";
    static const char key[] = "topic_id: ";
    if (strncmp(text, version, sizeof version - 1) != 0)
        return false;
    text += sizeof version - 1;
    if (strncmp(text, key, sizeof key - 1) != 0)
        return false;
    text += sizeof key - 1;
    char id[UUID_TEXT_BYTES];
    size_t length = strcspn(text, "\r\n");
    *ret_is_marked = strcmp(text + length, TIER_MARK) == 0;
    if (length >= sizeof id ||
        (!*ret_is_marked && text[length + strspn(text + length, "\r\n")] != '\0'))
        return false;
    memcpy(id, text, length);
    id[length] = '\0';
    return uuid_from_text(id, ret_topic_id);
}

enum { METADATA_BYTES = sizeof "version: 0\ntopic_id: " - 1 + UUID_TEXT_BYTES - 1 };

enum { MARKED_BYTES = METADATA_BYTES + sizeof TIER_MARK - 1 };

/* With the mark, which lies behind the first METADATA_BYTES. */
static void metadata_format(const struct uuid *topic_id, char ret_text[MARKED_BYTES + 1])
{
    char id[UUID_TEXT_BYTES];
    uuid_to_text(topic_id, id);
    int size = snprintf(ret_text, MARKED_BYTES + 1, "version: 0\ntopic_id: %s" TIER_MARK, id);
    ASSERT(size == MARKED_BYTES);
}

enum error log_metadata_mark(const struct file_place *place, const struct uuid *topic_id)
{
    char text[MARKED_BYTES + 1];
    char path[FILE_PATH_BYTES];
    metadata_format(topic_id, text);
    file_path_in(place->directory, METADATA_FILE_NAME, path);
    return storage_write_whole(place->storage, path, text, MARKED_BYTES);
}

/* In place, so that it works on a full disk. */
enum error log_metadata_unmark(const struct file_place *place)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    file_path_in(place->directory, METADATA_FILE_NAME, path);
    enum error error = storage_open(place->storage, path, STORAGE_WRITE, &file);
    if (error != ERROR_NONE)
        return error;
    error = storage_truncate(file, METADATA_BYTES);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    storage_close(file);
    return error;
}

static enum error metadata_write(struct log *log)
{
    char text[MARKED_BYTES + 1];
    char path[FILE_PATH_BYTES];
    metadata_format(&log->topic_id, text);
    file_path_in(log->directory, METADATA_FILE_NAME, path);
    log->parent_unsynced = true;
    log->directory_unsynced = true;
    return storage_replace_whole(log->storage, path, text, METADATA_BYTES);
}

/* It goes to stable storage with the first records: where none were synced a power cut may have
 * torn it, and nobody can say whose what is here is. A clean stop says nothing of a log that it
 * could not open. */
static bool metadata_torn(const struct log_open_options *options, const char *text, size_t size)
{
    return options->recovery_point <= 0 && (size < METADATA_BYTES || memchr(text, 0, size) != NULL);
}

/* Without the mark the log would lose its pieces, and the backup would drop them. */
static enum error metadata_renew(struct log *log)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    file_path_in(log->directory, TIER_FILE_NAME, path);
    enum error error = log->directory_made ? ERROR_NOT_FOUND
                                           : storage_open(log->storage, path, STORAGE_READ, &file);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? metadata_write(log) : error;
    storage_close(file);
    log->is_marked = true;
    return log_metadata_mark(&(struct file_place){log->storage, log->directory, 0}, &log->topic_id);
}

static enum error metadata_read(struct log *log, const struct log_open_options *options,
                                struct failure *failure)
{
    char path[FILE_PATH_BYTES];
    file_path_in(log->directory, METADATA_FILE_NAME, path);
    char *text = NULL;
    size_t size = 0;
    enum error error = ERROR_NOT_FOUND;
    if (!log->directory_made)
        error = storage_read_whole(log->storage, path, 4096, &text, &size);
    if (error == ERROR_NOT_FOUND) {
        if (uuid_is_zero(&log->topic_id))
            return ERROR_NONE;
        error = metadata_renew(log);
        return error == ERROR_NONE ? ERROR_NONE
                                   : failure_at(failure, error, "write %s", METADATA_FILE_NAME);
    }
    struct uuid found = UUID_ZERO;
    if (error == ERROR_NONE) {
        if (metadata_torn(options, text, size))
            error = ERROR_INCONSISTENT_TOPIC_ID;
        else if (strlen(text) != size || !metadata_parse(text, &found, &log->is_marked))
            error = ERROR_MALFORMED;
        memory_free(text);
    }
    if (error != ERROR_NONE)
        return failure_at(failure, error, "read %s", METADATA_FILE_NAME);
    if (uuid_is_zero(&log->topic_id))
        log->topic_id = found;
    if (!uuid_equals(&log->topic_id, &found))
        return failure_at(failure, ERROR_INCONSISTENT_TOPIC_ID, "%s", METADATA_FILE_NAME);
    return ERROR_NONE;
}

enum error log_metadata_agree(struct log *log, const struct log_open_options *options,
                              const struct log_memory *memory, struct failure *failure)
{
    const struct segment_list *list = &memory->list;
    if (!memory->has_list || uuid_is_zero(&list->topic_id))
        return metadata_read(log, options, failure);
    log->topic_id = list->topic_id;
    enum error error = metadata_read(log, options, NULL);
    bool is_wrong = error == ERROR_INCONSISTENT_TOPIC_ID || error == ERROR_MALFORMED ||
                    error == ERROR_TOO_LARGE;
    bool lacks_mark = error == ERROR_NONE && !log->is_marked && list->count > 0 &&
                      options->log_start_offset < list->seals[0].base_offset;
    if (is_wrong || lacks_mark) {
        log->is_marked = false;
        log->rebuilt_count += is_wrong && options->recovery_point > 0;
        error = metadata_renew(log);
    }
    return error == ERROR_NONE ? ERROR_NONE : failure_at(failure, error, "%s", METADATA_FILE_NAME);
}

enum error log_origin_read(struct storage *storage, const char *name, struct log_origin *ret_origin)
{
    char path[FILE_PATH_BYTES];
    char *text = NULL;
    size_t size = 0;
    struct log_origin origin = {.leader_epoch = -1};
    file_path_in(name, METADATA_FILE_NAME, path);
    enum error error = storage_read_whole(storage, path, 4096, &text, &size);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    /* Apache Kafka before 2.8 has leader epochs, but no topic ids. */
    bool has_id = error == ERROR_NONE;
    bool is_marked;
    bool sound =
        !has_id || (strlen(text) == size && metadata_parse(text, &origin.topic_id, &is_marked));
    memory_free(text);
    struct segment_list list;
    struct segment_list_file file;
    if (segment_list_read(storage, name, &list, &file) == ERROR_NONE) {
        if (!uuid_is_zero(&list.topic_id)) { /* This copy of the id has a checksum. */
            origin.topic_id = list.topic_id;
            has_id = sound = true;
        }
        segment_list_done(&list);
    }
    struct epoch_cache epochs;
    epoch_cache_init(&epochs);
    error = sound ? epoch_cache_load(&epochs, storage, name) : ERROR_MALFORMED;
    origin.leader_epoch = epoch_cache_latest(&epochs);
    epoch_cache_done(&epochs);
    *ret_origin = origin;
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    return has_id ? ERROR_NONE : ERROR_NOT_FOUND;
}
