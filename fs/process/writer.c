/* SPDX-License-Identifier: Apache-2.0 */
/* What the kernel says of writers: killed, being stopped (/proc/PID/stat, status), what they have
 * open
 * (/proc/PID/fdinfo). */
#include "fs/process/writer.h"

#include "base/report.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    PROC_BYTES_MAX = 4096,
    FLAGS_FIELD = 7,     /* Counted from the one behind the name, which may hold anything. */
    PF_SIGNALED = 0x400, /* The kernel's include/linux/sched.h: killed by a signal. */
};

bool writer_stat_killed(const char *stat)
{
    const char *at = strrchr(stat, ')');
    for (int field = 0; at != NULL && field < FLAGS_FIELD; field++)
        at = strchr(at + 1, ' ');
    return at != NULL && (strtoul(at + 1, NULL, 10) & PF_SIGNALED) != 0;
}

/* False when there is no such file, or it may not be read. */
static bool read_text(int directory, const char *path, char text[PROC_BYTES_MAX])
{
    int file = openat(directory, path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    ssize_t size = read(file, text, PROC_BYTES_MAX - 1);
    (void)close(file);
    text[size > 0 ? size : 0] = '\0';
    return size > 0;
}

/* A set of signals in /proc/PID/status: "SigPnd:\t0000000000000100". */
static uint64_t signals_of(const char *status, const char *name)
{
    const char *at = strstr(status, name);
    return at == NULL ? 0 : strtoull(at + strlen(name), NULL, 16);
}

static uint64_t signal_bit(int number)
{
    return UINT64_C(1) << (number - 1);
}

/* `despite_handler`: the signals that count even if the thread has a handler for them. */
static bool status_stopped(const char *status, uint64_t despite_handler)
{
    /* What these do where no handler is set: nothing, or the thread is halted and goes on. */
    static const int harmless[] = {SIGCHLD, SIGURG,  SIGWINCH, SIGCONT,
                                   SIGSTOP, SIGTSTP, SIGTTIN,  SIGTTOU};
    uint64_t waiting = signals_of(status, "\nSigPnd:") | signals_of(status, "\nShdPnd:");
    waiting &= ~(signals_of(status, "\nSigBlk:") | signals_of(status, "\nSigIgn:"));
    uint64_t handled = signals_of(status, "\nSigCgt:") & ~despite_handler;
    for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++)
        handled |= signal_bit(harmless[i]);
    return (waiting & ~handled) != 0;
}

bool writer_status_stopped(const char *status)
{
    return status_stopped(status, signal_bit(SIGINT));
}

static bool proc_read(pid_t thread, const char *name, char text[PROC_BYTES_MAX])
{
    char path[32];
    (void)snprintf(path, sizeof path, "/proc/%d/%s", (int)thread, name);
    return read_text(AT_FDCWD, path, text);
}

bool writer_is_well(pid_t thread)
{
    char stat[PROC_BYTES_MAX];
    return proc_read(thread, "stat", stat) && !writer_stat_killed(stat);
}

bool writer_is_killed(pid_t thread)
{
    char stat[PROC_BYTES_MAX];
    return thread != 0 && proc_read(thread, "stat", stat) && writer_stat_killed(stat);
}

pid_t writer_parent(pid_t thread)
{
    char status[PROC_BYTES_MAX];
    const char *parent = proc_read(thread, "status", status) ? strstr(status, "\nPPid:") : NULL;
    return parent == NULL ? 0 : (pid_t)strtol(parent + strlen("\nPPid:"), NULL, 10);
}

bool writer_is_stopped(pid_t thread)
{
    char status[PROC_BYTES_MAX];
    return !proc_read(thread, "status", status) || writer_status_stopped(status);
}

bool writer_is_ending(pid_t thread)
{
    char status[PROC_BYTES_MAX];
    return !proc_read(thread, "status", status) || status_stopped(status, 0);
}

const char *writer_describe(pid_t thread, uid_t uid, char out[WRITER_TEXT_BYTES])
{
    char status[PROC_BYTES_MAX], name[WRITER_TEXT_BYTES / 2];
    const char *group = NULL;
    if (proc_read(thread, "status", status))
        group = strstr(status, "\nTgid:");
    if (group == NULL || strncmp(status, "Name:\t", 6) != 0) {
        (void)snprintf(out, WRITER_TEXT_BYTES, "uid %u, pid %d", uid, (int)thread);
        return out;
    }
    (void)snprintf(out, WRITER_TEXT_BYTES, "uid %u, pid %ld (%s)", uid,
                   strtol(group + strlen("\nTgid:"), NULL, 10),
                   report_escape(status + 6, strcspn(status + 6, "\n"), name, sizeof name));
    return out;
}

bool writer_fdinfo_writes(const char *fdinfo, uint64_t inode_number)
{
    const char *flags = strstr(fdinfo, "flags:");
    const char *number = strstr(fdinfo, "ino:");
    return flags != NULL && number != NULL &&
           (strtoul(flags + strlen("flags:"), NULL, 8) & O_ACCMODE) != O_RDONLY &&
           strtoull(number + strlen("ino:"), NULL, 10) == inode_number;
}

/* `if_missing`: the answer when /proc has no such thread. */
static enum close_kind descriptors_look(pid_t thread, uint64_t inode_number,
                                        enum close_kind if_missing)
{
    char path[32], text[PROC_BYTES_MAX];
    enum close_kind kind = CLOSE_LAST;
    (void)snprintf(path, sizeof path, "/proc/%d/fdinfo", (int)thread);
    DIR *directory = opendir(path);
    if (directory == NULL)
        return thread != 0 && (errno == ENOENT || errno == ESRCH) ? if_missing : CLOSE_UNKNOWN;
    const struct dirent *entry;
    while (kind != CLOSE_OF_COPY && (entry = readdir(directory)) != NULL) {
        if (entry->d_name[0] == '.')
            continue;
        errno = 0;
        bool is_read = read_text(dirfd(directory), entry->d_name, text);
        if (is_read && writer_fdinfo_writes(text, inode_number))
            kind = CLOSE_OF_COPY;
        else if (is_read ? strstr(text, "ino:") == NULL : errno != ENOENT && errno != ESRCH)
            kind = CLOSE_UNKNOWN; /* Linux before 5.14 shows no inode number. */
    }
    (void)closedir(directory);
    return kind;
}

enum close_kind writer_close_kind(pid_t closer, pid_t opener, uint64_t inode_number)
{
    /* The closer is waiting for the answer: if it is missing, /proc hides it (hidepid). */
    enum close_kind of_closer = descriptors_look(closer, inode_number, CLOSE_UNKNOWN);
    if (of_closer == CLOSE_OF_COPY || opener == closer)
        return of_closer;
    enum close_kind of_opener = descriptors_look(opener, inode_number, CLOSE_LAST);
    return of_opener == CLOSE_LAST ? of_closer : of_opener;
}

/* 0: the thread is gone, or may not be looked at. */
static long process_of(pid_t thread)
{
    char status[PROC_BYTES_MAX];
    const char *group = proc_read(thread, "status", status) ? strstr(status, "\nTgid:") : NULL;
    return group == NULL ? 0 : strtol(group + strlen("\nTgid:"), NULL, 10);
}

bool writer_is_other_process(pid_t thread, pid_t other)
{
    long first = process_of(thread), second = process_of(other);
    return first != 0 && second != 0 && first != second;
}
