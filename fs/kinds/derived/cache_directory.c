/* SPDX-License-Identifier: Apache-2.0 */
/* The files hold records, so their directory belongs to this user and is closed to all others. */
#include "fs/kinds/derived/cache_directory.h"

#include "handle/cluster/disk_level.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    MARGIN_PART = 16, /* This part stays free, so the disk does not count as almost full. */
    SPARE_PART = 2,   /* The cache's share of the space beyond the margin. */
    LEAST_PART = 64,  /* A disk that is almost full still gives this part of its free space. */
};
enum { MOUNTS_MAX = 256, DIRECTORY_MODE = 0700, OPEN_FLAGS = O_RDONLY | O_DIRECTORY | O_CLOEXEC };

static bool path_add(char path[PATH_MAX], const char *name)
{
    size_t used = strlen(path), room = PATH_MAX - used;
    errno = ENAMETOOLONG;
    return (size_t)snprintf(path + used, room, "%s%s", used > 0 ? "/" : "", name) < room;
}

static bool path_make(char path[PATH_MAX], const char *name)
{
    return path_add(path, name) && (mkdir(path, DIRECTORY_MODE) == 0 || errno == EEXIST);
}

static int private_open(char path[PATH_MAX], const char *name)
{
    struct stat status;
    int directory = path_make(path, name) ? open(path, OPEN_FLAGS | O_NOFOLLOW) : -1;
    if (directory < 0 || (fstat(directory, &status) == 0 && status.st_uid == geteuid() &&
                          fchmod(directory, DIRECTORY_MODE) == 0))
        return directory;
    (void)close(directory);
    errno = EACCES;
    return -1;
}

static int numbered_open(char path[PATH_MAX])
{
    size_t parent_size = strlen(path);
    for (int number = 0; number < MOUNTS_MAX; number++) {
        char name[32];
        (void)snprintf(name, sizeof name, DERIVED_NODE_DIRECTORY ".%d", number);
        path[parent_size] = '\0';
        int directory = private_open(path, name);
        if (directory < 0 || flock(directory, LOCK_EX | LOCK_NB) == 0)
            return directory;
        int cause = errno;
        (void)close(directory);
        errno = cause;
        if (cause != EWOULDBLOCK)
            break;
    }
    return -1;
}

/* Under sudo, HOME may be another user's, who could not remove what root leaves there. */
static bool is_own(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && status.st_uid == geteuid();
}

static int default_open(char path[PATH_MAX])
{
    char shared_name[32];
    (void)snprintf(shared_name, sizeof shared_name, "topicfs-cache-%u", (unsigned)geteuid());
    const struct {
        const char *root, *below;
        bool is_shared;
    } places[] = {{getenv("XDG_CACHE_HOME"), NULL, false},
                  {getenv("HOME"), ".cache", false},
                  {getenv("TMPDIR"), NULL, true},
                  {"/var/tmp", NULL, true},
                  {"/tmp", NULL, true}};
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        const char *root = places[i].root;
        path[0] = '\0';
        if (root == NULL || root[0] != '/' || !(places[i].is_shared || is_own(root)) ||
            !path_add(path, root) || (places[i].below != NULL && !path_make(path, places[i].below)))
            continue;
        int parent = private_open(path, places[i].is_shared ? shared_name : "topicfs");
        if (parent < 0)
            continue;
        (void)close(parent);
        int directory = numbered_open(path);
        if (directory >= 0)
            return directory;
    }
    return -1;
}

int cache_directory_open(const char *data_directory, const char *chosen, char ret_path[PATH_MAX])
{
    ret_path[0] = '\0';
    if (data_directory != NULL)
        return path_add(ret_path, data_directory) && path_make(ret_path, DERIVED_NODE_DIRECTORY)
                   ? open(ret_path, OPEN_FLAGS)
                   : -1;
    if (chosen != NULL)
        return path_make(ret_path, chosen) ? numbered_open(ret_path) : -1;
    return default_open(ret_path);
}

uint64_t cache_directory_share(int directory, uint64_t used)
{
    struct statvfs disk;
    if (fstatvfs(directory, &disk) != 0 || disk.f_blocks == 0)
        return UINT64_MAX;
    uint64_t total = (uint64_t)disk.f_blocks * disk.f_frsize, margin = total / MARGIN_PART;
    uint64_t available = (uint64_t)disk.f_bavail * disk.f_frsize + used;
    if (available < 3 * disk_full_bytes(total))
        return 0;
    uint64_t spare = available > margin ? (available - margin) / SPARE_PART : 0;
    return spare > available / LEAST_PART ? spare : available / LEAST_PART;
}
