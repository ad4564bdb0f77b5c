/* SPDX-License-Identifier: Apache-2.0 */
/* Partition files behind a slow link: look-up, stat(2) and open(2).
 *
 * A look-up waits for no broker, because it may be that of `echo >>`. It states VIEW_SIZE_UNKNOWN.
 * The kernel has one size for an inode, at which sendfile(2) stops and which lseek(2) returns. So a
 * reader has its inode to itself: from its look-up on, any other look-up gives the name another
 * one, with the same number.
 *
 *   look-up --> stat(2), open(2): the leader is asked, and position 0 is the start of now
 *                        '-- a reader has it open: the positions are pinned until it is closed
 *
 * Inside the monitor. */
#ifndef FS_PINNED_FILE_H
#define FS_PINNED_FILE_H

#include "fs/kinds/records/partition_file.h"

/* In place of inode_ops.found and inode_ops.getattr. */
void pinned_file_found(struct node_op *op);
void pinned_file_getattr(struct node_op *op);

/* Notes a stat(2) of an open file whose size is hidden, and which was read up to `reach`. True from
 * the moment that its reader is seen to wait for a size: it asks again and again, and reads
 * nothing. `tail -F` does so in a file that it has opened anew. A new time would not help, since
 * tail reads only as many bytes as the size has grown. So such a file has to be counted. */
bool hidden_size_is_polled(struct tree *tree, struct inode *inode, uint64_t reach);

/* In place of node_op_look, for open(2) of a reader. */
void pinned_file_renew(struct node_op *op, void (*looked)(struct node_op *op));

/* The file is open. It pins the inode if inode_is_pinned_by_readers. */
void pinned_file_pin(struct tree *tree, struct open_file *file);

/* Unpins the inode, and gives its marks to the inode that has the name by now. */
void pinned_file_close(struct tree *tree, struct open_file *file);

#endif
