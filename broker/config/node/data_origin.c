/* SPDX-License-Identifier: Apache-2.0 */
/* The mark of a data directory that was created in format version 3 or later. */
#include "config/node/data_origin.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define MARK_NAME "topicfs.origin"

static bool has_entry(const char *directory, const char *name)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/%s", directory, name);
    return size > 0 && (size_t)size < sizeof path && access(path, F_OK) == 0;
}

bool data_origin_is_earlier_release(const char *directory)
{
    /* meta.properties proves nothing: Apache Kafka writes one too. */
    bool has_run = has_entry(directory, "raft") || has_entry(directory, "topicfs.reserve");
    return has_run && !has_entry(directory, MARK_NAME);
}

bool data_origin_has_run(const char *directory)
{
    return has_entry(directory, "raft");
}

bool data_origin_ran_alone(const char *directory)
{
    return has_entry(directory, "raft") && !has_entry(directory, "topicfs.founding");
}

bool data_origin_is_apache(const char *directory)
{
    return has_entry(directory, "__cluster_metadata-0");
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
