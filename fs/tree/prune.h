/* SPDX-License-Identifier: Apache-2.0 */
/* Bounds the inodes of names that have no bound themselves: keys and selectors. The kernel would
 * keep them until the machine is short of memory. Inside the monitor. */
#ifndef FS_PRUNE_H
#define FS_PRUNE_H

#include "fs/tree/kernel_ops.h"

struct inode;
struct tree;

enum { PRUNE_KEPT_INODES = 16 * PRUNE_INODES };

/* The kernel's numbers of the latest such inodes, as a ring. */
struct prune_ring {
    uint64_t numbers[PRUNE_KEPT_INODES];
    uint32_t next;
};

/* Has the kernel forget the inode after PRUNE_KEPT_INODES others, unless it is in use then. */
void prune_later(struct tree *tree, const struct inode *inode);

#endif
