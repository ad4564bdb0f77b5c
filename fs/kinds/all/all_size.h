/* SPDX-License-Identifier: Apache-2.0 */
/* stat(2) of `all`. Inside the monitor. */
#ifndef FS_ALL_SIZE_H
#define FS_ALL_SIZE_H

struct node_op;

/* The size is that of the records which a reader would get now. For a file that is being read it
 * becomes an end of the reader's layout, so it can be read and never shrinks. */
void all_getattr(struct node_op *op);

#endif
