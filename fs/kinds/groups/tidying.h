/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a tool that removes a whole tree from a user's rmdir. `find -delete`, `rsync --delete` and
 * Python's rmtree call rmdir(2) on a directory although a file in it was just refused, and count on
 * ENOTEMPTY. Groups give them that answer, because a consumer or a pipe without its offsets would
 * silently begin anew. Inside the monitor. */
#ifndef FS_TIDYING_H
#define FS_TIDYING_H

#include "fs/tree/op.h"

/* The op's unlink(2) or rmdir(2) is refused. */
void tidying_note_refusal(const struct node_op *op);
/* Notes the op's rmdir(2). True: its caller is such a tool. */
bool tidying_note_rmdir(const struct node_op *op);
/* The same, and then the op has failed. */
bool tidying_is_refused(struct node_op *op);

#endif
