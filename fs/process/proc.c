/* SPDX-License-Identifier: Apache-2.0 */
/* The files fdinfo/FD, syscall and maps of a thread, reduced to a verdict. */
#include "fs/process/proc.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    PATH_BYTES = 48,
    ARGUMENTS_MAX = 3,
    /* A thread with more gets no verdict, so that it does not hold up the questions of others. */
    DESCRIPTORS_MAX = 16384,
    MAPS_READS_MAX = 512,
    EXIT_STATUS_FIELD = 52, /* It is 0 for a reader without the right to trace. */
    SIGNAL_EXIT_BASE = 128,
};

static bool read_text(int directory, const char *path, char text[PROC_TEXT_BYTES])
{
    int file = openat(directory, path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    ssize_t size = read(file, text, PROC_TEXT_BYTES - 1);
    int error = size == 0 ? ENOENT : errno;
    (void)close(file);
    errno = error;
    text[size > 0 ? size : 0] = '\0';
    return size > 0;
}

bool proc_read(pid_t thread, const char *name, char text[PROC_TEXT_BYTES])
{
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, "/proc/%d/%s", (int)thread, name);
    return read_text(AT_FDCWD, path, text);
}

static enum proc_verdict verdict_of_errno(void)
{
    return errno == ENOENT || errno == ESRCH ? PROC_MISSING : PROC_UNKNOWN;
}

static unsigned long fdinfo_flags(const char *fdinfo)
{
    const char *flags = strstr(fdinfo, "flags:");
    return flags == NULL ? O_RDONLY : strtoul(flags + strlen("flags:"), NULL, 8);
}

bool proc_fdinfo_writes(const char *fdinfo, uint64_t inode_number)
{
    const char *number = strstr(fdinfo, "ino:");
    return number != NULL && (fdinfo_flags(fdinfo) & O_ACCMODE) != O_RDONLY &&
           strtoull(number + strlen("ino:"), NULL, 10) == inode_number;
}

/* Some kernels close descriptors in execve(2) under a lock that the links in /proc/PID/fd need too.
 * That is after the thread has dropped its old program, and before it maps the new one. */
static bool is_in_exec(pid_t thread)
{
    char status[PROC_TEXT_BYTES];
    const char *code = proc_read(thread, "status", status) ? strstr(status, "\nVmExe:") : NULL;
    return code != NULL && strtoul(code + strlen("\nVmExe:"), NULL, 10) == 0;
}

/* The handle of a FUSE file begins with its node id, and the kernel makes it without a request to
 * the mount. */
static enum proc_verdict node_verdict(const char *link, uint64_t node_id)
{
    enum { FUSE_HANDLE_TYPE = 0x81 }; /* The kernel's FILEID_INO64_GEN. */
    uint32_t words[3];                /* The node id's upper and lower half, and the generation. */
    _Alignas(struct file_handle) uint8_t room[sizeof(struct file_handle) + sizeof words];
    struct file_handle *handle = (void *)room;
    int mount_id;
    handle->handle_bytes = sizeof words;
    if (name_to_handle_at(AT_FDCWD, link, handle, &mount_id, AT_SYMLINK_FOLLOW) != 0)
        return errno == EOPNOTSUPP || errno == EOVERFLOW || verdict_of_errno() == PROC_MISSING
                   ? PROC_NO
                   : PROC_UNKNOWN;
    memcpy(words, room + sizeof *handle, sizeof words);
    return handle->handle_type == FUSE_HANDLE_TYPE &&
                   ((uint64_t)words[0] << 32 | words[1]) == node_id
               ? PROC_WRITES
               : PROC_NO;
}

/* Reading the fdinfo of an epoll instance waits for a thread that adds a file of the mount to it,
 * as Go does at each open. So only files with a path are read. */
static enum proc_verdict descriptor_verdict(int directory, const char *name,
                                            const struct proc_question *question, bool reads_links)
{
    char text[PROC_TEXT_BYTES], link[PATH_BYTES], first;
    if (name[0] == '.')
        return PROC_NO;
    (void)snprintf(link, sizeof link, "/proc/%d/fd/%.10s", (int)question->thread, name);
    if (reads_links && readlinkat(AT_FDCWD, link, &first, 1) == 1 && first != '/')
        return PROC_NO;
    if (!read_text(directory, name, text))
        return verdict_of_errno() == PROC_MISSING ? PROC_NO : PROC_UNKNOWN;
    if (strstr(text, "ino:") == NULL) /* Linux before 5.14 shows no inode number. */
        return PROC_UNKNOWN;
    if (!proc_fdinfo_writes(text, question->inode_number))
        return PROC_NO;
    enum proc_verdict verdict =
        reads_links && question->node_id != 0 ? node_verdict(link, question->node_id) : PROC_WRITES;
    if (verdict != PROC_WRITES || strtol(name, NULL, 10) <= STDERR_FILENO)
        return verdict;
    return fdinfo_flags(text) & O_CLOEXEC ? PROC_HOLDS_UNTIL_EXEC : PROC_HOLDS;
}

static enum proc_verdict descriptors_verdict(int directory, const struct proc_question *question)
{
    _Alignas(struct dirent64) char entries[PROC_TEXT_BYTES];
    uint32_t found = 0;
    bool reads_links = !is_in_exec(question->thread);
    for (uint32_t count = 0; count < DESCRIPTORS_MAX;) {
        ssize_t size = getdents64(directory, entries, sizeof entries);
        if (size <= 0)
            return size == 0 ? PROC_NO : verdict_of_errno();
        for (ssize_t at = 0; at < size; count++) {
            const struct dirent64 *entry = (const void *)(entries + at);
            enum proc_verdict verdict =
                descriptor_verdict(directory, entry->d_name, question, reads_links);
            if (verdict == PROC_UNKNOWN ||
                (verdict != PROC_NO && ++found > question->other_descriptors))
                return verdict;
            at += entry->d_reclen;
        }
    }
    return PROC_UNKNOWN;
}

