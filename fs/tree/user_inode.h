/* SPDX-License-Identifier: Apache-2.0 */
/* Under access rules, the lines of `.decoded` depend on the schemas that a user may read. So each
 * user gets an inode of their own, with its own size, marks and cached pages. The inode's name is
 * that of the file, a NUL, and the user. Inside the monitor. */
#ifndef FS_USER_INODE_H
#define FS_USER_INODE_H

#include "fs/tree/op.h"

/* As inode_get, for the op's caller and a file of any view. In a hand-over, op->input is the user.
 */
struct inode *user_inode_get(const struct node_op *op, struct inode_key key);

/* Null: the inode belongs to no single user. */
struct slice user_inode_user(const struct inode *inode);

/* Whether the op's caller may read through this inode, which /proc/PID/fd can also lead to. */
bool user_inode_serves(const struct node_op *op, const struct inode *inode);

#endif
