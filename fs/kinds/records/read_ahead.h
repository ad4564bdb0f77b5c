/* SPDX-License-Identifier: Apache-2.0 */
/* Reading ahead of a program that reads a partition straight on: the thread that answered a read
 * prepares as much again while the program works on it.
 *
 *   thread 1    read n   -> answer | prepare n + 1 |
 *   program                        | work on n     | read n + 1
 *   thread 2                                                    -> answer | prepare n + 2 | ... */
#ifndef FS_READ_AHEAD_H
#define FS_READ_AHEAD_H

#include "fs/kinds/records/partition_file.h"

/* All `size` bytes at `position`, when they were prepared: a block of tree->blocks, now the
 * caller's. NULL: they are to be read. Outside the monitor, like the other one. */
uint8_t *read_ahead_take(struct tree *tree, struct open_file *file, uint64_t position, size_t size);

/* After the answer to a read of `size` bytes that ended at `position`. The caller holds the file:
 * it may be closed by now. */
void read_ahead(struct tree *tree, struct open_file *file, uint64_t position, size_t size);

#endif
