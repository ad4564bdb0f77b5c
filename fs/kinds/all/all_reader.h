/* SPDX-License-Identifier: Apache-2.0 */
/* One open `all` that is read: positions in the merged records.
 *
 *   read(2) --> window: the last bytes of the stream --> stream (fs/kinds/all/all_stream.h)
 *
 * A reader that goes straight on, or back to the start, gets the records that are left. A read a
 * little before its position (the page cache, a shell's `read`) finds its bytes in the window. Any
 * other read is a seek: it gets the bytes that the file had there (layout.h), or ESTALE.
 *
 * The file ends where the partitions ended at open(2), or at the last stated size: there a read
 * gives nothing, once. A program that reads on, as `tail -f` does, gets the records that have come
 * since. A file that is followed waits instead.
 *
 * For a restart the hand-over store holds the layout, and the bytes around the reader's position
 * with the offsets behind them. */
#ifndef FS_ALL_READER_H
#define FS_ALL_READER_H

#include "fs/kinds/all/all_file.h"
#include "fs/kinds/all/range.h"

struct all_reader;

/* Takes the range and its places over. NULL: out of memory. Inside the
 * monitor, like the others but all_reader_read. */
struct all_reader *all_reader_new(struct tree *tree, struct open_file *file, struct range *range,
                                  struct client_place *places);
/* Goes on where the previous program's reader was; `range` is its KEPT_RANGE. */
struct all_reader *all_reader_resume(struct tree *tree, struct open_file *file, struct slice range);
/* Updates the hand-over store. */
void all_reader_keep(struct all_reader *reader);
/* Drops the records that were fetched ahead, since a size was found that may lack them. */
void all_reader_refetch(struct all_reader *reader);
/* No read is left. Accepts NULL. */
void all_reader_close(struct all_reader *reader);

/* Answers read(2). On a thread of the mount. */
void all_reader_read(struct tree *tree, struct fuse_req *request, struct all_reader *reader,
                     const struct file_io *io);

/* Whether a read would give something at once. */
bool all_reader_is_ready(struct all_reader *reader);

#endif
