/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the entries by the names of their directories. */
#include "aside/entries.h"

#include "base/memory.h"
#include "base/search.h"
#include "base/text.h"
#include "base/tree_move.h"
#include "log/directory.h"
#include "log/segment.h"
#include "log/set_aside.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NOTE_NAME "topicfs.restored"
#define STRAY_SUFFIX "-stray"
#define DIGITS "0123456789"

enum { PATH_BYTES = 1024 };

struct walk {
    struct storage *storage;
    struct slice wanted;
    aside_entry_visit *visit;
    void *context;
};

/* ---- directories ---- */

typedef enum error child_visit(const void *context, const char *path, const char *name,
                               bool is_directory);

static void name_add(void *context, const struct storage_entry *entry)
{
    text_add_bytes(context, entry->is_directory ? "d" : "f", 1);
    text_add_bytes(context, entry->name, strlen(entry->name) + 1);
}

/* A directory that is gone has no children: another request may be removing it. */
static enum error children_each(struct storage *storage, const char *path, child_visit *visit,
                                const void *context, uint32_t *ret_count)
{
    struct text names = {0};
    enum error error = storage_list(storage, path, name_add, &names);
    error = names.failed ? ERROR_OUT_OF_MEMORY : error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    for (size_t at = 0; error == ERROR_NONE && at < names.size;
         at += strlen(names.bytes + at) + 1) {
        char child[PATH_BYTES];
        const char *name = names.bytes + at + 1;
        (void)snprintf(child, sizeof child, "%.700s%s%.300s", path, path[0] == '\0' ? "" : "/",
                       name);
        error = visit(context, child, name, names.bytes[at] == 'd');
        if (ret_count != NULL)
            ++*ret_count;
    }
    text_done(&names);
    return error;
}

static enum error file_size(struct storage *storage, const char *path, int64_t *ret_size)
{
    struct storage_file *file = NULL;
    uint64_t size = 0;
    enum error error = storage_open(storage, path, STORAGE_READ, &file);
    if (error == ERROR_NONE)
        error = storage_size(file, &size);
    storage_close(file);
    *ret_size = (int64_t)size;
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* ---- names ---- */

static bool is_number(const char *text, size_t digits_max)
{
    size_t count = strspn(text, DIGITS);
    return count > 0 && count <= digits_max && text[count] == '\0';
}

/* Takes "orders-3", or with a suffix "orders-3.UUID" and that suffix. */
static bool log_name_parse(const char *name, const char *suffix,
                           char ret_directory[LOG_DIRECTORY_NAME_BYTES], int32_t *ret_partition)
{
    size_t size = strlen(name), cut = suffix == NULL ? 0 : UUID_TEXT_BYTES + strlen(suffix);
    /* A long name was cut short, and may have lost digits of its partition. */
    if (size <= cut || (suffix != NULL && (name[size - cut] != '.' || size - cut >= 200)))
        return false;
    (void)snprintf(ret_directory, LOG_DIRECTORY_NAME_BYTES, "%.*s", (int)(size - cut), name);
    char *dash = strrchr(ret_directory, '-');
    if (dash == NULL || dash == ret_directory || !is_number(dash + 1, 9))
        return false;
    *dash = '\0';
    *ret_partition = (int32_t)strtol(dash + 1, NULL, 10);
    return true;
}

static bool is_log(const char *name, bool is_directory)
{
    char directory[LOG_DIRECTORY_NAME_BYTES];
    int32_t partition;
    return is_directory && log_name_parse(name, NULL, directory, &partition);
}

static bool has_other_metadata(const char *name)
{
    static const char prefix[] = "conflict-";
    return strcmp(name, "founded") == 0 ||
           (strncmp(name, prefix, strlen(prefix)) == 0 && strlen(name) == strlen(prefix) + 8 &&
            strspn(name + strlen(prefix), DIGITS "abcdef") == 8);
}

static bool is_segment(const char *name, int64_t *ret_offset)
{
    const char *suffix;
    return file_name_parse(name, ret_offset, &suffix) &&
           (strcmp(suffix, LOG_SUFFIX) == 0 || strcmp(suffix, LOG_SUFFIX SWAP_SUFFIX) == 0);
}

/* ---- the walk ---- */

static bool is_wanted(const struct walk *walk, const char *path)
{
    return slice_is_null(walk->wanted) || slice_equals_text(walk->wanted, path);
}

static bool leads_to_wanted(const struct walk *walk, const char *path)
{
    size_t size = strlen(path);
    return is_wanted(walk, path) || (walk->wanted.size > size && walk->wanted.data[size] == '/' &&
                                     memcmp(walk->wanted.data, path, size) == 0);
}

struct segments {
    struct storage *storage;
    struct text *offsets;
    int64_t *size;
};

static enum error segment_add(const void *context, const char *path, const char *name,
                              bool is_directory)
{
    const struct segments *segments = context;
    int64_t offset, size = 0;
    if (is_directory || !is_segment(name, &offset))
        return ERROR_NONE;
    enum error error = file_size(segments->storage, path, &size);
    *segments->size += size;
    if (size > 0)
        text_add_bytes(segments->offsets, &offset, sizeof offset);
    return segments->offsets->failed ? ERROR_OUT_OF_MEMORY : error;
}

static enum error log_visit(const struct walk *walk, struct aside_entry entry)
{
    struct text offsets = {0};
    struct log_origin origin = {0};
    char path[PATH_BYTES + sizeof NOTE_NAME], *note = NULL;
    size_t note_size;
    if (!is_wanted(walk, entry.path))
        return ERROR_NONE;
    enum error error =
        children_each(walk->storage, entry.path, segment_add,
                      &(struct segments){walk->storage, &offsets, &entry.size}, NULL);
    int64_t *segments = (int64_t *)offsets.bytes;
    size_t count = offsets.size / sizeof *segments;
    if (count > 1)
        qsort(segments, count, sizeof *segments, int64_order);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || segments[i] != segments[entry.segment_count - 1])
            segments[entry.segment_count++] = segments[i];
    }
    entry.segments = segments;
    /* Without these two the command knows less, and asks for more. */
    if (entry.kind != ASIDE_TAIL)
        (void)log_origin_read(walk->storage, entry.path, &origin);
    (void)snprintf(path, sizeof path, "%s/" NOTE_NAME, entry.path);
    bool has_note = storage_read_whole(walk->storage, path, ASIDE_NOTE_BYTES_MAX, &note,
                                       &note_size) == ERROR_NONE;
    entry.topic_id = origin.topic_id;
    entry.note = has_note ? note : "";
    if (error == ERROR_NONE)
        error = walk->visit(walk->context, &entry);
    if (has_note)
        memory_free(note);
    text_done(&offsets);
    return error;
}

