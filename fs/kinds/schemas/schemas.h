/* SPDX-License-Identifier: Apache-2.0 */
/* The directory `.schemas`, and its calls of the registry. Inside the monitor. */
#ifndef FS_SCHEMAS_SCHEMAS_H
#define FS_SCHEMAS_SCHEMAS_H

#include "fs/tree/tree.h"
#include "registry/registry.h"

extern const struct inode_class schemas_class;

/* Runs `next` when the registry is as new as the op, or fails the op. */
void schemas_refresh(struct node_op *op, void (*next)(struct node_op *op));
/* These two complete the op. The subject and the compatibility of `wanted` are copied. */
void schemas_change(struct node_op *op, const struct registry_request *wanted);
/* Registers op->input. */
void schemas_register(struct node_op *op, struct slice subject);

/* Ends the transaction that the program of an older release may have left open. */
void schemas_resume(struct tree *tree);

#endif
