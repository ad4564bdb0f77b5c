/* SPDX-License-Identifier: Apache-2.0 */
/* libfuse's operations on a tree (its userdata): each looks its inode up, asks the tree, answers.
 */
#ifndef FS_OPS_H
#define FS_OPS_H

#include "fs/kernel/fuse.h"
#include "fs/tree/calls.h"
#include "fs/tree/kept.h"
#include "fs/tree/tree.h"

/* How long the kernel may believe a name, and the attributes of a directory, in seconds. A stale
 * one is found out by ESTALE at its next use, on which the kernel looks the name up again. */
#define OPS_ENTRY_SECONDS 1.0

/* The size of a generated file in the answer to a look-up, which does not render it. stat(2) asks
 * again, since the answer is valid for no time at all; what is left to see it is sendfile(2) and
 * splice(2), which stop at the size that the kernel knows, or before where a read ends. */
#define OPS_SIZE_UNKNOWN (1 << 26)

/* Sets every operation this room answers. What is left NULL: lseek, locks,
 * copy_file_range (the kernel's own answers are right for these files). */
void ops_fill(struct fuse_lowlevel_ops *ops);
/* fs/kernel/ops_*.c */
void ops_fill_file(struct fuse_lowlevel_ops *ops);
void ops_fill_locks(struct fuse_lowlevel_ops *ops);
void ops_fill_attributes(struct fuse_lowlevel_ops *ops);
void ops_fill_refused(struct fuse_lowlevel_ops *ops);
void ops_fill_numbers(struct fuse_lowlevel_ops *ops);
void ops_fill_xattr(struct fuse_lowlevel_ops *ops);

/* fs/kernel/ops_toucher.c */
bool ops_is_by_toucher(fuse_req_t request);
void ops_toucher_lookup(fuse_req_t request, fuse_ino_t parent, const char *name);
void ops_toucher_setattr(fuse_req_t request, fuse_ino_t number);
/* See fs/kinds/records/touch_races.h. A seek that is held is answered later. */
bool ops_toucher_holds_seek(fuse_req_t request, const struct inode *inode, const struct stat *stat,
                            bool inside);
bool ops_toucher_refuses_pages(struct tree *tree, const struct open_file *file, size_t bytes);
void ops_toucher_before_open(struct tree *tree, struct inode *inode);

extern const struct kernel_ops libfuse_ops; /* fs/kernel/libfuse_ops.c */

static inline struct tree *tree_of(fuse_req_t request)
{
    return fuse_req_userdata(request);
}

struct inode *inode_of(struct tree *tree, fuse_ino_t number);

struct open_file *file_of(const struct tree *tree, const struct fuse_file_info *info);

static inline int ops_reply_error(fuse_req_t request, enum error error)
{
    return fuse_reply_err(request, error_to_errno(error));
}

/* Refuses at once and keeps the reason for .errors. `name` may be NULL. */
void ops_refuse(fuse_req_t request, fuse_ino_t number, const char *verb, const char *name,
                enum error error, const char *reason);

/* Takes references of an inode back, from inside the monitor or from outside; and one that the
 * kernel was to be given, and did not want. */
void ops_forget_inode(struct op *op, struct inode *inode);
void ops_take_back(struct op *op, struct inode *inode);

/* Fills the attributes and timeouts of a reply from op->found, and counts the look-up. Its
 * reference goes to the kernel when the reply is taken. */
void ops_entry_of(struct node_op *op, struct fuse_entry_param *ret_entry);

/* Waits for the releases that came before this request, if one of them may store something that
 * concerns `inode`. Outside the monitor. */
void ops_await_closes(struct tree *tree, const struct inode *inode);

/* Replies with an error if there is one. */
bool ops_reply_failed(struct op *op);

/* Precedes the answer to a step of open(2): see fs/tree/sent_back.h. */
void ops_note_stale(struct op *op);

/* node_op_run for an op that changes what a directory holds. */
void ops_run(struct node_op *op, void (*start)(struct node_op *op));

/* The same check for what is answered without an op, and for an open file. True: it was refused and
 * answered. `verb` NULL: that is no event. */
bool ops_forbidden(fuse_req_t request, fuse_ino_t number, const char *verb, enum need need);
bool ops_file_forbidden(fuse_req_t request, fuse_ino_t number, struct open_file *file,
                        const char *verb, enum need need);

#endif
