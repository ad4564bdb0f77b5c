/* SPDX-License-Identifier: Apache-2.0 */
/* An open partition file as a holder of memory (fs/tree/holders.h). It rests at its end too, and
 * over a slow link when it is idle, because its fetches are large there. */
#ifndef FS_READ_MEMORY_H
#define FS_READ_MEMORY_H

#include <stdbool.h>
#include <stddef.h>

struct open_file;
struct tree;
struct turn;

/* These two run inside the monitor. */
void read_memory_open(struct tree *tree, struct open_file *file);

/* turn_take for a walk of the file. `unpacked_bytes` is the grant that it wants, or 0. */
bool read_memory_turn_take(struct open_file *file, struct turn *turn, size_t unpacked_bytes);

/* These two surround a read in the thread of its request. They enter the monitor only if something
 * changes. False: the read needs a turn. */
bool read_memory_begin(struct tree *tree, struct open_file *file);
void read_memory_end(struct tree *tree, struct open_file *file, bool is_at_end);

#endif
