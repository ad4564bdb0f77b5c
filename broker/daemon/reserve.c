/* SPDX-License-Identifier: Apache-2.0 */
/* The reserve: one file of allocated blocks. */
#include "daemon/reserve.h"

#include "base/report.h"
#include "base/reserve_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Of what is free only a small part is taken. */
enum { ROOM_FACTOR = 8 };
enum { STEP_BYTES_MIN = 512 };

static bool path_of(const char *directory, char path[PATH_MAX])
{
    int size = snprintf(path, PATH_MAX, "%s/" RESERVE_FILE_NAME, directory);
    return size > 0 && size < PATH_MAX;
}

/* UINT64_MAX when it cannot be told. */
static uint64_t free_bytes(const char *directory)
{
    struct statvfs status;
    if (statvfs(directory, &status) != 0)
        return UINT64_MAX;
    return (uint64_t)status.f_bavail * status.f_frsize;
}

bool reserve_lend(const char *directory)
{
    char path[PATH_MAX];
    struct stat status;
    if (!path_of(directory, path) || stat(path, &status) != 0 || status.st_size == 0 ||
        free_bytes(directory) >= RESERVE_BYTES || truncate(path, 0) != 0)
        return false;
    report(REPORT_WARNING, "disk_full", "",
           "data=%s lost=nothing do=\"free space: until then writes are refused; reads go on\"",
           directory);
    return true;
}

/* Takes as much as the disk has, up to `size`. */
static void reserve_grow(const char *directory, off_t size, int flags)
{
    char path[PATH_MAX];
    struct stat status = {0};
    if (!path_of(directory, path) || (stat(path, &status) == 0 && status.st_size >= size))
        return;
    int file = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | flags, 0600);
    if (file < 0)
        return;
    off_t held = status.st_size;
    for (off_t step = size - held; held < size && step >= STEP_BYTES_MIN; step /= 2) {
        if (posix_fallocate(file, held, step) == 0)
            held += step;
    }
    (void)close(file);
}

void reserve_take_back(const char *directory)
{
    reserve_grow(directory, RESERVE_BYTES / 2, 0);
}

void reserve_keep(const char *directory)
{
    if (free_bytes(directory) / ROOM_FACTOR >= RESERVE_BYTES)
        reserve_grow(directory, RESERVE_BYTES, O_CREAT);
    else
        reserve_take_back(directory);
}
