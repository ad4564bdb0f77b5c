/* SPDX-License-Identifier: Apache-2.0 */
/* The mark of a data directory that was created in format version 3 or later. */
#include "config/node/data_origin.h"

#include "base/directory_entry.h"

#include "base/reserve_file.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define MARK_NAME "topicfs.origin"
/* One lost file must not make the directory look like one of release 0.1. */
#define SECOND_MARK_NAME "topicfs.origin.copy"
#define KRAFT_NAME "__cluster_metadata-0"
#define ADOPTED_NAME "__cluster_metadata.adopted"

struct probe {
    const char *path;
    int failed_errno;
};

/* With the other errors the directory cannot be locked, and that failure gives better advice. */
static void errno_note(struct probe *directory)
{
    if (errno != 0 && errno != ENOENT && errno != ENOTDIR && errno != EACCES &&
        errno != ENAMETOOLONG)
        directory->failed_errno = errno;
}

static bool has_entry(struct probe *directory, const char *name)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/%s", directory->path, name);
    if (size < 0 || (size_t)size >= sizeof path)
        return false;
    if (access(path, F_OK) == 0)
        return true;
    errno_note(directory);
    return false;
}

static bool is_earlier_release(struct probe *directory)
{
    /* meta.properties proves nothing: Apache Kafka writes one too. */
    bool has_run = has_entry(directory, DATA_RAFT_NAME) || has_entry(directory, RESERVE_FILE_NAME);
    return has_run && !has_entry(directory, MARK_NAME) && !has_entry(directory, SECOND_MARK_NAME);
}

static bool has_run(struct probe *directory)
{
    return has_entry(directory, DATA_RAFT_NAME);
}

static bool ran_alone(struct probe *directory)
{
    return has_entry(directory, DATA_RAFT_NAME) && !has_entry(directory, "topicfs.founding");
}

static bool has_partition(struct probe *directory)
{
    DIR *listing = opendir(directory->path);
    bool is_found = false;
    for (struct storage_entry entry;
         listing != NULL && !is_found && directory_entry_next(listing, &entry);) {
        const char *dash = strrchr(entry.name, '-');
        is_found = dash != NULL && dash[1] != '\0' && dash[1 + strspn(dash + 1, "0123456789")] == 0;
    }
    if (!is_found)
        errno_note(directory);
    if (listing != NULL)
        (void)closedir(listing);
    return is_found;
}

/* A node's directory that has lost its metadata log still has one of these files. */
static bool is_foreign(struct probe *directory)
{
    return has_entry(directory, "meta.properties") && !has_entry(directory, DATA_RAFT_NAME) &&
           !has_entry(directory, MARK_NAME) && !has_entry(directory, RESERVE_FILE_NAME) &&
           !has_entry(directory, "topicfs.founding");
}

static bool awaits_takeover(struct probe *directory)
{
    return has_entry(directory, KRAFT_NAME) || has_entry(directory, DATA_TAKING_OVER_NAME);
}

/* Earlier releases leave no mark. They rename Kafka's log, and make the reserve when they serve. */
static bool has_served(struct probe *directory)
{
    bool is_renamed = has_entry(directory, ADOPTED_NAME) && !has_entry(directory, KRAFT_NAME);
    return has_entry(directory, DATA_RAFT_NAME) &&
           (is_renamed || has_entry(directory, DATA_TAKEN_OVER_NAME) ||
            has_entry(directory, RESERVE_FILE_NAME));
}

static bool is_apache(struct probe *directory)
{
    if (awaits_takeover(directory))
        return !has_served(directory);
    return is_foreign(directory) &&
           (has_entry(directory, "recovery-point-offset-checkpoint") || has_partition(directory));
}

static bool is_formatted(struct probe *directory)
{
    return is_foreign(directory) && has_entry(directory, "bootstrap.checkpoint");
}

static bool is_earlier_takeover(struct probe *directory)
{
    return has_entry(directory, DATA_RAFT_NAME) && !has_entry(directory, DATA_TAKEN_OVER_NAME) &&
           (has_entry(directory, ADOPTED_NAME) ||
            (awaits_takeover(directory) && has_served(directory)));
}

struct data_origin data_origin_read(const char *directory)
{
    struct probe probe = {.path = directory};
    struct data_origin origin = {
        .is_earlier_release = is_earlier_release(&probe),
        .has_run = has_run(&probe),
        .ran_alone = ran_alone(&probe),
        .is_apache = is_apache(&probe),
        .is_formatted = is_formatted(&probe),
        .is_earlier_takeover = is_earlier_takeover(&probe),
    };
    origin.failed_errno = probe.failed_errno;
    return origin;
}

static enum error first_mark_make(struct storage *storage)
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

enum error data_origin_mark(struct storage *storage)
{
    struct storage_file *file = NULL;
    /* A node starts on a full disk too. A later start then makes the second mark. */
    if (storage_open(storage, SECOND_MARK_NAME, STORAGE_WRITE | STORAGE_CREATE, &file) ==
        ERROR_NONE)
        storage_close(file);
    return first_mark_make(storage);
}
