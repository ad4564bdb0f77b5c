/* SPDX-License-Identifier: Apache-2.0 */
/* Preloaded into a node, it makes calls on the files below $SICK_DATA fail as a disk does.
 *
 * Each line of the file $SICK_RULES is "read|write|sync ERRNO PATTERN". The pattern is matched with
 * the path below $SICK_DATA. A file with the sticky bit has bad sectors: reads give EIO until the
 * file is emptied or replaced.
 *
 * $SICK_TRACE gets a line "EVENT INODE POSITION SIZE PATH" for each failed call, and for each
 * write and sync of a segment. From these the test knows which bytes a failed sync lost. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t sick_read(int descriptor, void *bytes, size_t size) __asm__("read");
ssize_t sick_pread(int descriptor, void *bytes, size_t size, off_t at) __asm__("pread64");
ssize_t sick_preadv2(int descriptor, const void *parts, int count, off_t at,
                     int flags) __asm__("preadv64v2");
ssize_t sick_sendfile(int to, int descriptor, off_t *at, size_t size) __asm__("sendfile64");
ssize_t sick_pwrite(int descriptor, const void *bytes, size_t size, off_t at) __asm__("pwrite64");
ssize_t sick_pwritev(int descriptor, const void *parts, int count, off_t at) __asm__("pwritev64");
int sick_ftruncate(int descriptor, off_t size) __asm__("ftruncate64");
int sick_fsync(int descriptor) __asm__("fsync");
int sick_fdatasync(int descriptor) __asm__("fdatasync");
int sick_syncfs(int descriptor) __asm__("syncfs");
int sick_sync_range(int descriptor, off_t at, off_t size,
                    unsigned flags) __asm__("sync_file_range");

enum { RULES_BYTES = 8192, PATH_BYTES = 512, INODES_MAX = 1 << 20 };

struct file {
    struct stat status;
    char whole_path[PATH_BYTES];
    const char *path; /* NULL: not a file of the data directory. */
};

/* Linux reports a failed write-back once. The next sync succeeds, unless there were new writes. */
static atomic_bool is_dirty[INODES_MAX];
/* The errno that the next syncfs(2) gives, because it has to write a file whose sync fails. */
static atomic_int syncfs_error;

static int open_named(const char *variable, int flags)
{
    const char *path = getenv(variable);
    return path == NULL ? -1 : open(path, flags | O_CLOEXEC);
}

static void file_find(int descriptor, struct file *file)
{
    char link[32];
    const char *data = getenv("SICK_DATA");
    *file = (struct file){0};
    if (data == NULL || fstat(descriptor, &file->status) != 0 ||
        !(S_ISREG(file->status.st_mode) || S_ISDIR(file->status.st_mode)))
        return;
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, file->whole_path, PATH_BYTES - 2) > 0 &&
        strncmp(file->whole_path, data, strlen(data)) == 0)
        file->path = file->whole_path + strlen(data) + 1;
}

static void trace(const struct file *file, const char *event, off_t at, ssize_t size)
{
    int descriptor = open_named("SICK_TRACE", O_WRONLY | O_APPEND);
    if (descriptor < 0)
        abort();
    (void)dprintf(descriptor, "%s %llu %lld %zd %s\n", event,
                  (unsigned long long)file->status.st_ino, (long long)at, size, file->path);
    (void)close(descriptor);
}

static void trace_segment(const struct file *file, const char *event, off_t at, ssize_t size)
{
    if (file->path != NULL && fnmatch("*.log", file->path, 0) == 0)
        trace(file, event, at, size);
}

