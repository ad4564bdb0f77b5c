/* SPDX-License-Identifier: Apache-2.0 */
/* Over a slow link an open file holds large fetches, and a thousand files may be open. So a file
 * rests, and frees what it can fetch again: at its end, when it is idle, and when others need the
 * memory. Inside the monitor. */
#ifndef FS_READ_MEMORY_H
#define FS_READ_MEMORY_H

#include "base/executor.h"

#include <stddef.h>

struct open_file;
struct tree;

/* The account of the whole mount. */
struct read_memory {
    struct tree *tree;
    struct list holding; /* struct holder.link, by their last fetch. */
    size_t held_bytes;
    struct timer sweep;
};

/* The share of one open partition file. Its link needs list_init. */
struct holder {
    struct list link;
    size_t held_bytes;
    uint64_t swept_position; /* Where it was at the last sweep. UINT64_MAX: it has fetched since. */
};

void read_memory_init(struct read_memory *memory, struct tree *tree);

/* After a walk: counts the memory that the file holds, and frees that of others if need be. */
void read_memory_count(struct tree *tree, struct open_file *file, bool is_at_end);

/* For file_ops.held_bytes. */
size_t read_memory_held_bytes(struct open_file *file);

void read_memory_close(struct tree *tree, struct open_file *file);

#endif
