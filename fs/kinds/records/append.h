/* SPDX-License-Identifier: Apache-2.0 */
/* Appending to a partition file: write(2), the unended tail, fsync(2). Outside the monitor, except
 * where said. Each of them answers the kernel exactly once. */
#ifndef FS_APPEND_H
#define FS_APPEND_H

#include "fs/kinds/records/appender.h"
#include "fs/process/writer.h"

/* write(2) at `position`: every whole line of `bytes` becomes a record at the end; answered when
 * they are committed at the mount's acks, with the number of bytes taken: all of them, or fewer on
 * a record's edge. */
void append_write(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                  struct slice bytes, uint64_t position);

/* Whether a request of that size may be a piece of a larger write(2), which the kernel cut at 256
 * pages, the first of which need not be whole (fuse.md 1). */
static inline bool append_may_be_cut(size_t size)
{
    return size > 255 * 4096;
}

/* The line begun and not ended becomes a record, as the last close owes it (filesystem.md 3.4).
 * Nobody is answered; a failure is reported and kept for .errors. Of a writer that was killed
 * inside one write(2), only whole lines are stored (reliability.md 79). */
void append_tail(struct tree *tree, struct open_file *file);

/* Who wants to hear what became of a tail. */
struct append_watch {
    struct append_op *op; /* Under way; NULL otherwise. */
    uint64_t request;     /* Of the kernel, for which it is; 0: none. */
    void (*done)(struct append_watch *watch, enum error error);
    size_t accepted; /* Of append_lines, without an error: so many bytes are stored. */
};

/* Appends whole lines to `part`, a partition's file in the same format as `file`, which stands for
 * several and has no line begun. The watch's `done` comes once, perhaps from inside; the lines are
 * not looked at afterwards. False: out of memory, and `done` does not come. Outside the monitor. */
bool append_lines(struct tree *tree, struct open_file *file, struct inode *part, struct slice lines,
                  struct append_watch *watch);

/* The same, inside the monitor. With a watch (may be NULL) `done` comes once, perhaps from inside,
 * unless false is returned: there was no tail. */
bool append_tail_inside(struct tree *tree, struct open_file *file, struct append_watch *watch);

/* Afterwards `done` does not come. */
void append_watch_end(struct append_watch *watch);

/* fsync(2): the tail becomes a record, and everything the partition holds now is waited for until
 * it is below the high watermark and on stable storage. */
void append_sync(struct tree *tree, struct fuse_req *fuse, struct open_file *file);

/* Reads what the partition's topic wants of a batch. Inside the monitor. */
struct append_settings append_settings_of(struct tree *tree, const struct inode *inode);

bool append_settings_equal(const struct append_settings *a, const struct append_settings *b);

/* The longest line that makes a record; in a format (NULL: values) the longest that might. */
size_t append_line_bytes_max(const struct append_settings *settings,
                             const struct record_format *format);

#endif
