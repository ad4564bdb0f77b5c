/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which removed files are held, and shortens them one after the other. */
#include "base/reclaimer.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/page_size.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum {
    HELD_FILES_MAX = 64,
    HELD_MS_MAX = 60000,
    PAUSE_MS = 10,
    QUIET_MS = 5000, /* Freeing gigabytes at once would outlast a short break of the producers. */
    FULL_MS = 60000, /* Nothing is held for so long after a call was refused for want of space. */
    FREE_BYTES_MIN = 1 << 30,
};

struct held_file {
    struct list link;
    int descriptor;
    uint64_t size;
    int64_t deadline_ms;
};

static bool may_hold(struct reclaimer *reclaimer, int descriptor)
{
    int64_t now_ms = clock_now_ms();
    unsigned full_count = storage_full_count(reclaimer->storage);
    if (atomic_exchange(&reclaimer->full_count, full_count) != full_count)
        reclaimer->full_until_ms = now_ms + FULL_MS;
    struct statfs disk;
    if (now_ms >= reclaimer->quiet_from_ms || now_ms < reclaimer->full_until_ms ||
        fstatfs(descriptor, &disk) != 0)
        return false;
    /* Elsewhere a lease may not know of all readers, or opening a file may copy it. */
    return (disk.f_type == EXT4_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC) &&
           (uint64_t)disk.f_bavail * (uint64_t)disk.f_frsize >=
               FREE_BYTES_MIN + reclaimer->held_bytes;
}

/* The kernel grants a write lease only if no process has the file open or mapped otherwise. An open
 * during the lease sends a signal: SIGURG is ignored, whereas the default would end the node. */
static bool is_only_ours(int descriptor)
{
    struct stat status;
    return fstat(descriptor, &status) == 0 && status.st_nlink == 0 &&
           fcntl(descriptor, F_SETSIG, SIGURG) == 0 &&
           fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0 &&
           fcntl(descriptor, F_SETLEASE, F_UNLCK) == 0;
}

/* NULL: the file is freed at once. */
static struct held_file *file_hold(struct reclaimer *reclaimer, int parent, const char *path)
{
    struct stat status;
    if (reclaimer->held_count >= HELD_FILES_MAX || !may_hold(reclaimer, parent) ||
        fstatat(parent, path, &status, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISREG(status.st_mode) ||
        status.st_nlink != 1 || (uint64_t)status.st_size <= 2 * huge_page_bytes())
        return NULL;
    struct held_file *file = memory_new(sizeof *file);
    file->descriptor = openat(parent, path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (file->descriptor < 0) {
        memory_free(file);
        return NULL;
    }
    file->size = (uint64_t)status.st_size;
    file->deadline_ms = clock_now_ms() + HELD_MS_MAX;
    reclaimer->held_count++;
    reclaimer->held_bytes += file->size;
    return file;
}

static void file_release(struct reclaimer *reclaimer, struct held_file *file)
{
    (void)close(file->descriptor);
    reclaimer->held_bytes -= file->size;
    reclaimer->held_count--;
    memory_free(file);
}

static void file_shorten(struct thread_pool *pool, struct list *job, void **session)
{
    (void)session;
    struct reclaimer *reclaimer = container_of(pool, struct reclaimer, pool);
    struct held_file *file = container_of(job, struct held_file, link);
    /* A cut inside a folio of the page cache zeroes the rest of it, which sendfile(2) may have left
     * in a socket. */
    uint64_t step = huge_page_bytes();
    while (file->size > 0 && clock_now_ms() < file->deadline_ms &&
           may_hold(reclaimer, file->descriptor)) {
        (void)poll(NULL, 0, PAUSE_MS);
        uint64_t size = (file->size - 1) / step * step;
        if (!is_only_ours(file->descriptor) || ftruncate(file->descriptor, (off_t)size) != 0)
            break;
        reclaimer->held_bytes -= file->size - size;
        file->size = size;
    }
    file_release(reclaimer, file);
}

static int open_directory_of(int parent, const char *path)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path); /* The kernel has accepted its length. */
    return openat(parent, dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int reclaimer_unlink(struct reclaimer *reclaimer, int parent, const char *path)
{
    struct held_file *file = file_hold(reclaimer, parent, path);
    int result = unlinkat(parent, path, 0);
    if (file == NULL)
        return result;
    /* Without this sync a power cut could bring the name back with a part of the file. */
    int directory = result == 0 ? open_directory_of(parent, path) : -1;
    if (directory >= 0)
        result = fsync(directory);
    int reason = errno;
    if (directory < 0 || result != 0 || !thread_pool_submit(&reclaimer->pool, &file->link))
        file_release(reclaimer, file);
    if (directory >= 0)
        (void)close(directory);
    errno = reason;
    return result;
}

void reclaimer_note_sync(struct reclaimer *reclaimer)
{
    reclaimer->quiet_from_ms = clock_now_ms() + QUIET_MS;
}

void reclaimer_init(struct reclaimer *reclaimer, struct storage *storage)
{
    static const struct thread_pool_ops ops = {.run = file_shorten};
    *reclaimer = (struct reclaimer){.storage = storage};
    thread_pool_init(&reclaimer->pool, &ops, "reclaim", 1);
    reclaimer->pool.is_spare = true;
}

void reclaimer_done(struct reclaimer *reclaimer)
{
    reclaimer->quiet_from_ms = 0;
    thread_pool_close(&reclaimer->pool);
}
