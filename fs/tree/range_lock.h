/* SPDX-License-Identifier: Apache-2.0 */
/* The locks of fcntl(2). The node keeps them, for the reason in flock.h.
 *
 * A lock ends when its owner closes any descriptor of the file, and with the open file through
 * which it was taken. The kernel does not say whether an owner is a process or an open file.
 *
 * Inside the monitor, except where said. */
#ifndef FS_RANGE_LOCK_H
#define FS_RANGE_LOCK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct node_op;
struct open_file;
struct tree;

struct range_lock {
    uint64_t owner;      /* The kernel's number for a process or an open file. */
    int64_t first, last; /* Bytes. */
    int type;            /* F_RDLCK, F_WRLCK or F_UNLCK. */
    pid_t process;
};

/* A lock of another owner that excludes `wanted`. NULL: there is none. */
const struct range_lock *range_lock_against(struct tree *tree, const struct open_file *file,
                                            const struct range_lock *wanted);

/* Takes or ends the lock op->range through op->file, and answers. Outside the monitor. */
void range_lock_run(struct node_op *op, bool waits);

/* The owner closes the file, by the kernel's request `request`. Its locks hold until that close has
 * stored what was written. False: it has none. */
bool range_locks_close_begin(struct tree *tree, const struct open_file *file, uint64_t owner,
                             uint64_t request);

/* Ends those locks, unless an op still works for the request. */
void range_locks_close_end(struct tree *tree, uint64_t request);

/* Ends the locks that were taken through this open file. */
void range_locks_release(struct tree *tree, const struct open_file *file);

/* Takes over the locks of the previous program, after its open files. */
void range_locks_resume(struct tree *tree);

#endif
