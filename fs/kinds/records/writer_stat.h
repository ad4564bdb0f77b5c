/* SPDX-License-Identifier: Apache-2.0 */
/* stat(2) of a partition or of `all` while the inode is open for writing. Writers act on two of its
 * fields:
 *
 *   st_size      .NET appends there, without O_APPEND. So the size is noted: see rewrite.h.
 *   st_blksize   Python holds that much output back. So a writer gets the 4 KiB of a disk, and only
 *                readers, cat and cp get the largest request of the kernel.
 *
 * Both need the writer's fstat(2) to reach the node. So the kernel drops the inode's attributes
 * when a writer opens it, and caches none until the last writer has closed it. */
#ifndef FS_WRITER_STAT_H
#define FS_WRITER_STAT_H

#include <stdbool.h>
#include <sys/stat.h>

struct inode;
struct open_file;
struct tree;

/* Whether the inode is such a file, and open for writing. Any thread. */
bool writer_stat_applies(const struct inode *inode);

/* For such an inode, just before `thread` gets the answer. `program` is the text of
 * writer_describe. Inside the monitor. */
void writer_stat_tell(struct tree *tree, const struct inode *inode, pid_t thread,
                      const char *program, struct stat *stat);

#endif
