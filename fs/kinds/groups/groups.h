/* SPDX-License-Identifier: Apache-2.0 */
/* The directory .groups. */
#ifndef FS_GROUPS_H
#define FS_GROUPS_H

#include "fs/tree/inode.h"

extern const struct inode_class groups_class;

#endif
