/* SPDX-License-Identifier: Apache-2.0 */
/* Renames one entry after the other, and syncs between the steps. */
#include "daemon/data_move.h"

#include <limits.h>
#include <stdio.h>

struct listing {
    bool (*takes)(const char *name);
    char name[NAME_MAX + 1]; /* One such entry, or empty. */
};

static void entry_note(void *context, const struct storage_entry *entry)
{
    struct listing *listing = context;
    if (listing->takes(entry->name))
        (void)snprintf(listing->name, sizeof listing->name, "%s", entry->name);
}

enum error data_move_look(struct storage *storage, const char *path,
                          bool (*takes)(const char *name), bool *ret_any)
{
    struct listing listing = {.takes = takes};
    enum error error = storage_list(storage, path, entry_note, &listing);
    *ret_any = listing.name[0] != '\0';
    return error;
}

enum error data_move_finish(struct storage *storage, const struct data_move *move)
{
    bool has_begun;
    enum error error = data_move_look(storage, move->moving, move->takes, &has_begun);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    error = storage_sync_directory(storage, move->parent);
    while (error == ERROR_NONE) {
        struct listing listing = {.takes = move->takes};
        char target[PATH_MAX];
        error = storage_list(storage, "", entry_note, &listing);
        if (error != ERROR_NONE || listing.name[0] == '\0')
            break;
        (void)snprintf(target, sizeof target, "%s/%s", move->moving, listing.name);
        error = storage_rename(storage, listing.name, target);
    }
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, move->moving);
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, "");
    if (error == ERROR_NONE)
        error = storage_rename(storage, move->moving, move->moved);
    return error == ERROR_NONE ? storage_sync_directory(storage, move->parent) : error;
}
