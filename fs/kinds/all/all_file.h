/* SPDX-License-Identifier: Apache-2.0 */
/* The records of all partitions of a topic as one file: TOPIC/.all, and `all` in its views. Inside
 * the monitor. */
#ifndef FS_ALL_FILE_H
#define FS_ALL_FILE_H

#include "fs/tree/tree.h"

/* Looks op->name up when it is `name`, or a place in it: NAME@SEL. False: it is another one. */
bool all_lookup(struct node_op *op, const char *name, const struct inode_class *whole,
                const struct inode_class *selection);

/* stat(2): the size of what a reader who opens the file now would get. Of formats and of `@-N` the
 * records are gone through for it. */
void all_stat(struct node_op *op);

/* A count that such an op waits for. Accepts NULL. */
struct all_count;
void all_count_stop(struct all_count *count);

/* Makes the reader of op->file, which is being opened. */
void all_open(struct node_op *op);

extern const struct inode_class all_class;           /* TOPIC/.all */
extern const struct inode_class all_selection_class; /* TOPIC/.all@SEL */

#endif
