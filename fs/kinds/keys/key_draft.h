/* SPDX-License-Identifier: Apache-2.0 */
/* The temporary files of editors, `sed -i` and rsync. A draft lies in memory and is not listed. It
 * becomes a record only when it is renamed to a key. Inside the monitor. */
#ifndef FS_KEY_DRAFT_H
#define FS_KEY_DRAFT_H

#include "fs/tree/tree.h"

/* The state of a draft's inode. */
struct key_draft {
    struct list link;    /* In kinds_state.key_drafts. */
    struct inode *inode; /* Referenced. NULL: the draft is renamed, removed or dropped. */
    struct text text;
    size_t counted_bytes; /* See fs/tree/write_room.h. */
    enum error refused;   /* A write has failed, so the text is not whole. */
};

extern const struct inode_class key_draft_class;

/* NULL: the inode is no draft. Any thread. */
static inline struct key_draft *key_draft_of(const struct inode *inode)
{
    return inode->class == &key_draft_class ? inode->state : NULL;
}

/* Whether a file that is created with this name and these flags is a temporary one. */
bool key_draft_is_wanted(const char *name, int flags);

/* NULL: there is none. */
struct key_draft *key_draft_find(struct tree *tree, const struct inode *directory,
                                 const char *name);
/* For inode_class.make_file. */
void key_draft_make(struct node_op *op);
void key_draft_drop(struct tree *tree, struct key_draft *draft);
void key_drafts_close(struct tree *tree);

/* key_file.c has these for keys and drafts alike. */
void key_file_truncate(struct node_op *op);
void key_file_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                   const struct file_io *io);
void key_file_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                    const struct file_io *io);

#endif
