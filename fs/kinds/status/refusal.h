/* SPDX-License-Identifier: Apache-2.0 */
/* What .help and .errors say to a Unix user who is not admitted. */
#ifndef FS_REFUSAL_H
#define FS_REFUSAL_H

#include "fs/tree/inode.h"

/* The inode's index is the uid. */
extern const struct inode_class refusal_class;

#endif
