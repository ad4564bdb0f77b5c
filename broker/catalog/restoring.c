/* SPDX-License-Identifier: Apache-2.0 */
/* Topics and partitions that a restore makes. They get their notes in the same apply, so no node
 * ever serves them empty. A mirrored topic gets its note in the same way. */
#include "catalog/restoring.h"

#include "base/memory.h"
#include "catalog/state.h"

/* The name goes into paths, and comes from a bucket. */
static bool directory_valid(struct slice name)
{
    char plain[TOPIC_NAME_BYTES_MAX];
    if (name.size > sizeof plain)
        return false;
    for (size_t i = 0; i < name.size; i++)
        plain[i] = name.data[i] == '@' ? '_' : (char)name.data[i];
    return topic_name_valid(slice_from(plain, name.size));
}

enum error restoring_check(const struct apply *apply)
{
    const struct catalog_command *command = apply->command;
    struct slice directory = command->resource_name;
    if (command->note.key.size == 0)
        return ERROR_NONE;
    const char *job = catalog_note_find(apply->catalog, catalog_cluster_note(NOTE_RESTORE));
    if (!command_makes_mirror(command) &&
        (job == NULL || !slice_equals_text(command->note_expected, job)))
        return ERROR_INVALID_UPDATE_VERSION;
    if (command->leader_epoch < 0 || command->leader_epoch > INT32_MAX / 2 ||
        command->deleted_ms < 0 || command->deleted_ms > CATALOG_DELETED_MS_MAX ||
        command->deleted_by.size > CATALOG_DELETED_BY_BYTES_MAX ||
        (directory.size == 0 ? command->deleted_ms != 0 : !directory_valid(directory)))
        return ERROR_INVALID_REQUEST;
    return ERROR_NONE;
}

enum error restoring_name(const struct apply *apply, struct topic_entry *entry)
{
    const struct catalog_command *command = apply->command;
    struct slice directory = command->resource_name;
    if (catalog_held_find_directory(apply->catalog, directory) != NULL ||
        image_trash_find(apply->image, command->topic_name) != NULL)
        return ERROR_TOPIC_ALREADY_EXISTS;
    if (command->deleted_ms == 0 && slice_equals(directory, command->topic_name))
        return ERROR_NONE;
    entry->directory = memory_copy_text(directory.data, directory.size);
    if (entry->directory == NULL)
        return ERROR_OUT_OF_MEMORY;
    entry->topic.directory = entry->directory;
    if (command->deleted_ms == 0)
        return ERROR_NONE;
    entry->deleted_by = memory_copy_text(command->deleted_by.data, command->deleted_by.size);
    if (entry->deleted_by == NULL)
        return ERROR_OUT_OF_MEMORY;
    entry->topic.deleted_by = entry->deleted_by;
    entry->topic.deleted_ms = command->deleted_ms;
    return ERROR_NONE;
}

static enum error notes_put(const struct apply *apply, uint32_t first,
                            const struct catalog_pair *note)
{
    const struct catalog_command *command = apply->command;
    if (command_makes_mirror(command))
        return note_put(apply->image, &command->topic_id, -1, note);
    uint32_t count = command->note.key.size == 0 ? 0 : command->assignment_count;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = note_put(apply->image, &command->topic_id, (int32_t)(first + i), note);
    return error;
}

enum error restoring_mark(const struct apply *apply, uint32_t first)
{
    return notes_put(apply, first, &apply->command->note);
}

void restoring_unmark(const struct apply *apply, uint32_t first)
{
    (void)notes_put(apply, first, NULL); /* A removal needs no memory. */
}