static enum error plain_visit(const struct walk *walk, const char *path, enum aside_kind kind,
                              bool is_directory)
{
    struct aside_entry entry = {.path = path, .kind = kind, .directory = "", .note = ""};
    if (!is_wanted(walk, path))
        return ERROR_NONE;
    enum error error = is_directory ? ERROR_NONE : file_size(walk->storage, path, &entry.size);
    return error == ERROR_NONE ? walk->visit(walk->context, &entry) : error;
}

/* A directory with other entries in it. */
struct parent {
    const struct walk *walk;
    struct aside_entry entry;
    uint32_t *log_count;
};

static enum error tail_visit(const void *context, const char *path, const char *name,
                             bool is_directory)
{
    const struct parent *parent = context;
    struct aside_entry entry = parent->entry;
    if (!is_directory || !is_number(name, 18))
        return plain_visit(parent->walk, path, ASIDE_OTHER, is_directory);
    entry.path = path;
    entry.time_ms = strtoll(name, NULL, 10);
    return log_visit(parent->walk, entry);
}

static enum error conflict_visit(const void *context, const char *path, const char *name,
                                 bool is_directory)
{
    const struct parent *parent = context;
    char directory[LOG_DIRECTORY_NAME_BYTES];
    struct aside_entry entry = {.path = path, .kind = ASIDE_CONFLICT, .directory = directory};
    if (!is_directory || !log_name_parse(name, NULL, directory, &entry.partition))
        return ERROR_NONE;
    ++*parent->log_count;
    return log_visit(parent->walk, entry);
}

static enum error top_visit(const void *context, const char *path, const char *name,
                            bool is_directory)
{
    const struct walk *walk = context;
    char directory[LOG_DIRECTORY_NAME_BYTES];
    uint32_t count = 0, log_count = 0;
    struct parent parent = {walk, {.path = path, .directory = directory}, &log_count};
    if (!leads_to_wanted(walk, path))
        return ERROR_NONE;
    if (!is_directory) {
        bool is_journal = strncmp(name, "journal-", strlen("journal-")) == 0;
        return plain_visit(walk, path, is_journal ? ASIDE_JOURNAL : ASIDE_OTHER, false);
    }
    if (has_other_metadata(name)) {
        enum error error = children_each(walk->storage, path, conflict_visit, &parent, &count);
        return error == ERROR_NONE && (count == 0 || count > log_count)
                   ? plain_visit(walk, path, ASIDE_METADATA, true)
                   : error;
    }
    /* A UUID may end in a dash and digits, as the name of a partition does. */
    struct log_origin origin;
    parent.entry.kind = ASIDE_MOVED;
    if (log_name_parse(name, "", directory, &parent.entry.partition) &&
        (!is_log(name, true) || log_origin_read(walk->storage, path, &origin) != ERROR_NOT_FOUND))
        return log_visit(walk, parent.entry);
    parent.entry.kind = ASIDE_TAIL;
    if (!log_name_parse(name, NULL, directory, &parent.entry.partition))
        return plain_visit(walk, path, ASIDE_OTHER, true);
    enum error error = children_each(walk->storage, path, tail_visit, &parent, &count);
    return error == ERROR_NONE && count == 0 ? log_visit(walk, parent.entry) : error;
}

