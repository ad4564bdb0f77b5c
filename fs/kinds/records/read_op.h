/* SPDX-License-Identifier: Apache-2.0 */
/* A read of a partition file that has to wait: for batches, for schemas, or for the next record.
 * Both calls take over `block` (of tree->blocks), which holds the `used` bytes that `feed` has
 * given so far. They answer later. Outside the monitor. */
#ifndef FS_READ_OP_H
#define FS_READ_OP_H

#include "fs/kinds/records/partition_read.h"

struct rewrite;

/* A follower that may not wait (io->waits) gets EAGAIN at the end. */
void read_op_start(const struct feed *feed, struct fuse_req *fuse, const struct file_io *io,
                   uint8_t *block, size_t used);

/* For a write below the end (rewrite.h): the text is compared with `bytes`, which are copied. */
void read_op_compare(const struct feed *feed, struct fuse_req *fuse, const struct rewrite *rewrite,
                     const uint8_t *bytes, uint8_t *block, size_t used);

#endif
