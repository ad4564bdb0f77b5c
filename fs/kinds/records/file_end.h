/* SPDX-License-Identifier: Apache-2.0 */
/* Ties the size of a partition file to its readers. `tail -n 0 -f` seeks the end, and reads there
 * only later, when compaction may have given that position to another record. So a reader waits at
 * the end's offset until it reads elsewhere. Inside the monitor. */
#ifndef FS_FILE_END_H
#define FS_FILE_END_H

#include "fs/kinds/records/marks.h"
#include "fs/tree/tree.h"

/* For a new open file whose size needs no count. */
void file_end_opened(struct tree *tree, struct open_file *file);

/* A counted file ends at this mark. Returns the size to state. */
uint64_t file_end_settle(struct tree *tree, const struct inode *inode, struct mark end);
/* The same after a count has read to the end through `counter`. */
uint64_t file_end_counted(struct tree *tree, const struct open_file *counter);

#endif