static enum error stray_visit(const void *context, const char *path, const char *name,
                              bool is_directory)
{
    char directory[LOG_DIRECTORY_NAME_BYTES];
    struct aside_entry entry = {.path = path, .kind = ASIDE_STRAY, .directory = directory};
    if (!is_directory || !slice_ends_with(slice_of(name), STRAY_SUFFIX))
        return ERROR_NONE;
    return log_name_parse(name, STRAY_SUFFIX, directory, &entry.partition)
               ? log_visit(context, entry)
               : plain_visit(context, path, ASIDE_OTHER, true);
}

enum error aside_entries_each(struct storage *storage, struct slice path, aside_entry_visit *visit,
                              void *context)
{
    const struct walk walk = {storage, path, visit, context};
    enum error error = children_each(storage, SET_ASIDE_DIRECTORY, top_visit, &walk, NULL);
    if (error == ERROR_NONE && (slice_is_null(path) || slice_ends_with(path, STRAY_SUFFIX)))
        error = children_each(storage, "", stray_visit, &walk, NULL);
    return error;
}

/* ---- one entry ---- */

/* A compaction that was cut short has left the segment's newer form as a swap file. */
enum error aside_entry_read(struct storage *storage, const struct aside_entry *entry,
                            int64_t segment, uint64_t position, void *bytes, size_t size,
                            size_t *ret_size)
{
    char path[PATH_BYTES + 40];
    struct storage_file *file = NULL;
    int length =
        snprintf(path, sizeof path, "%s/%020" PRId64 LOG_SUFFIX SWAP_SUFFIX, entry->path, segment);
    enum error error = storage_open(storage, path, STORAGE_READ, &file);
    path[(size_t)length - strlen(SWAP_SUFFIX)] = '\0';
    if (error == ERROR_NOT_FOUND)
        error = storage_open(storage, path, STORAGE_READ, &file);
    if (error == ERROR_NONE)
        error = storage_read(file, position, bytes, size, ret_size);
    storage_close(file);
    return error;
}

enum error aside_entry_note(struct storage *storage, const struct aside_entry *entry,
                            struct slice note)
{
    char path[PATH_BYTES + sizeof NOTE_NAME];
    (void)snprintf(path, sizeof path, "%s/" NOTE_NAME, entry->path);
    return storage_write_whole(storage, path, note.data, note.size);
}

/* The logs beside the metadata are entries of their own. So is a tail that has just been finished,
 * or begun in a directory that was empty. */
static enum error rest_remove(const void *context, const char *path, const char *name,
                              bool is_directory)
{
    const struct parent *parent = context;
    int64_t offset;
    bool stays = parent->entry.kind == ASIDE_METADATA ? is_log(name, is_directory)
                                                      : is_directory || is_segment(name, &offset);
    enum error error = stays ? ERROR_NONE : storage_remove(parent->walk->storage, path);
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static enum error remove_if_empty(struct storage *storage, const char *path)
{
    enum error error = storage_remove_empty(storage, path);
    return error == ERROR_EXISTS || error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* Syncs the parent, and removes it with its last entry. The directory set-aside stays, because a
 * replica may be on its way there. */
static enum error parent_tidy(struct storage *storage, const char *path)
{
    char parent[PATH_BYTES];
    const char *slash = strrchr(path, '/');
    (void)snprintf(parent, sizeof parent, "%.*s", slash == NULL ? 0 : (int)(slash - path), path);
    enum error error = storage_sync_directory(storage, parent);
    if (error != ERROR_NONE || strchr(parent, '/') == NULL)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    error = remove_if_empty(storage, parent);
    return error == ERROR_NONE ? storage_sync_directory(storage, SET_ASIDE_DIRECTORY) : error;
}

/* A log is renamed first, so that no crash leaves a part of it. A start removes what has the new
 * name. */
enum error aside_entry_remove(struct storage *storage, const struct aside_entry *entry,
                              const struct uuid *unique)
{
    char id[UUID_TEXT_BYTES], doomed[PATH_BYTES];
    if (entry->kind == ASIDE_METADATA || (entry->kind == ASIDE_TAIL && entry->size == 0)) {
        const struct walk walk = {.storage = storage};
        enum error error = children_each(storage, entry->path, rest_remove,
                                         &(struct parent){.walk = &walk, .entry = *entry}, NULL);
        if (error == ERROR_NONE)
            error = remove_if_empty(storage, entry->path);
        return error == ERROR_NONE ? parent_tidy(storage, entry->path) : error;
    }
    uuid_to_text(unique, id);
    (void)snprintf(doomed, sizeof doomed, SET_ASIDE_DIRECTORY ".%s" TREE_MOVE_DELETED_SUFFIX, id);
    enum error error = storage_rename(storage, entry->path, doomed);
    if (error == ERROR_NONE)
        error = parent_tidy(storage, entry->path);
    if (error == ERROR_NONE)
        error = storage_remove(storage, doomed);
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}
