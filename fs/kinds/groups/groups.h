/* SPDX-License-Identifier: Apache-2.0 */
/* The directory .groups. */
#ifndef FS_GROUPS_H
#define FS_GROUPS_H

#include "fs/tree/inode.h"

extern const struct inode_class groups_class;

/* At the end of the tree. */
void made_groups_free(struct tree *tree);

#endif
