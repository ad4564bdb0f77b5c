/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps splice(2), sendfile(2) and copy_file_range(2) from ending too early, and from giving zeros.
 *
 * Since Linux 6.5 they read through the page cache in spite of direct_io. At the size that the
 * kernel has for the inode they report the end, and ask nothing. So that size may have to differ
 * from the one that stat(2) shows.
 *
 * A stream shows the size 0, and the page cache cannot serve it. While it is open, the kernel has a
 * size that no reader reaches. The calls then arrive as reads for the page cache, and fail with
 * EINVAL, after which programs use read(2).
 *
 * The last page of a file has zeros behind the end. The kernel takes a page first and the size
 * afterwards, without a lock. Any stat(2) or write may raise the size in between, and the zeros
 * then pass for records. No notification waits for such a reader. So a file that can grow is read
 * through the page cache only for programs that stop at the size which they were told.
 *
 * Unless stated otherwise, call these before the answer, on any thread. */
#ifndef FS_SPLICE_H
#define FS_SPLICE_H

#include "fs/tree/tree.h"

#define STREAM_SIZE (UINT64_C(1) << 60)

/* Whether a read waits for the next record, or takes it. */
bool inode_is_stream(const struct inode *inode);

/* Whether a read for the page cache is to fail with EINVAL. Outside the monitor. */
bool splice_is_refused(struct fuse_req *request, struct open_file *file);

/* Raises the kernel's size for a file that is being opened. */
void splice_note_open(struct tree *tree, const struct open_file *file);

/* The same for the streams that the previous program had open. Outside the monitor. */
void splice_resume(struct tree *tree);

/* The kernel passes the size in the answer on to the caller, but does not keep it. lseek(2) returns
 * the kept size, so this is not for a request that names an open file. */
void splice_withhold_size(struct tree *tree, const struct inode *inode);

/* A seek to the end of a stream lets the kernel keep the size 0. This raises it again at the
 * file's next read, write or close, when the seek has surely returned. */
void splice_note_use(struct tree *tree, struct open_file *file);

/* The position that a read means. If another program raises the size during a seek to the end of a
 * stream, the seek returns that size instead of 0. */
uint64_t splice_position(const struct open_file *file, uint64_t position);

#endif
