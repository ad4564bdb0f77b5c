/* SPDX-License-Identifier: Apache-2.0 */
/* Early refusals, while there is a terminal to tell. */
#include "daemon/mount_point.h"

#include "base/clock.h"
#include "daemon/data.h"
#include "fs/kernel/keeper.h"
#include "fs/kernel/mount_point.h"
#include "fs/kernel/mounter.h"
#include "s3/open.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_inside(const char *path, const char *directory)
{
    size_t size = strlen(directory);
    while (size > 1 && directory[size - 1] == '/')
        size--;
    return strncmp(path, directory, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

/* The path without links as far as it exists: the data directory may be yet to be made. */
static void resolve(const char *path, char ret_resolved[PATH_MAX])
{
    char begin[PATH_MAX];
    (void)strncpy(begin, path, sizeof begin - 1);
    begin[sizeof begin - 1] = '\0';
    for (char *slash; realpath(begin, ret_resolved) == NULL; *slash = '\0') {
        slash = strrchr(begin, '/');
        if (slash == NULL || slash == begin) {
            (void)strncpy(ret_resolved, path, PATH_MAX - 1);
            ret_resolved[PATH_MAX - 1] = '\0';
            return;
        }
    }
    size_t used = strlen(ret_resolved);
    (void)strncat(ret_resolved, path + strlen(begin), PATH_MAX - 1 - used);
}

static bool is_empty(const char *path, int *ret_errno)
{
    DIR *directory = opendir(path);
    *ret_errno = directory == NULL ? errno : 0;
    if (directory == NULL)
        return false;
    int entries = 0;
    errno = 0;
    while (entries <= 2 && readdir(directory) != NULL)
        entries++;
    *ret_errno = entries <= 2 ? errno : 0;
    (void)closedir(directory);
    return entries <= 2 && *ret_errno == 0;
}

/* Whether a node ran on this data before. */
static bool has_run(const struct settings *settings)
{
    char path[PATH_MAX];
    struct stat status;
    (void)snprintf(path, sizeof path, "%s/meta.properties", settings->data_directory);
    return stat(path, &status) == 0;
}

enum error mount_point_await_last_node(const struct settings *settings, struct failure *failure)
{
    enum { WAIT_MS = 10000 }; /* Longer than the hand-over of its partitions. */
    const struct timespec pause = {.tv_nsec = 5L * 1000 * 1000};
    int64_t deadline_ms = clock_now_ms() + WAIT_MS;
    if (settings->mount_point == NULL || !data_is_locked(settings))
        return ERROR_NONE;
    while (data_is_locked(settings) || keeper_has_node(settings->mount_point)) {
        if (clock_now_ms() >= deadline_ms)
            return failure_because(failure, ERROR_EXISTS,
                                   "cannot start: %s is in use by another node",
                                   settings->data_directory);
        (void)nanosleep(&pause, NULL);
    }
    return ERROR_NONE;
}

static enum error data_check_outside(const struct settings *settings, struct failure *failure)
{
    char mount[PATH_MAX];
    char data[PATH_MAX];
    resolve(settings->mount_point, mount);
    resolve(settings->data_directory, data);
    if (!is_inside(data, mount))
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "the data directory %s is inside the mount point %s", data, mount);
}

/* A kept mount answers nobody until this node serves it, so a path in it must not be looked up. */
static void resolve_beside(const char *path, const char *mount_point, char ret_resolved[PATH_MAX])
{
    if (mount_point == NULL || !is_inside(path, mount_point)) {
        resolve(path, ret_resolved);
        return;
    }
    char parent[PATH_MAX];
    (void)snprintf(parent, sizeof parent, "%s", mount_point);
    size_t size = strlen(parent);
    while (size > 1 && parent[size - 1] == '/')
        size--;
    size = (size_t)((char *)memrchr(parent, '/', size) - parent); /* It is absolute. */
    parent[size] = '\0';
    resolve(parent, ret_resolved);
    (void)strncat(ret_resolved, path + size, PATH_MAX - 1 - strlen(ret_resolved));
}

enum error mount_point_check_backup(const struct settings *settings, struct failure *failure)
{
    const char *const names[] = {"data directory", "mount point"};
    const char *const paths[] = {settings->data_directory, settings->mount_point};
    const char *directory = bucket_directory(settings->config);
    if (directory == NULL)
        return ERROR_NONE;
    char backup[PATH_MAX], other[PATH_MAX];
    const char *kept = paths[1] != NULL && keeper_look(paths[1]) ? paths[1] : NULL;
    resolve_beside(directory, kept, backup);
    for (size_t i = 0; i < 2 && paths[i] != NULL; i++) {
        resolve_beside(paths[i], kept, other);
        bool is_within = is_inside(backup, other);
        if (is_within || is_inside(other, backup))
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "topicfs.backup.url=%s %s the %s %s: give the backup a "
                                   "directory of its own",
                                   directory, is_within ? "is inside" : "holds", names[i], other);
    }
    return ERROR_NONE;
}

bool mount_point_lacks_device(const struct settings *settings)
{
    return settings->container && mounter_device_refusal() == ENOENT;
}

enum error mount_point_check(const struct settings *settings, struct failure *failure)
{
    const char *path = settings->mount_point;
    if (path == NULL || mount_point_lacks_device(settings))
        return ERROR_NONE;
    struct stat status;
    if (keeper_look(path)) {
        keeper_inherited_close(path);
        return ERROR_NONE; /* It was checked before, and nobody answers there now. */
    }
    if (settings->container) {
        /* A volume at /mnt hides the image's directory. If this fails, the mount reports it. */
        (void)mkdir(path, 0755);
        return data_check_outside(settings, failure);
    }
    if (stat(path, &status) != 0) {
        if (mount_point_is_dead(errno))
            return ERROR_NONE;
        return failure_because(failure, ERROR_INVALID_CONFIG, "mount point %s: %s", path,
                               strerror(errno));
    }
    if (!S_ISDIR(status.st_mode))
        return failure_because(failure, ERROR_INVALID_CONFIG, "mount point %s: not a directory",
                               path);
    enum error error = data_check_outside(settings, failure);
    if (error != ERROR_NONE)
        return error;
    int refused;
    /* A dead mount, of which the kernel still remembered the attributes. */
    if (is_empty(path, &refused) || mount_point_is_dead(refused))
        return ERROR_NONE;
    if (refused != 0)
        return failure_because(failure, ERROR_INVALID_CONFIG, "mount point %s: %s", path,
                               strerror(refused));
    if (settings->mount_options.covers || has_run(settings))
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "mount point %s: not empty; -o nonempty mounts over what is there",
                           path);
}
