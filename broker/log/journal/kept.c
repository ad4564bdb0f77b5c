/* SPDX-License-Identifier: Apache-2.0 */
/* In the data directory the files keep their names, so earlier releases remove them. On the
 * journal's own disk they get other names, because there a file with a journal's name may hold the
 * only copy of another directory's records. */
#include "log/journal/journal.h"

#include "base/assertion.h"
#include "log/journal/format.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPARE_FILE_PREFIX "topicfs.spare."

enum { STOP_ERASES_BYTES = 64 << 20 }; /* Clients may wait for the restart. */

static const char *prefix_of(const struct journal_kept *kept)
{
    return kept->has_own_disk ? SPARE_FILE_PREFIX : JOURNAL_FILE_PREFIX;
}

static void kept_name(const struct journal_kept *kept, uint32_t index,
                      char ret_name[FILE_PATH_BYTES])
{
    (void)snprintf(ret_name, FILE_PATH_BYTES, "%s%" PRIu32, prefix_of(kept), index);
}

struct file_search {
    const char *prefix;
    uint32_t count;
};

static void file_note(void *context, const struct storage_entry *entry)
{
    struct file_search *search = context;
    if (strncmp(entry->name, search->prefix, strlen(search->prefix)) != 0)
        return;
    unsigned long index = strtoul(entry->name + strlen(search->prefix), NULL, 10);
    if (index >= search->count && index < JOURNAL_FILES_MAX)
        search->count = (uint32_t)index + 1;
}

/* Raises *count above the number of each file. */
static enum error files_count(struct storage *storage, const char *prefix, uint32_t *count)
{
    struct file_search search = {prefix, *count};
    enum error error = storage_list(storage, "", file_note, &search);
    *count = search.count;
    return error;
}

enum error journal_kept_count(struct journal_kept *kept)
{
    return files_count(kept->storage, prefix_of(kept), &kept->count);
}

enum error journal_kept_remove(struct journal_kept *kept, uint32_t index)
{
    char name[FILE_PATH_BYTES];
    kept_name(kept, index, name);
    enum error error = storage_remove(kept->storage, name);
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* Earlier releases look for the other files only if the first one is there, so it goes last. */
static enum error all_remove(struct journal_kept *kept)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && kept->count > 0)
        error = journal_kept_remove(kept, --kept->count);
    return error;
}

/* A killed process may have replaced meta.properties without the sync. */
static enum error files_release(struct journal_kept *kept)
{
    enum error error = journal_kept_count(kept);
    return error == ERROR_NONE && kept->count > 0 ? storage_sync_directory(kept->storage, "")
                                                  : error;
}

enum error journal_files_remove(struct storage *storage)
{
    struct journal_kept kept = {.storage = storage};
    enum error error = files_release(&kept);
    return error == ERROR_NONE ? all_remove(&kept) : error;
}

static enum error files_rename(struct journal_kept *kept)
{
    char from[FILE_PATH_BYTES], to[FILE_PATH_BYTES];
    uint32_t count = 0;
    enum error error = files_count(kept->storage, JOURNAL_FILE_PREFIX, &count);
    while (error == ERROR_NONE && count-- > 0) {
        journal_file_name(count, from);
        kept_name(kept, count, to);
        error = storage_rename(kept->storage, from, to);
        error = error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    }
    if (error != ERROR_NONE) /* A new name may need space. */
        error = journal_files_remove(kept->storage);
    /* Names that a power cut brought back would look foreign to the next witness. */
    return error == ERROR_NONE ? storage_sync_directory(kept->storage, "") : error;
}

enum error journal_kept_collect(struct journal_kept *kept)
{
    enum error error = kept->has_own_disk ? files_rename(kept) : ERROR_NONE;
    if (error == ERROR_NONE)
        error = files_release(kept);
    return error == ERROR_NONE && kept->count <= JOURNAL_FILES_FIRST ? all_remove(kept) : error;
}

/* With `end` 0 it empties the file, or makes an empty one. */
static enum error file_erase(struct journal_kept *kept, uint32_t index, uint32_t end)
{
    char name[FILE_PATH_BYTES];
    struct storage_file *file = NULL;
    unsigned flags = end == 0 ? STORAGE_CREATE | STORAGE_TRUNCATE : STORAGE_UNCACHED;
    kept_name(kept, index, name);
    enum error error = storage_open(kept->storage, name, STORAGE_WRITE | flags, &file);
    if (error == ERROR_NONE && end > 0)
        error = journal_file_zero(file, JOURNAL_BLOCK_BYTES, end);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    storage_close(file);
    return error;
}

enum error journal_kept_erase(struct journal_kept *kept)
{
    enum error error = ERROR_NONE;
    uint32_t left = STOP_ERASES_BYTES;
    for (uint32_t i = 0; error == ERROR_NONE && i < kept->count; i++) {
        uint32_t end = kept->used_bytes[i] <= left ? kept->used_bytes[i] : 0;
        if (kept->used_bytes[i] == JOURNAL_BLOCK_BYTES)
            continue;
        left -= end;
        /* The first name shows that there are files, and the last one how many there should be. */
        bool stays = end > 0 || i == 0 || i == kept->count - 1;
        if (!stays || file_erase(kept, i, end) != ERROR_NONE)
            error = journal_kept_remove(kept, i);
    }
    return error == ERROR_NONE && kept->count > 0 ? storage_sync_directory(kept->storage, "")
                                                  : error;
}

/* A restore may have put the mark of a clean stop beside the files of a crash. */
static bool begins_with_zeros(struct storage_file *file)
{
    uint8_t memory[2 * JOURNAL_BLOCK_BYTES] = {0}, *block = journal_align(memory);
    size_t size = 0;
    return storage_read(file, JOURNAL_BLOCK_BYTES, block, JOURNAL_BLOCK_BYTES, &size) ==
               ERROR_NONE &&
           size == JOURNAL_BLOCK_BYTES && block[0] == 0 && memcmp(block, block + 1, size - 1) == 0;
}

static enum error file_stamp(struct storage_file *file, struct journal_header header)
{
    uint64_t size;
    enum error error = storage_size(file, &size);
    if (error == ERROR_NONE)
        error = size == header.size ? journal_header_write(file, header) : ERROR_MALFORMED;
    return error == ERROR_NONE ? storage_sync(file) : error;
}

enum error journal_kept_reuse(struct journal_kept *kept, uint32_t from,
                              struct journal_header header, struct storage_file **ret_file,
                              bool *ret_is_erased)
{
    char old_name[FILE_PATH_BYTES], name[FILE_PATH_BYTES];
    struct storage_file *file;
    /* A higher number would replace a file that is still to be reused. */
    ASSERT(header.id != 0 && header.index <= from && from < JOURNAL_FILES_MAX);
    kept_name(kept, from, old_name);
    journal_file_name(header.index, name);
    enum error error = storage_open(kept->storage, old_name, JOURNAL_OPEN_FLAGS, &file);
    if (error != ERROR_NONE)
        return error;
    *ret_is_erased = kept->used_bytes[from] == JOURNAL_BLOCK_BYTES && begins_with_zeros(file);
    error = file_stamp(file, header);
    if (error == ERROR_NONE && strcmp(old_name, name) != 0)
        error = storage_rename(kept->storage, old_name, name);
    if (error == ERROR_NONE)
        *ret_file = file;
    else
        storage_close(file);
    return error;
}
