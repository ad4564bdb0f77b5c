/* SPDX-License-Identifier: Apache-2.0 */
/* Mistakes that only the calling program reveals. A failed look-up is mostly a probe, or the first
 * step of mkdir(2), and gets no line in `.errors`. These functions find the others. */
#ifndef FS_MISTAKES_H
#define FS_MISTAKES_H

#include "fs/tree/op.h"

/* Call it from a look-up's `reply`, before the answer. */
void mistake_note_lookup(const struct op *op);

/* NULL, or why this thread must not open the file. Outside the monitor. */
const char *mistake_of_open(const struct inode *inode, pid_t thread);

#endif
