/* SPDX-License-Identifier: Apache-2.0 */
/* What the kernel says of the process behind an operation. */
#ifndef FS_WRITER_H
#define FS_WRITER_H

#include "fs/process/proc.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* True while the thread lives and no signal is ending it. One that is gone already did not close
 * its file itself: it counts as killed. */
bool writer_is_well(pid_t thread);

/* Whether a signal is ending the thread's process at this moment. False when it is gone. */
bool writer_is_killed(pid_t thread);

/* `names` is like "(cp)(tar)". */
bool writer_is_named(pid_t thread, const char *names);

bool writer_is_shell(pid_t thread);

/* Whether the program is known to call rmdir(2) on any directory that it meets, or to begin the
 * removal of a tree with that call. */
bool writer_removes_trees(pid_t thread);

/* The thread's process; 0: the thread is gone, or may not be looked at. */
pid_t writer_process(pid_t thread);

/* As writer_process, but a main thread needs no look at /proc. */
pid_t process_of(pid_t thread);
/* It does not read /proc, so it may be called inside the monitor. False for thread 0. */
bool process_has_thread(pid_t process, pid_t thread);

/* The process that started the thread's; 0: it is gone, or may not be looked at. */
pid_t writer_parent(pid_t thread);

/* Whether the close in which `closer` waits leaves the text of the process `writer` unfinished for
 * good: that process is being killed, or it has ended and the opener is being killed. A command
 * that has only inherited the file does not count. Outside the monitor. */
bool writer_abandons(pid_t closer, pid_t opener, pid_t writer);

/* Whether the threads are known to belong to different processes. */
bool writer_is_other_process(pid_t thread, pid_t other);

/* The kind of exclusive creation in which a thread waits: O_EXCL or mkdir(2). */
enum creation { CREATION_NONE, CREATION_FILE, CREATION_DIRECTORY, CREATION_UNKNOWN };

/* For a thread that waits for the node. Outside the monitor: on a busy machine it takes a while
 * until the thread sleeps. */
enum creation writer_creation(pid_t thread);
enum proc_verdict writer_system_call(pid_t thread);

/* Whether a signal is ending it, from the text of /proc/PID/stat (proc(5)). Pure. */
bool writer_stat_killed(const char *stat);

/* Whether the signals that wait for the thread are to end it: one that kills, or SIGINT, which
 * somebody at the keyboard sent. All others (SIGALRM, SIGCHLD, SIGURG in every Go program) are
 * handled when its system call returns, and a call on a local file would go on. True when the
 * thread cannot be looked at, as one in a container beside this one. */
bool writer_is_stopped(pid_t thread);

/* The same, except that a SIGINT with a handler does not count: that program may retry its call. */
bool writer_is_ending(pid_t thread);

/* writer_is_stopped from the text of /proc/PID/status. Pure. */
bool writer_status_stopped(const char *status);

enum { WRITER_TEXT_BYTES = 96 };

/* "uid 1000, pid 4711 (rm)", for people; without a name when it cannot be looked at. Returns `out`.
 * Outside the monitor. */
const char *writer_describe(pid_t thread, uid_t uid, char out[WRITER_TEXT_BYTES]);

#endif
