/* SPDX-License-Identifier: Apache-2.0 */
/* The directory `.schemas`, and its calls of the registry. Inside the monitor. */
#ifndef FS_SCHEMAS_SCHEMAS_H
#define FS_SCHEMAS_SCHEMAS_H

#include "fs/tree/tree.h"
#include "registry/question.h"

extern const struct inode_class schemas_class;

/* Runs `each` for every item of the registry's answer and then `next`, or fails the op. `each` may
 * be NULL. The subject of `wanted` is copied. */
void schemas_ask(struct node_op *op, const struct registry_question *wanted,
                 void (*each)(struct node_op *op, const struct registry_item *item),
                 void (*next)(struct node_op *op, bool has_items));
/* These two complete the op. The subject and the compatibility of `wanted` are copied. */
void schemas_change(struct node_op *op, const struct registry_request *wanted);
/* Registers op->input. */
void schemas_register(struct node_op *op, struct slice subject);

/* Ends the transaction that the program of an older release may have left open. */
void schemas_resume(struct tree *tree);

#endif
