/* SPDX-License-Identifier: Apache-2.0 */
/* Mount points: looked at without touching a mount that could be dead or our own. */
#include "fs/kernel/mount_point.h"

#include "base/memory.h"
#include "base/report.h"
#include "base/slice.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

enum { MOUNTINFO_BYTES_MAX = 64 << 20 };

/* A line of mountinfo: id parent device root point options [tags] - type source options. */
struct row {
    struct slice id, parent, point, type, source;
};

/* The next blank-separated field. It is empty at the end of the line. */
static struct slice next_field(const char **at, const char *end)
{
    while (*at < end && **at == ' ')
        (*at)++;
    const char *field = *at;
    while (*at < end && **at != ' ')
        (*at)++;
    return slice_from(field, (size_t)(*at - field));
}

/* Reads the line at `*text`, and moves `*text` to the next one. */
static struct row next_row(const char **text)
{
    const char *at = *text, *end = strchrnul(at, '\n');
    struct row row;
    row.id = next_field(&at, end);
    row.parent = next_field(&at, end);
    (void)next_field(&at, end);
    (void)next_field(&at, end);
    row.point = next_field(&at, end);
    while (at < end && !slice_equals_text(next_field(&at, end), "-"))
        continue;
    row.type = next_field(&at, end);
    row.source = next_field(&at, end);
    *text = *end == '\n' ? end + 1 : end;
    return row;
}

/* What follows `point` in `path`, or NULL if `path` is neither at nor below it. The root counts
 * only for itself. In `point`, blank, tab, newline and backslash are written \ooo. */
static const char *path_below(struct slice point, const char *path)
{
    const uint8_t *at = point.data, *end = at + point.size;
    for (; at < end && *path != '\0'; path++) {
        int byte = *at++;
        if (byte == '\\' && end - at >= 3) {
            byte = (at[0] - '0') * 64 + (at[1] - '0') * 8 + (at[2] - '0');
            at += 3;
        }
        if (byte != (unsigned char)*path)
            return NULL;
    }
    return at == end && (*path == '\0' || *path == '/') ? path : NULL;
}

/* Moves `mount` to the next mount that a lookup of `path` enters: its child that is nearest to the
 * root. A `mount` without an id is the start of the lookup. False if there is no further one. */
static bool enter_next_mount(const char *mountinfo, const char *path, struct row *mount)
{
    struct row next = {0};
    while (*mountinfo != '\0') {
        struct row row = next_row(&mountinfo);
        bool is_child = mount->id.size == 0 || slice_equals(row.parent, mount->id);
        bool is_nearest = next.id.size == 0 || row.point.size <= next.point.size;
        if (is_child && is_nearest && row.type.size > 0 && path_below(row.point, path) != NULL)
            next = row;
    }
    if (next.id.size > 0)
        *mount = next;
    return next.id.size > 0;
}

struct mount_point mount_point_parse(const char *mountinfo, const char *path)
{
    struct row seen = {0};
    struct mount_point found = {false, false, false};
    /* A lookup enters each mount at most once. The root may be listed as its own parent. */
    for (const char *rest = mountinfo; *rest != '\0' && enter_next_mount(mountinfo, path, &seen);)
        (void)next_row(&rest);
    const char *below = seen.id.size > 0 ? path_below(seen.point, path) : NULL;
    found.is_mounted = below != NULL && *below == '\0';
    found.is_ours = found.is_mounted && slice_equals_text(seen.type, "fuse.topicfs");
    found.is_of_node = found.is_ours && slice_equals_text(seen.source, "topicfs");
    return found;
}

static enum error read_mountinfo(char **ret_text)
{
    int descriptor = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return error_from_errno(errno);
    size_t capacity = 64 << 10, size = 0;
    char *text = memory_allocate_raw(capacity);
    ssize_t got = text == NULL ? -1 : 1;
    while (got > 0) {
        if (capacity - size < 2) {
            char *larger =
                capacity < MOUNTINFO_BYTES_MAX ? memory_resize(text, capacity * 2) : NULL;
            if (larger == NULL)
                break;
            text = larger;
            capacity *= 2;
        }
        got = read(descriptor, text + size, capacity - size - 1);
        if (got > 0)
            size += (size_t)got;
    }
    (void)close(descriptor);
    if (got != 0) {
        memory_free(text);
        return text == NULL ? ERROR_OUT_OF_MEMORY : ERROR_STORAGE;
    }
    text[size] = '\0';
    *ret_text = text;
    return ERROR_NONE;
}

bool mount_point_is_vacated(const char *path)
{
    char *mountinfo = NULL;
    if (read_mountinfo(&mountinfo) != ERROR_NONE)
        return false; /* Without the table no new mount could be made either. */
    bool is_vacated = !mount_point_parse(mountinfo, path).is_of_node;
    memory_free(mountinfo);
    return is_vacated;
}

