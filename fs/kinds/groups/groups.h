/* SPDX-License-Identifier: Apache-2.0 */
/* The directory .groups. */
#ifndef FS_GROUPS_H
#define FS_GROUPS_H

#include "fs/tree/inode.h"

extern const struct inode_class groups_class;
extern const struct inode_class trash_groups_class; /* .trash/.groups */

/* mv(1) with several sources looks for each under its old name in the target directory, and fails
 * without it. So the name that last left the trash is found there for a moment (group_trash.c).
 * True: the op is complete. */
void restored_entry_note(const struct node_op *op);
bool restored_entry_lookup(struct node_op *op);

/* At the end of the tree. */
void made_groups_free(struct tree *tree);

#endif
