/* SPDX-License-Identifier: Apache-2.0 */
/* Anybody may read /proc/PID/stat and status. For the rest the inspector is asked. */
#include "fs/process/writer.h"

#include "base/report.h"
#include "fs/process/inspector.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    /* A caller is on its way to sleep: until then the kernel only says that it runs. */
    ASLEEP_TRIES = 200,
    ASLEEP_WAIT_NS = 25000, /* Times the number of the try: half a second in all. */
    FLAGS_FIELD = 9,
    PF_SIGNALED = 0x400, /* The kernel's include/linux/sched.h: killed by a signal. */
};

bool writer_stat_killed(const char *stat)
{
    return (proc_stat_field(stat, FLAGS_FIELD) & PF_SIGNALED) != 0;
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
    /* Without a handler these signals are ignored, or only pause the thread. */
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

enum life { LIFE_UNKNOWN, LIFE_WELL, LIFE_KILLED };

/* Reading stat waits for a thread in execve(2), which may itself wait for the node to close its
 * files. So it is read only of a thread that has given up its memory, as one that ends has. */
static enum life life_of(pid_t thread)
{
    char text[PROC_TEXT_BYTES];
    if (!proc_read(thread, "status", text))
        return LIFE_UNKNOWN;
    if (strstr(text, "\nVmSize:") != NULL)
        return LIFE_WELL;
    bool has_signal = status_stopped(text, 0);
    if (!proc_read(thread, "stat", text))
        return LIFE_UNKNOWN;
    /* exit(3) kills the other threads of its process, so the flag alone proves nothing. Most deadly
     * signals stay pending. The others, such as that of a crash, show only in the exit status. */
    const struct proc_question question = {.topic = PROC_EXIT, .thread = thread};
    return (has_signal && writer_stat_killed(text)) || inspector_ask(&question) == PROC_KILLED
               ? LIFE_KILLED
               : LIFE_WELL;
}

bool writer_is_well(pid_t thread)
{
    return life_of(thread) == LIFE_WELL;
}

bool writer_is_killed(pid_t thread)
{
    return life_of(thread) == LIFE_KILLED;
}

/* Signal 0 is never sent. The kernel looks for the thread before it checks the right to signal. */
bool process_has_thread(pid_t process, pid_t thread)
{
    return thread != 0 && (tgkill(process, thread, 0) == 0 || errno != ESRCH);
}

pid_t process_of(pid_t thread)
{
    return thread == 0 || process_has_thread(thread, thread) ? thread : writer_process(thread);
}

pid_t writer_parent(pid_t thread)
{
    char status[PROC_TEXT_BYTES];
    const char *parent = proc_read(thread, "status", status) ? strstr(status, "\nPPid:") : NULL;
    return parent == NULL ? 0 : (pid_t)strtol(parent + strlen("\nPPid:"), NULL, 10);
}

bool writer_is_stopped(pid_t thread)
{
    char status[PROC_TEXT_BYTES];
    return !proc_read(thread, "status", status) || writer_status_stopped(status);
}

bool writer_is_ending(pid_t thread)
{
    char status[PROC_TEXT_BYTES];
    return !proc_read(thread, "status", status) || status_stopped(status, 0);
}

const char *writer_describe(pid_t thread, uid_t uid, char out[WRITER_TEXT_BYTES])
{
    char status[PROC_TEXT_BYTES], name[WRITER_TEXT_BYTES / 2];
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

bool writer_is_named(pid_t thread, const char *names)
{
    char comm[PROC_TEXT_BYTES], name[WRITER_TEXT_BYTES];
    if (!proc_read(thread, "comm", comm))
        return false;
    (void)snprintf(name, sizeof name, "(%.*s)", (int)strcspn(comm, "\n"), comm);
    return strstr(names, name) != NULL;
}

/* A script has its own name, but its command line begins with its interpreter. */
bool writer_is_shell(pid_t thread)
{
    static const char shells[] = "(sh)(bash)(dash)(zsh)(ksh)(mksh)(ash)(busybox)(fish)";
    char words[PROC_TEXT_BYTES], name[WRITER_TEXT_BYTES];
    if (!proc_read(thread, "cmdline", words))
        return false;
    const char *slash = strrchr(words, '/');
    (void)snprintf(name, sizeof name, "(%.15s)", slash != NULL ? slash + 1 : words);
    return strstr(shells, name) != NULL || writer_is_named(thread, shells);
}

/* A program in Go has any name. But its runtime catches SIGURG and each real-time signal that the C
 * library leaves to programs, which no other does. */
static bool is_go(const char *status)
{
    uint64_t signs = ~(signal_bit(35) - 1) | signal_bit(SIGURG);
    return (signals_of(status, "\nSigCgt:") & signs) == signs;
}

bool writer_removes_trees(pid_t thread)
{
    /* The second line has the names that the threads of Node.js have in its releases. */
    static const char tools[] = "(find)(rsync)(git)(systemd-tmpfile)(tmpreaper)(tmpwatch)"
                                "(node)(nodejs)(MainThread)(node-MainThread)(libuv-worker)";
    char status[PROC_TEXT_BYTES];
    if (writer_is_named(thread, tools) || (proc_read(thread, "status", status) && is_go(status)))
        return true;
    /* find -type d -exec rmdir is the usual way to remove empty directories. */
    return writer_is_named(thread, "(rmdir)") && writer_is_named(writer_parent(thread), "(find)");
}

pid_t writer_process(pid_t thread)
{
    char status[PROC_TEXT_BYTES];
    const char *group = proc_read(thread, "status", status) ? strstr(status, "\nTgid:") : NULL;
    return group == NULL ? 0 : (pid_t)strtol(group + strlen("\nTgid:"), NULL, 10);
}

bool writer_abandons(pid_t closer, pid_t opener, pid_t writer)
{
    if (writer == 0 || !writer_is_killed(closer))
        return false;
    pid_t process = writer_process(closer);
    return process == writer || (process == writer_process(opener) && !writer_is_well(writer));
}

enum proc_verdict writer_system_call(pid_t thread)
{
    const struct proc_question question = {.topic = PROC_SYSTEM_CALL, .thread = thread};
    enum proc_verdict verdict = inspector_ask(&question);
    for (int tries = 1; verdict == PROC_RUNS && tries < ASLEEP_TRIES; tries++) {
        (void)nanosleep(&(struct timespec){.tv_nsec = (long)tries * ASLEEP_WAIT_NS}, NULL);
        verdict = inspector_ask(&question);
    }
    return verdict;
}

enum creation writer_creation(pid_t thread)
{
    enum proc_verdict verdict = writer_system_call(thread);
    if (verdict == PROC_CREATES_FILE)
        return CREATION_FILE;
    if (verdict == PROC_CREATES_DIRECTORY)
        return CREATION_DIRECTORY;
    return verdict == PROC_NO || verdict == PROC_WRITES ? CREATION_NONE : CREATION_UNKNOWN;
}

bool writer_is_other_process(pid_t thread, pid_t other)
{
    pid_t first = writer_process(thread), second = writer_process(other);
    return first != 0 && second != 0 && first != second;
}
