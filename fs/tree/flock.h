/* SPDX-License-Identifier: Apache-2.0 */
/* flock(2). The kernel would keep these locks by inode, but one file can have several inodes
 * (fs/tree/own_inode.h), so the node keeps them. Inside the monitor. */
#ifndef FS_FLOCK_H
#define FS_FLOCK_H

struct node_op;
struct open_file;
struct tree;

/* Applies flock(2)'s operation op->flags to op->file, and completes the op. */
void flock_start(struct node_op *op);

/* Gives up the file's lock, if it has one. */
void flock_release(struct tree *tree, struct open_file *file);

/* Takes the lock that the file had in the previous program. */
void flock_resume(struct tree *tree, struct open_file *file);

#endif
