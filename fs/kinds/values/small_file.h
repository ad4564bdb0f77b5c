/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of small file. A class supplies their contents: see `render`, `store_await` and `read`
 * in fs/tree/inode.h. */
#ifndef FS_SMALL_FILE_H
#define FS_SMALL_FILE_H

#include "fs/tree/tree.h"

/* Read only. Reading gives the text that was rendered at open(2). */
extern const struct file_ops report_file_ops;
/* The same, and the text that is written between open(2) and close(2) is one value. */
extern const struct file_ops value_file_ops;
/* Read only. The file grows while it is open, as a log does. */
extern const struct file_ops growing_file_ops;

/* For a class's store, before it changes anything. If the node ends before the answer, the next
 * program stores `resolved` in place of the written text, with op->is_resolved set. So it must have
 * the same effect however often it is stored: 42, and not +1. */
void value_resolve(struct node_op *op, struct slice resolved);

/* For the store of a well-formed order whose result no check can foresee. True: carry it out now.
 * That holds for the check of a write without a newline too, unless the order `takes_words`, which
 * a later write could add to. False: the op is complete. */
bool value_order_begin(struct node_op *op, bool takes_words);

/* For value_file_ops: renders op->file if it is opened to be read, and completes the op. */
void small_file_render(struct node_op *op);
void small_file_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                     const struct file_io *io);

#endif
