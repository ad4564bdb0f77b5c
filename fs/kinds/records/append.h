/* SPDX-License-Identifier: Apache-2.0 */
/* Appending to one partition, or to all partitions of a topic: write(2), the tail, and fsync(2).
 * The tail is a last line without a newline, or a blob. Outside the monitor, except where said. */
#ifndef FS_APPEND_H
#define FS_APPEND_H

#include "base/page_size.h"
#include "fs/kinds/records/appender.h"
#include "fs/process/writer.h"

/* write(2): every whole line becomes a record. It is answered when the records are acknowledged,
 * or buffered (write_behind.h), with the number of bytes taken: all of them, or fewer up to the end
 * of a record. */
void append_write(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                  const struct file_io *io);

/* For file_ops.write_refused. */
void append_write_refused(struct tree *tree, struct open_file *file, struct slice bytes);

/* Whether a request of that size may be a piece of a larger write(2), which the kernel cut after
 * 1 MiB of pages. The first page need not be whole. */
static inline bool append_may_be_cut(size_t size)
{
    return size > (1 << 20) - page_bytes();
}

/* fsync(2): the tail becomes a record. Then everything in the file's partition, or in the
 * partitions that it has written to, is waited for until it is committed and on stable storage.
 * It also takes a directory: see kinds_sync_directory. */
void append_sync(struct tree *tree, struct fuse_req *fuse, struct open_file *file);

/* The same for the close(2) that ends a blob. */
void append_close(struct tree *tree, struct fuse_req *fuse, struct open_file *file);

struct close_check {
    bool awaits_records; /* It waits until the buffered records are acknowledged. */
    bool checks_tail;    /* It fails if the tail would be refused, */
    bool may_be_mended;  /* but not for being malformed. */
};

/* A close(2) that leaves the tail to the release. */
void append_check(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                  struct close_check check);

/* Stores the tail, if there is one. The file may be freed meanwhile, and the next program completes
 * the append if this one ends. The result goes to the file's tail waiters; without one, a failure
 * goes to .errors and to the next fsync(2). `request` is the kernel's, or 0. Inside the monitor. */
void append_tail(struct tree *tree, struct open_file *file, uint64_t request);

/* Takes the previous program's tails over, after its open files. They are sent only once the store
 * is settled, because nothing is saved before that. Inside the monitor. */
enum error append_tails_resume(struct tree *tree);
void append_tails_send(struct tree *tree);

/* The longest line that makes a record; in a format (NULL: values) the longest that might. */
size_t append_line_bytes_max(const struct append_settings *settings,
                             const struct record_format *format);

#endif
