/* SPDX-License-Identifier: Apache-2.0 */
/* flock(2). The kernel would keep these locks by inode, but one file can have several inodes
 * (fs/tree/own_inode.h), so the node keeps them. Inside the monitor. */
#ifndef FS_FLOCK_H
#define FS_FLOCK_H

#include <stdbool.h>

struct node_op;
struct open_file;
struct tree;

/* Applies flock(2)'s operation op->flags to op->file, and completes the op. */
void flock_start(struct node_op *op);

/* Gives up the file's lock, if it has one. */
void flock_release(struct tree *tree, struct open_file *file);

/* Takes the lock that the file had in the previous program. */
void flock_resume(struct tree *tree, struct open_file *file);

/* ---- for range_lock.h too ---- */

bool lock_is_same_file(const struct open_file *one, const struct open_file *other);

/* The procedure of an op that waits for a lock. It calls `attempt` until that completes the op and
 * returns true. With LOCK_NB in op->flags it waits only for a close that is under way. */
void lock_await(struct node_op *op, bool (*attempt)(struct node_op *op));

/* A lock of this file has ended. */
void lock_waiters_wake(struct tree *tree, const struct open_file *file);

#endif
