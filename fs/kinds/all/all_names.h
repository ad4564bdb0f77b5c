/* SPDX-License-Identifier: Apache-2.0 */
/* Which inode and which inode number the name of an `all` file has. Inside the monitor. */
#ifndef FS_ALL_NAMES_H
#define FS_ALL_NAMES_H

#include "fs/tree/op.h"

/* The inode for a look-up of op->name, which no other reader has. NULL: out of memory. */
struct inode *all_inode_choose(struct node_op *op);

/* Gives an inode without a reader the number of the layout that the op's leaders have told. */
void all_inode_renumber(struct node_op *op, struct inode *inode);

#endif
