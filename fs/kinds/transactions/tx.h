/* SPDX-License-Identifier: Apache-2.0 */
/* `.tx`: whoever has it open for writing is a transactional producer.
 *
 *   lines of records and offsets --> accepted by their leaders, seen by nobody
 *   commit                       --> all of them at once; the write(2) says whether it was
 *   abort, close, a wrong line, a writer that is killed --> none of them, ever
 *
 *   {"group":"billing","topic":"orders"} --> reading it gives the group's next records, and commit
 *                                            commits their offsets too: exactly once
 *
 * After a failure everything is refused up to the next `commit`, which fails, or `abort`: a script
 * that does not look at its writes commits no half. */
#ifndef FS_TX_H
#define FS_TX_H

#include "fs/tree/tree.h"

extern const struct file_ops tx_file_ops;
extern const struct inode_class tx_class;

/* After the open files are resumed: ends the transactions of files that the previous program had
 * closed. Inside the monitor. */
void tx_resume_closed(struct tree *tree);

#endif
