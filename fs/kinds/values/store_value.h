/* SPDX-License-Identifier: Apache-2.0 */
/* Hands the text that was written to a small file to the file's class. */
#ifndef FS_KINDS_STORE_VALUE_H
#define FS_KINDS_STORE_VALUE_H

struct node_op;

/* Runs the class's store on the value in the written text, which is op->input. */
void store_value(struct node_op *op);

/* For a write whose text cannot be judged yet: it still waits or fails in an outage. */
void store_foresee(struct node_op *op);

#endif
