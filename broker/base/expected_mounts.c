/* SPDX-License-Identifier: Apache-2.0 */
/* Compares /etc/fstab and systemd's mount units with the kernel's table of mounts. */
#include "base/expected_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FSTAB "/etc/fstab"
#define MOUNTS "/proc/self/mounts"
#define OWN_UNITS "/etc/systemd/system"
/* A unit in /usr/lib counts only if it was enabled: distributions ship an unused tmp.mount. */
#define UNITS "{" OWN_UNITS "{,/*.wants,/*.requires},/run/systemd/{system,generator}}/*.mount"

enum { LINKS_MAX = 40, LINE_BYTES = 2 * PATH_MAX };

/* Resolves `path` as realpath(3) does, but also through missing directories and dangling links,
 * which an absent disk leaves. The root is "". Returns whether the way leads through `point`, which
 * may be NULL. A path that is too long or has a loop ends early: nobody can open it either. */
static bool path_walk(const char *path, const char *point, char ret_real[PATH_MAX])
{
    char rest[PATH_MAX], target[PATH_MAX] = "";
    ret_real[0] = '\0';
    if ((path[0] != '/' && getcwd(target, sizeof target) == NULL) ||
        snprintf(rest, sizeof rest, "%s/%s", target, path) >= PATH_MAX)
        return false;
    int links = 0;
    for (char *next = rest, *name; (name = strsep(&next, "/")) != NULL;) {
        size_t size = strlen(ret_real);
        if (strcmp(name, "..") == 0 && size > 0)
            *strrchr(ret_real, '/') = '\0';
        if (name[0] == '\0' || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
            continue;
        if (snprintf(ret_real + size, PATH_MAX - size, "/%s", name) >= (int)(PATH_MAX - size))
            return false;
        if (point != NULL && strcmp(ret_real, point) == 0)
            return true;
        ssize_t length = readlink(ret_real, target, sizeof target - 1);
        if (length <= 0)
            continue;
        int room = PATH_MAX - (int)length;
        if (++links > LINKS_MAX ||
            snprintf(target + length, (size_t)room, "/%s", next != NULL ? next : "") >= room)
            return false;
        ret_real[target[0] == '/' ? 0 : size] = '\0';
        next = memcpy(rest, target, sizeof rest);
    }
    return false;
}

static enum error unreadable(const char *path, struct failure *failure)
{
    return failure_because(failure, error_from_errno(errno),
                           "cannot tell whether its filesystem is mounted: %s: %s", path,
                           strerror(errno));
}

/* An automount that waits is listed too, with the type autofs. */
static enum error mounted_look(const char *point, bool *ret_is_mounted, struct failure *failure)
{
    char line[LINE_BYTES];
    struct mntent entry;
    *ret_is_mounted = false;
    FILE *table = setmntent(MOUNTS, "re");
    if (table == NULL)
        return unreadable(MOUNTS, failure);
    while (!*ret_is_mounted && getmntent_r(table, &entry, line, sizeof line) != NULL)
        *ret_is_mounted =
            strcmp(entry.mnt_dir, point) == 0 && strcmp(entry.mnt_type, "autofs") != 0;
    enum error error = ferror(table) ? unreadable(MOUNTS, failure) : ERROR_NONE;
    (void)endmntent(table);
    return error;
}

/* A mount is expected at `named`. `step` ends that expectation. */
static enum error point_check(const char *path, const char *named, const char *step,
                              struct failure *failure)
{
    char point[PATH_MAX], real[PATH_MAX];
    bool is_mounted;
    if (named[0] != '/' || named[1] == '\0') /* Swap, or the root. */
        return ERROR_NONE;
    /* First, so that an unrelated share is not touched: its server may hang. */
    enum error error = mounted_look(named, &is_mounted, failure);
    if (error != ERROR_NONE || is_mounted)
        return error;
    (void)path_walk(named, NULL, point);
    if (!path_walk(path, point, real))
        return ERROR_NONE;
    int trigger = open(point, O_PATH | O_DIRECTORY | O_CLOEXEC);
    error = mounted_look(point, &is_mounted, failure);
    if (trigger >= 0)
        (void)close(trigger);
    if (error != ERROR_NONE || is_mounted)
        return error;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "%s is not mounted: mount it. If that filesystem is gone for good, %s",
                           point, step);
}

static enum error fstab_check(const char *path, struct failure *failure)
{
    char line[LINE_BYTES];
    struct mntent entry;
    FILE *table = setmntent(FSTAB, "re");
    /* Some machines hide the file from users. Their systemd has made a unit of each line. */
    if (table == NULL)
        return errno == ENOENT || errno == EACCES ? ERROR_NONE : unreadable(FSTAB, failure);
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && getmntent_r(table, &entry, line, sizeof line) != NULL)
        error = point_check(path, entry.mnt_dir, "remove its line from " FSTAB, failure);
    if (error == ERROR_NONE && ferror(table))
        error = unreadable(FSTAB, failure);
    (void)endmntent(table);
    return error;
}

/* A unit's name is its mount point, with "-" for "/" and \xNN for other signs (systemd.unit(5)). */
static void unit_point(const char *name, char ret_point[NAME_MAX + 1])
{
    const char *end = strrchr(name, '.');
    *ret_point++ = '/';
    while (name < end) {
        unsigned char byte = *name == '-' ? '/' : (unsigned char)*name;
        int size = 1;
        (void)sscanf(name, "\\x%2hhx%n", &byte, &size);
        *ret_point++ = (char)byte;
        name += size;
    }
    *ret_point = '\0';
}

static bool unit_is_masked(const char *name)
{
    char path[sizeof OWN_UNITS + NAME_MAX + 1];
    struct stat status;
    (void)snprintf(path, sizeof path, OWN_UNITS "/%s", name);
    return stat(path, &status) == 0 && status.st_size == 0;
}

static enum error units_check(const char *path, struct failure *failure)
{
    glob_t units = {0};
    enum error error = ERROR_NONE;
    if (glob(UNITS, GLOB_BRACE, NULL, &units) == GLOB_NOSPACE)
        error = failure_at(failure, ERROR_OUT_OF_MEMORY, "list systemd's mount units");
    for (size_t i = 0; error == ERROR_NONE && i < units.gl_pathc; i++) {
        const char *unit = units.gl_pathv[i], *name = strrchr(unit, '/') + 1;
        char point[NAME_MAX + 1];
        unit_point(name, point);
        if (access(unit, F_OK) == 0 && !unit_is_masked(name))
            error = point_check(path, point, "remove or mask its mount unit", failure);
    }
    globfree(&units);
    return error;
}

enum error expected_mounts_check(const char *path, struct failure *failure)
{
    enum error error = fstab_check(path, failure);
    return error == ERROR_NONE ? units_check(path, failure) : error;
}
