/* SPDX-License-Identifier: Apache-2.0 */
/* The mark of a data directory that was created in format version 3 or later. */
#include "config/node/data_origin.h"

#include "base/reserve_file.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define MARK_NAME "topicfs.origin"
#define KRAFT_NAME "__cluster_metadata-0"
#define ADOPTED_NAME "__cluster_metadata.adopted"

static bool has_entry(const char *directory, const char *name)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/%s", directory, name);
    return size > 0 && (size_t)size < sizeof path && access(path, F_OK) == 0;
}

bool data_origin_is_earlier_release(const char *directory)
{
    /* meta.properties proves nothing: Apache Kafka writes one too. */
    bool has_run = has_entry(directory, DATA_RAFT_NAME) || has_entry(directory, RESERVE_FILE_NAME);
    return has_run && !has_entry(directory, MARK_NAME);
}

bool data_origin_has_run(const char *directory)
{
    return has_entry(directory, DATA_RAFT_NAME);
}

bool data_origin_ran_alone(const char *directory)
{
    return has_entry(directory, DATA_RAFT_NAME) && !has_entry(directory, "topicfs.founding");
}

static bool has_partition(const char *directory)
{
    DIR *listing = opendir(directory);
    bool is_found = false;
    for (struct dirent *entry;
         listing != NULL && !is_found && (entry = readdir(listing)) != NULL;) {
        const char *dash = strrchr(entry->d_name, '-');
        is_found = dash != NULL && dash[1] != '\0' && dash[1 + strspn(dash + 1, "0123456789")] == 0;
    }
    if (listing != NULL)
        (void)closedir(listing);
    return is_found;
}

/* A node's directory that has lost its metadata log still has one of these files. */
static bool is_foreign(const char *directory)
{
    return has_entry(directory, "meta.properties") && !has_entry(directory, DATA_RAFT_NAME) &&
           !has_entry(directory, MARK_NAME) && !has_entry(directory, RESERVE_FILE_NAME) &&
           !has_entry(directory, "topicfs.founding");
}

static bool awaits_takeover(const char *directory)
{
    return has_entry(directory, KRAFT_NAME) || has_entry(directory, DATA_TAKING_OVER_NAME);
}

/* Earlier releases leave no mark. They rename Kafka's log, and make the reserve when they serve. */
static bool has_served(const char *directory)
{
    bool is_renamed = has_entry(directory, ADOPTED_NAME) && !has_entry(directory, KRAFT_NAME);
    return has_entry(directory, DATA_RAFT_NAME) &&
           (is_renamed || has_entry(directory, DATA_TAKEN_OVER_NAME) ||
            has_entry(directory, RESERVE_FILE_NAME));
}

bool data_origin_is_apache(const char *directory)
{
    if (awaits_takeover(directory))
        return !has_served(directory);
    return is_foreign(directory) &&
           (has_entry(directory, "recovery-point-offset-checkpoint") || has_partition(directory));
}

bool data_origin_is_formatted(const char *directory)
{
    return is_foreign(directory) && has_entry(directory, "bootstrap.checkpoint");
}

bool data_origin_is_earlier_takeover(const char *directory)
{
    return has_entry(directory, DATA_RAFT_NAME) && !has_entry(directory, DATA_TAKEN_OVER_NAME) &&
           (has_entry(directory, ADOPTED_NAME) ||
            (awaits_takeover(directory) && has_served(directory)));
}

enum error data_origin_mark(struct storage *storage)
{
    static const char text[] = "created.format.version=3\n";
    struct storage_file *file = NULL;
    enum error error = storage_open(storage, MARK_NAME, STORAGE_READ, &file);
    if (error == ERROR_NOT_FOUND)
        return storage_write_whole(storage, MARK_NAME, text, sizeof text - 1);
    if (error != ERROR_NONE)
        return error;
    storage_close(file);
    /* The last start may have ended between the rename and its sync. */
    return storage_sync_directory(storage, "");
}
