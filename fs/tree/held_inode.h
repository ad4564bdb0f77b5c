/* SPDX-License-Identifier: Apache-2.0 */
/* How a file looks by name to a process that already reads it.
 *
 * A *layout* says which record lies at which byte. An open file keeps its layout and its inode.
 * When the log's start moves, the name gets an inode with the present layout and another number, so
 * that no program resumes at a wrong position. But `tail -F` and rsyslog compare the name with
 * their open file, and would begin again. So a process that reads an older inode, its *holder*,
 * finds an inode of its own:
 *
 *   look-up by the holder --> its own inode --> stat(2): the number and size of its open file
 *                                          '--> open(2): the same number, and the present layout
 *
 * A caller outside the node's pid namespace is never a holder. Inside the monitor. */
#ifndef FS_HELD_INODE_H
#define FS_HELD_INODE_H

#include "fs/tree/op.h"

/* Makes the process a holder, if the file's kind has layouts and its positions matter. */
void held_file_begin(struct open_file *file, pid_t process);
void held_file_end(struct open_file *file);

/* The oldest open file that the caller of a look-up holds under the name of `inode`. May be NULL.
 */
const struct open_file *held_file_find(const struct node_op *op, const struct inode *inode);

/* The holder's own inode, or `inode` if `held` is NULL. It takes the caller's reference, and
 * returns one. NULL: out of memory. */
struct inode *held_inode_choose(struct tree *tree, struct inode *inode,
                                const struct open_file *held);

/* The inode whose attributes stat(2) of `inode` gives. Not referenced. */
struct inode *held_inode_shown(struct tree *tree, struct inode *inode);

#endif