static bool always_changes(long number)
{
    /* The flags of openat2 lie in the caller's memory, so it may be either. */
    static const long calls[] = {
        SYS_unlinkat, SYS_truncate, SYS_ftruncate, SYS_openat2,
#ifdef SYS_open
        SYS_creat,    SYS_rmdir,    SYS_unlink,
#endif
    };
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        if (calls[i] == number)
            return true;
    }
    return false;
}

enum proc_verdict proc_system_call_verdict(const char *syscall)
{
    char *at;
    unsigned long arguments[ARGUMENTS_MAX] = {0};
    long number = strtol(syscall, &at, 10);
    if (at == syscall)
        return syscall[0] == 'r' ? PROC_RUNS : PROC_UNKNOWN;
    for (int i = 0; i < ARGUMENTS_MAX; i++)
        arguments[i] = strtoul(at, &at, 16);
    if (number == SYS_sendfile && arguments[2] == 0)
        return PROC_SENDS_ON;
    unsigned long flags = number == SYS_openat ? arguments[2] : 0;
#ifdef SYS_open
    if (number == SYS_open)
        flags = arguments[1];
    if (number == SYS_mkdir)
        return PROC_CREATES_DIRECTORY;
#endif
    if (number == SYS_mkdirat)
        return PROC_CREATES_DIRECTORY;
    if ((flags & O_CREAT) && (flags & O_EXCL))
        return PROC_CREATES_FILE;
    bool opens_to_change = (flags & O_ACCMODE) != O_RDONLY || (flags & (O_CREAT | O_TRUNC));
    return opens_to_change || always_changes(number) ? PROC_WRITES : PROC_NO;
}

enum proc_verdict proc_maps_verdict(const char *maps, uint64_t inode_number)
{
    /* A FUSE mount has the major device number 0. */
    char number[PATH_BYTES];
    (void)snprintf(number, sizeof number, " %llu ", (unsigned long long)inode_number);
    for (const char *at = maps; (at = strstr(at, " 00:")) != NULL; at++) {
        if (strncmp(at + 1 + strcspn(at + 1, " "), number, strlen(number)) == 0)
            return PROC_MAPS_FILE;
    }
    return strstr(maps, "/libjvm.so") != NULL ? PROC_IS_JVM : PROC_NO;
}

static enum proc_verdict maps_verdict(int file, uint64_t inode_number)
{
    char text[2 * PROC_TEXT_BYTES];
    size_t kept = 0; /* The line that the last read has begun. */
    enum proc_verdict verdict = PROC_NO;
    for (int i = 0; i < MAPS_READS_MAX; i++) {
        ssize_t size = read(file, text + kept, sizeof text - 1 - kept);
        if (size <= 0)
            return size == 0 ? verdict : PROC_UNKNOWN;
        char *end = text + kept + size, *last = memrchr(text, '\n', (size_t)(end - text));
        if (last == NULL)
            return PROC_UNKNOWN;
        *last = '\0';
        enum proc_verdict found = proc_maps_verdict(text, inode_number);
        if (found == PROC_MAPS_FILE)
            return found;
        if (found != PROC_NO)
            verdict = found;
        kept = (size_t)(end - last - 1);
        memmove(text, last + 1, kept);
    }
    return PROC_UNKNOWN;
}

static enum proc_verdict mappings_verdict(pid_t thread, uint64_t inode_number)
{
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, "/proc/%d/maps", (int)thread);
    int file = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return verdict_of_errno();
    enum proc_verdict verdict = maps_verdict(file, inode_number);
    (void)close(file);
    return verdict;
}

unsigned long proc_stat_field(const char *stat, int number)
{
    const char *at = strrchr(stat, ')'); /* The end of field 2, which may hold anything. */
    for (int field = 2; at != NULL && field < number; field++)
        at = strchr(at + 1, ' ');
    return at == NULL ? 0 : strtoul(at + 1, NULL, 10);
}

/* Java handles a signal by exiting with 128 plus its number, and does not write its buffers. */
static enum proc_verdict exit_verdict(const char *stat)
{
    int status = (int)proc_stat_field(stat, EXIT_STATUS_FIELD);
    int handled = WEXITSTATUS(status) - SIGNAL_EXIT_BASE;
    return WIFSIGNALED(status) || handled == SIGHUP || handled == SIGINT || handled == SIGTERM
               ? PROC_KILLED
               : PROC_NO;
}

enum proc_verdict proc_answer(const struct proc_question *question)
{
    char path[PATH_BYTES], text[PROC_TEXT_BYTES];
    if (question->thread <= 0)
        return PROC_UNKNOWN;
    if (question->topic == PROC_MAPPINGS)
        return mappings_verdict(question->thread, question->inode_number);
    if (question->topic == PROC_EXIT)
        return proc_read(question->thread, "stat", text) ? exit_verdict(text) : verdict_of_errno();
    if (question->topic == PROC_SYSTEM_CALL)
        return proc_read(question->thread, "syscall", text) ? proc_system_call_verdict(text)
                                                            : verdict_of_errno();
    (void)snprintf(path, sizeof path, "/proc/%d/fdinfo", (int)question->thread);
    int directory = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    if (directory < 0)
        return verdict_of_errno();
    enum proc_verdict verdict = descriptors_verdict(directory, question);
    (void)close(directory);
    return verdict;
}
