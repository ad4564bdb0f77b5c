/* SPDX-License-Identifier: Apache-2.0 */
/* Writes below the end of a partition file, as `rsync --inplace`, `dd conv=notrunc` and programs
 * that open for reading and writing do them.
 *
 *   O_APPEND                                              appended
 *   at the end, or at one that was told since the open    appended, whatever others added since
 *   on from the file's own last write                     appended, the same
 *   anywhere else: the bytes that stand there             nothing changes, and the write succeeds
 *                  others                                 NOT_PERMITTED: records do not change
 *
 * open(2), lseek(2) and fstat(2) tell an end. An append makes the file forget the ends below it, so
 * a program that then goes back to change its own bytes is refused.
 *
 * Nothing is compared in files with a format (fs/formats/format.h), or for a user who may not read:
 * all such writes are refused. */
#ifndef FS_REWRITE_H
#define FS_REWRITE_H

#include "fs/kinds/records/partition_file.h"

struct fuse_req;

/* A write of which `size` bytes lie below the end. */
struct rewrite {
    uint64_t position;
    uint64_t end; /* The file's, when the write came. */
    size_t size;
    uint8_t bytes[]; /* A copy, where the records come from another node. */
};

/* For a counted file. One more byte is read then, to see whether the file ends with the write. */
#define REWRITE_END_UNKNOWN UINT64_MAX

static inline size_t rewrite_read_size(const struct rewrite *rewrite)
{
    return rewrite->size + (rewrite->end == REWRITE_END_UNKNOWN);
}

/* The writer may get this size from fstat(2). Inside the monitor, before the answer. */
void rewrite_note_size(struct tree *tree, struct open_file *file, uint64_t size);
void rewrite_resume(struct tree *tree, struct open_file *file);

/* Whether a write without O_APPEND goes on from the file's last one, or is at an end that was told.
 * Outside the monitor. */
bool rewrite_is_at_told_end(struct tree *tree, struct open_file *file, uint64_t position);

/* Whether such a write at any other `position` falls on records; *ret_end is the file's end then.
 * Outside the monitor. */
bool rewrite_falls_below(struct tree *tree, struct open_file *file, uint64_t position,
                         uint64_t *ret_end);

/* Answers such a write: with as many bytes as lie below the end, so that its writer goes on there.
 * Outside the monitor. */
void rewrite_write(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                   struct slice bytes, uint64_t position, uint64_t end);

/* Compares with what stands there: NONE or NOT_PERMITTED. An end that was unknown may shorten the
 * write. Any thread. */
enum error rewrite_compare(struct open_file *file, struct rewrite *rewrite, const uint8_t *bytes,
                           struct slice there);

#define REWRITE_REASON                                                                             \
    "append only: this write would change stored records; write with >> (O_APPEND) "               \
    "to add records"

#endif
