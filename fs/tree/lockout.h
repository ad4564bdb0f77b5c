/* SPDX-License-Identifier: Apache-2.0 */
/* A node that most voters refuse knows that the cluster can go on without it. Its mount then shows
 * only the node's own state. Inside the monitor. */
#ifndef FS_LOCKOUT_H
#define FS_LOCKOUT_H

#include "fs/tree/op.h"

/* Whether the path lies in a file that an operator needs when the node is cut off. */
bool path_tells_of_node(const char *path);

/* True: the op has failed and is complete. */
bool lockout_refuses(struct node_op *op);

#endif
