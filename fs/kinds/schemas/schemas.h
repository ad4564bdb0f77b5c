/* SPDX-License-Identifier: Apache-2.0 */
/* The directory `.schemas`, and its calls of the registry. Inside the monitor. */
#ifndef FS_SCHEMAS_SCHEMAS_H
#define FS_SCHEMAS_SCHEMAS_H

#include "fs/tree/tree.h"
#include "registry/question.h"

extern const struct inode_class schemas_class;

/* Runs `each`, which may be NULL, for every item of the registry's answer. The op fails with ENOENT
 * if the version of a QUESTION_VERSION does not exist. */
bool schemas_ask_await(struct node_op *op, const struct registry_question *wanted,
                       void (*each)(struct node_op *op, const struct registry_item *item));
void schemas_change_await(struct node_op *op, const struct registry_request *wanted);
/* Registers op->input. */
void schemas_register_await(struct node_op *op, struct slice subject);

#endif
