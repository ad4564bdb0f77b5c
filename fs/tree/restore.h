/* SPDX-License-Identifier: Apache-2.0 */
/* Putting the directory of a topic or a group back with the tools that copied it: cp -r, tar x,
 * rsync.
 *
 * A topic has partition 0 and its configuration from the beginning, and these tools insist on
 * making what is in a directory that they have made: cp and tar with O_EXCL, for which the kernel
 * asks no more than whether the name is there. So mkdir(2) is taken at its word, "an empty
 * directory" (POSIX): for the thread that made the topic a name is free while it is making that
 * very name. What it gets then is the file that was there, if no record was ever in it. The same
 * holds for a group, in which every topic can be entered. */
#ifndef FS_RESTORE_H
#define FS_RESTORE_H

#include "fs/process/writer.h"

#include <stdbool.h>
#include <sys/types.h>

struct inode;
struct node_op;

enum { MAKER_UNSEEN = -1 /* A thread outside this pid namespace. */ };

/* What `thread`, which waits for its lookup in `directory`, makes there; NONE unless it made the
 * topic or group. Outside the monitor. */
enum creation restore_creation(const struct inode *directory, pid_t thread);

/* Whether the thread made the topic or group that `inode` is or lies in, or its parent did: one
 * process of an rsync makes directories and another one files. Outside the monitor. */
bool restore_is_by_maker(const struct inode *inode, pid_t thread);

/* A look-up with CREATION_UNKNOWN has found its name. If the caller was creating it, the kernel
 * fails the call with EEXIST and does not tell the node. But cp and tar run into both a directory
 * and a file before they open anything: then .errors gets a line with the way out. Inside the
 * monitor. */
void restore_note_found(struct node_op *op, const struct inode *found);

/* A file or directory is being opened. Any thread. */
void restore_note_open(const struct inode *inode);

#endif
