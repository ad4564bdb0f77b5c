/* SPDX-License-Identifier: Apache-2.0 */
/* The directories and files that the files of this folder define, for each other. */
#ifndef FS_DIRECTORIES_H
#define FS_DIRECTORIES_H

#include "fs/tree/tree.h"

extern const struct inode_class root_class;        /* root.c */
extern const struct inode_class topic_class;       /* topic.c */
extern const struct inode_class trash_topic_class; /* topic.c: a deleted one, in .trash/ */
extern const struct inode_class trash_class;       /* trash.c */
extern const struct inode_class users_class;       /* users.c */
extern const struct inode_class mirrors_class;     /* mirrors.c */
extern const struct inode_class acls_class;        /* acls.c */
extern const struct inode_class access_class;      /* access.c */

/* The root's entries besides topics; ended by a NULL name. */
const struct fixed_entry *root_entries(void);

/* DeleteTopics of op->topic_name; completes the op. */
void topic_delete_await(struct node_op *op);

#endif
