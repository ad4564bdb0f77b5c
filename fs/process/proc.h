/* SPDX-License-Identifier: Apache-2.0 */
/* Reading a thread's files in /proc (proc(5)) with the rights of this process. Nothing here
 * allocates or sleeps, because the inspector runs it under a narrow filter of system calls. */
#ifndef FS_PROC_H
#define FS_PROC_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { PROC_TEXT_BYTES = 4096 };

/* Reads /proc/THREAD/NAME. False when the thread is gone, or the file may not be read. */
bool proc_read(pid_t thread, const char *name, char text[PROC_TEXT_BYTES]);

/* The questions that need the right to trace the thread. */
enum proc_topic {
    PROC_DESCRIPTORS, /* Does it have the inode open for writing? */
    PROC_SYSTEM_CALL, /* Is it creating something new, changing a file, or sending one? */
    PROC_MAPPINGS,    /* Has it mapped the inode, or else is it a JVM? */
    PROC_EXIT,        /* Does its exit status tell of a signal? Only for a thread that ends. */
};

struct proc_question {
    enum proc_topic topic;
    pid_t thread;
    uint64_t inode_number;
    /* Only for PROC_DESCRIPTORS. The writers of one name have the same inode number, but the kernel
     * knows the inode of each by another node id. 0: any. */
    uint64_t node_id;
    uint32_t other_descriptors; /* So many on that inode are known to be of other open files. */
};

enum proc_verdict {
    PROC_UNKNOWN, /* The thread may not be looked at. */
    PROC_MISSING, /* It has ended, or hidepid hides it. */
    PROC_NO,
    PROC_WRITES,
    PROC_HOLDS,            /* It has the file open for writing, but as no standard stream. */
    PROC_HOLDS_UNTIL_EXEC, /* The same, with O_CLOEXEC. */
    PROC_RUNS,             /* The kernel shows the system call of a sleeping thread only. */
    PROC_CREATES_FILE,
    PROC_CREATES_DIRECTORY,
    PROC_SENDS_ON, /* It is in sendfile(2), and has named no position. */
    PROC_MAPS_FILE,
    PROC_IS_JVM,
    PROC_KILLED,
};

enum proc_verdict proc_answer(const struct proc_question *question);

/* Whether a descriptor writes to the file, from the text of /proc/PID/fdinfo/FD. Pure. */
bool proc_fdinfo_writes(const char *fdinfo, uint64_t inode_number);

/* MAPS_FILE, IS_JVM or NO, from whole lines of /proc/PID/maps. Pure. */
enum proc_verdict proc_maps_verdict(const char *maps, uint64_t inode_number);

/* A number in the text of /proc/PID/stat, counted as in proc(5). 0: there is none. Pure. */
unsigned long proc_stat_field(const char *stat, int number);

/* From the text of /proc/TID/syscall. Pure. */
enum proc_verdict proc_system_call_verdict(const char *syscall);

#endif
