/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of file operations that are the same for the kernel's requests and the door's. */
#ifndef FS_CALLS_H
#define FS_CALLS_H

#include "fs/tree/tree.h"

enum { NAME_BYTES_MAX = 255 };

#define LONG_NAME_REASON "a name has at most 255 bytes, a topic's 249"

/* Makes an op on a name in a directory. NULL: the request is answered. Without a `verb` it is a
 * look-up, whose failure is no event. Outside the monitor. */
struct node_op *call_on_name(struct tree *tree, struct fuse_req *request, struct inode *directory,
                             const char *name, const char *verb, bool (*reply)(struct op *op));

/* Answers that the names in this directory stay. Outside the monitor. */
void call_refuse_move(struct tree *tree, struct fuse_req *request, const struct inode *directory,
                      const char *name);

/* `rm -r` prints an error for each file that it cannot remove. So a directory whose files all stay
 * lists only one of them to that program. Never list none: rm would remove the directory. */
bool call_is_by_rm(const struct node_op *op);

/* Whether the caller is cp, or a like program that writes only what another file holds. */
bool call_is_by_copier(const struct node_op *op);

/* For node_op_run: opens the op's inode as op->flags say. */
void call_open(struct node_op *op);
/* The same for node_op.opens. */
void call_open_inode(struct node_op *op, struct inode *inode);
bool call_open_changes(const struct node_op *op, const struct inode *inode);

/* For node_op_run: fills op->found_stat. A file that was rendered has the size of op->text. */
void call_stat(struct node_op *op);

/* A small file is as large as its text, for callers that may read it. */
bool inode_is_sized_by_text(const struct inode *inode);

#endif