/* 0: no rule makes this call fail. */
static int error_by_rules(const struct file *file, const char *call)
{
    char rules[RULES_BYTES], *rest;
    int descriptor = file->path == NULL ? -1 : open_named("SICK_RULES", O_RDONLY);
    if (descriptor < 0)
        return 0;
    ssize_t size = syscall(SYS_read, descriptor, rules, sizeof rules);
    (void)close(descriptor);
    if (size < 0 || size == sizeof rules)
        abort();
    rules[size] = '\0';
    for (char *line = strtok_r(rules, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        char *pattern;
        if (strncmp(line, call, strlen(call)) != 0)
            continue;
        int error = (int)strtol(line + strlen(call), &pattern, 10);
        if (fnmatch(pattern + 1, file->path, 0) == 0)
            return error;
    }
    return 0;
}

static bool fails_with(const struct file *file, const char *event, int error)
{
    if (error == 0)
        return false;
    trace(file, event, 0, 0);
    errno = error;
    return true;
}

static bool read_fails(int descriptor)
{
    struct file file;
    file_find(descriptor, &file);
    if (file.path == NULL || file.status.st_size == 0)
        return false;
    bool is_bad = (file.status.st_mode & S_ISVTX) != 0;
    return fails_with(&file, "failed_read", is_bad ? EIO : error_by_rules(&file, "read"));
}

ssize_t sick_read(int descriptor, void *bytes, size_t size)
{
    return read_fails(descriptor) ? -1 : syscall(SYS_read, descriptor, bytes, size);
}

ssize_t sick_pread(int descriptor, void *bytes, size_t size, off_t at)
{
    return read_fails(descriptor) ? -1 : syscall(SYS_pread64, descriptor, bytes, size, at);
}

ssize_t sick_preadv2(int descriptor, const void *parts, int count, off_t at, int flags)
{
    return read_fails(descriptor) ? -1
                                  : syscall(SYS_preadv2, descriptor, parts, count, at, 0L, flags);
}

ssize_t sick_sendfile(int to, int descriptor, off_t *at, size_t size)
{
    return read_fails(descriptor) ? -1 : syscall(SYS_sendfile, to, descriptor, at, size);
}

static ssize_t write_by(long number, int descriptor, const void *from, size_t count, off_t at)
{
    struct file file;
    file_find(descriptor, &file);
    if (fails_with(&file, "failed_write", error_by_rules(&file, "write")))
        return -1;
    ssize_t size = syscall(number, descriptor, from, count, at, 0L);
    if (size <= 0 || file.path == NULL)
        return size;
    if (at == 0 && size >= file.status.st_size && (file.status.st_mode & S_ISVTX) != 0)
        (void)fchmod(descriptor, file.status.st_mode & ACCESSPERMS);
    is_dirty[file.status.st_ino % INODES_MAX] = true;
    int error = error_by_rules(&file, "sync");
    if (error != 0)
        syncfs_error = error;
    trace_segment(&file, "written", at, size);
    return size;
}

ssize_t sick_pwrite(int descriptor, const void *bytes, size_t size, off_t at)
{
    return write_by(SYS_pwrite64, descriptor, bytes, size, at);
}

ssize_t sick_pwritev(int descriptor, const void *parts, int count, off_t at)
{
    return write_by(SYS_pwritev, descriptor, parts, (size_t)count, at);
}

int sick_ftruncate(int descriptor, off_t size)
{
    struct file file;
    file_find(descriptor, &file);
    if (fails_with(&file, "failed_write", error_by_rules(&file, "write")))
        return -1;
    return (int)syscall(SYS_ftruncate, descriptor, size);
}

static bool sync_fails(int descriptor)
{
    struct file file;
    file_find(descriptor, &file);
    if (file.path == NULL)
        return false;
    bool writes = atomic_exchange(&is_dirty[file.status.st_ino % INODES_MAX], false) ||
                  S_ISDIR(file.status.st_mode);
    if (writes && fails_with(&file, "failed_sync", error_by_rules(&file, "sync")))
        return true;
    trace_segment(&file, "synced", 0, 0);
    return false;
}

int sick_fsync(int descriptor)
{
    return sync_fails(descriptor) ? -1 : (int)syscall(SYS_fsync, descriptor);
}

int sick_fdatasync(int descriptor)
{
    return sync_fails(descriptor) ? -1 : (int)syscall(SYS_fdatasync, descriptor);
}

int sick_syncfs(int descriptor)
{
    struct file file;
    file_find(descriptor, &file);
    if (file.path != NULL && fails_with(&file, "failed_syncfs", atomic_exchange(&syncfs_error, 0)))
        return -1;
    if (file.path != NULL)
        trace(&file, "synced_all", 0, 0);
    return (int)syscall(SYS_syncfs, descriptor);
}

int sick_sync_range(int descriptor, off_t at, off_t size, unsigned flags)
{
    if ((flags & SYNC_FILE_RANGE_WAIT_AFTER) != 0 && sync_fails(descriptor))
        return -1;
    return (int)syscall(SYS_sync_file_range, descriptor, at, size, flags);
}