/* realpath(3) of everything but the last component, which may be a dead mount. */
static enum error resolve(const char *path, char *ret_path, size_t size)
{
    char copy[PATH_MAX], parent[PATH_MAX];
    size_t length = strlen(path);
    if (length >= sizeof copy || length == 0)
        return ERROR_NOT_FOUND;
    if (realpath(path, copy) != NULL) {
        if (strlen(copy) >= size)
            return ERROR_TOO_LARGE;
        memcpy(ret_path, copy, strlen(copy) + 1);
        return ERROR_NONE;
    }
    if (!mount_point_is_dead(errno))
        return error_from_errno(errno);
    memcpy(copy, path, length + 1);
    while (length > 1 && copy[length - 1] == '/')
        copy[--length] = '\0';
    char *slash = strrchr(copy, '/');
    const char *name = slash == NULL ? copy : slash + 1;
    const char *directory = slash == NULL ? "." : slash == copy ? "/" : copy;
    if (slash != NULL && slash != copy)
        *slash = '\0';
    if (realpath(directory, parent) == NULL)
        return error_from_errno(errno);
    const char *separator = strcmp(parent, "/") == 0 ? "" : "/";
    if ((size_t)snprintf(ret_path, size, "%s%s%s", parent, separator, name) >= size)
        return ERROR_TOO_LARGE;
    return ERROR_NONE;
}

enum error mount_point_detach(const char *path)
{
    if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
        return ERROR_NONE;
    if (errno != EPERM)
        return error_from_errno(errno);
    /* Without the privilege, fusermount3 (setuid) does it for the user who mounted. */
    const char *const arguments[] = {"fusermount3", "-u", "-q", "-z", "--", path, NULL};
    pid_t child;
    int status;
    if (posix_spawnp(&child, arguments[0], NULL, NULL, (char *const *)(uintptr_t)arguments,
                     environ) != 0)
        return ERROR_NOT_PERMITTED;
    while (waitpid(child, &status, 0) < 0)
        if (errno != EINTR)
            return ERROR_NOT_PERMITTED;
    return status == 0 ? ERROR_NONE : ERROR_NOT_PERMITTED;
}

/* Names some of what lies in the directory: whose it is decides what is done with it. */
static enum error check_empty(const char *path, bool covers, struct failure *failure)
{
    enum { NAMED_MAX = 3 };
    char names[120] = "", name[40];
    size_t used = 0;
    uint32_t count = 0;
    DIR *directory = opendir(path);
    if (directory == NULL)
        return failure_at(failure, errno == ENOTDIR ? ERROR_NOT_FOUND : error_from_errno(errno),
                          "%s: %s", path, strerrordesc_np(errno));
    struct dirent *entry;
    errno = 0;
    while ((entry = readdir(directory)) != NULL && count <= NAMED_MAX) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        const char *shown = report_escape(entry->d_name, strlen(entry->d_name), name, sizeof name);
        if (count++ == NAMED_MAX)
            shown = "others";
        used += (size_t)snprintf(names + used, sizeof names - used, "%s%s", count > 1 ? ", " : "",
                                 shown);
    }
    int cause = count == 0 ? errno : 0;
    (void)closedir(directory);
    if (cause != 0)
        return failure_because(failure, ERROR_STORAGE, "%s: %s", path, strerrordesc_np(cause));
    if (count == 0 || covers)
        return ERROR_NONE;
    return failure_because(failure, ERROR_NOT_EMPTY, "%s is not empty, it holds %s", path, names);
}

static enum error refuse_running(const char *path, struct failure *failure)
{
    return failure_at(failure, ERROR_EXISTS, "a running topicfs is mounted on %s", path);
}

/* Resolves the path, and detaches a dead mount of ours. `ret_found` is any other mount there. */
static enum error point_clear(const char *path, char *ret_path, size_t size,
                              struct mount_point *ret_found, struct failure *failure)
{
    char *mountinfo = NULL;
    struct statx answer;
    enum error error = resolve(path, ret_path, size);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "%s", path);
    error = read_mountinfo(&mountinfo);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "read /proc/self/mountinfo");
    *ret_found = mount_point_parse(mountinfo, ret_path);
    memory_free(mountinfo);
    /* Not stat: the kernel may still remember a dead mount's attributes. */
    if (!ret_found->is_ours ||
        statx(AT_FDCWD, ret_path, AT_STATX_FORCE_SYNC, STATX_TYPE, &answer) == 0 ||
        !mount_point_is_dead(errno))
        return ERROR_NONE;
    *ret_found = (struct mount_point){0};
    error = mount_point_detach(ret_path);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "%s: detach the mount of a topicfs that was killed",
                          ret_path);
    return ERROR_NONE;
}

enum error mount_point_prepare(const char *path, bool covers, char *ret_path, size_t size,
                               struct failure *failure)
{
    struct mount_point found = {0};
    enum error error = point_clear(path, ret_path, size, &found, failure);
    if (error != ERROR_NONE)
        return error;
    if (found.is_ours)
        return refuse_running(ret_path, failure);
    if (found.is_mounted)
        return failure_at(failure, ERROR_EXISTS, "something else is mounted on %s", ret_path);
    return check_empty(ret_path, covers, failure);
}

enum error mount_point_cover(const char *path, bool covers_topicfs, char *ret_path, size_t size,
                             struct failure *failure)
{
    struct mount_point found = {0};
    struct stat status;
    enum error error = point_clear(path, ret_path, size, &found, failure);
    if (error == ERROR_NONE && found.is_ours && !covers_topicfs)
        return refuse_running(ret_path, failure);
    if (error == ERROR_NONE && (stat(ret_path, &status) != 0 || !S_ISDIR(status.st_mode)))
        return failure_because(failure, ERROR_NOT_FOUND, "%s is no directory", ret_path);
    return error;
}
