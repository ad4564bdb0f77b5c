/* SPDX-License-Identifier: Apache-2.0 */
/* Telling the kernel that partition files have grown.
 *
 * read(2) asks this process and needs none of it. sendfile(2), splice(2) and copy_file_range(2)
 * read through the kernel's page cache, and no further than the size it knows. So a file that is
 * read that way is watched: when it has grown, the page with the old end is dropped and the new
 * last byte is stored, which moves the size.
 *
 *   partition grows --> task inside the monitor --> queue --> a thread of its own --> /dev/fuse
 *
 * The answers to write, look-up and stat move the size too. They wait until that page is dropped:
 * behind the old end it holds zeros, which a reader would get as records.
 *
 * The thread may have to wait for a page that a read under way holds, which a worker answers: so it
 * is none of the workers, and holds no lock meanwhile. */
#ifndef FS_GROWTH_H
#define FS_GROWTH_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>

struct growth;
struct inode;
struct op;
struct tree;

enum error growth_start(struct tree *tree);
/* While workers still answer. Outside the monitor. Nothing happens when it was not started. */
void growth_stop(struct tree *tree);

/* Watches a partition's file from now on until nobody has it open. Without memory it is tried again
 * by the next read. Inside the monitor. */
void growth_watch(struct tree *tree, struct inode *inode);

/* Of a complete op whose answer states the size of op->sized. True: op_answer is called later, when
 * the kernel has been told. Inside the monitor. */
bool growth_defers(struct op *op);

/* Whether the kernel is being told a size just now, and the last one that it was told, or 0. Inside
 * the monitor. */
bool growth_is_telling(const struct inode *inode);
uint64_t growth_told_size(const struct inode *inode);

#endif
