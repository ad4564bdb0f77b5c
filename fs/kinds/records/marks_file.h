/* SPDX-License-Identifier: Apache-2.0 */
/* The marks of a view, saved in the partition's directory so that a restart does not count the view
 * again. The file is only a cache: it is never synced, and after any error the view is counted.
 *
 *   topicfs.marks.FORMAT   | head | position, text, offset | ... | CRC-32C |     big-endian
 *
 * The head holds all that the positions depend on. It is not parsed: a reader builds the head that
 * the log calls for now, and compares. Only whole partitions with a replica here have the file. */
#ifndef FS_MARKS_FILE_H
#define FS_MARKS_FILE_H

struct inode;
struct feed;
struct tree;

/* Before anything is read through a new open file of the inode. Inside the monitor. */
void marks_file_open(struct tree *tree, struct inode *inode);

/* Before and after a count. Most calls have nothing to do. They block, outside the monitor. A
 * load leaves the feed starved if it needs a piece from the bucket. */
void marks_file_load(struct feed *feed);
void marks_file_save(const struct feed *feed);

#endif
