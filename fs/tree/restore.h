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

/* What `thread`, which waits for its lookup in `directory`, makes there; NONE unless it made the
 * topic or group. Outside the monitor. */
enum creation restore_creation(const struct inode *directory, pid_t thread);

/* Whether the thread made the topic or group that `inode` is or lies in, or its parent did: one
 * process of an rsync makes directories and another one files. Outside the monitor. */
bool restore_is_by_maker(const struct inode *inode, pid_t thread);

/* Whether a partition never held a record. */
enum emptiness { EMPTINESS_UNKNOWN, EMPTINESS_ASKED, EMPTINESS_YES, EMPTINESS_NO };

/* Goes on when the leader says that the partition never held a record: emptying it takes nothing
 * away. Else the op fails, unless op->emptiness is EMPTINESS_ASKED: then it goes on either way, and
 * knows it. Once an op. */
void restore_need_empty(struct node_op *op, const struct inode *partition,
                        void (*go_on)(struct node_op *op));

#endif
