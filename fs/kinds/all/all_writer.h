/* SPDX-License-Identifier: Apache-2.0 */
/* Writing to `all`: each record goes to the partition that a Kafka client would choose.
 *
 *   no key   the lines of a write(2) stay together, in a partition that changes now and then
 *   a key    its partition (record/partitioner.h): lines -> one text a partition -> appends
 *
 * A write is answered when all its records are acknowledged. What an open file of `.blob/all` is
 * given is one record: it has a partition when it is whole. */
#ifndef FS_ALL_WRITER_H
#define FS_ALL_WRITER_H

#include "fs/kinds/all/all_file.h"

struct all_writer;

/* For a file that is being opened; NULL: out of memory. Inside the monitor. */
struct all_writer *all_writer_new(void);
/* Accepts NULL. Inside the monitor. */
void all_writer_free(struct tree *tree, struct all_writer *writer);

/* Answers write(2) and fsync(2). Outside the monitor. */
void all_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
               const struct file_io *io);
void all_sync(struct tree *tree, struct fuse_req *request, struct open_file *file);

/* What the file's writer has begun and not ended. */
struct lines *all_writer_lines(struct open_file *file);

/* The line or blob begun is to be stored by append_tail (fs/kinds/records/append.h): finds its
 * partition. Inside the monitor. */
void all_writer_end_line(struct tree *tree, struct open_file *file);

#endif
