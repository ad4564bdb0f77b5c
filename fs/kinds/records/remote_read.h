/* SPDX-License-Identifier: Apache-2.0 */
/* read(2) of a partition file whose bytes are on another node: the leader is asked for batches, a
 * pool thread walks them, until the request is full or the file ends. */
#ifndef FS_REMOTE_READ_H
#define FS_REMOTE_READ_H

#include "fs/kinds/records/partition_file.h"

struct rewrite;

/* Goes on with a read that starved, or has met the end of a file that is followed: `block` (of
 * tree->blocks, taken over) holds `used` of `size` bytes from `position` on, `starved` says where
 * it stopped. Answers later; where a follower may not wait (io->waits), with EAGAIN at the end. */
void remote_read(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                 uint64_t position, uint8_t *block, size_t used, size_t size,
                 const struct partition_source *starved, const struct file_io *io);

/* The same for a write below the end (fs/kinds/records/rewrite.h): what is read is compared with
 * `bytes`, which are copied. */
void remote_rewrite(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                    const struct rewrite *rewrite, const uint8_t *bytes, uint8_t *block,
                    size_t used, const struct partition_source *starved);

#endif
