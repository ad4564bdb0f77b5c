/* SPDX-License-Identifier: Apache-2.0 */
/* `.tx`: whoever has it open for writing is a transactional producer.
 *
 *   lines of records and offsets --> accepted by their leaders, seen by nobody
 *   commit                       --> all of them at once; the write(2) says whether it was
 *   abort, close, a wrong line, a writer that is killed --> none of them, ever
 *
 *   {"group":"billing","topic":"orders"} --> reading it gives the group's next records, and commit
 *                                            commits their offsets too: exactly once
 *
 * After a failure everything is refused up to the next `commit`, which fails, or `abort`: a script
 * that does not look at its writes commits no half. */
#ifndef FS_TX_H
#define FS_TX_H

#include "fs/tree/tree.h"

struct tx;

extern const struct inode_class tx_class;

/* For a file that `caller` is opening. OUT_OF_MEMORY. Inside the monitor. */
enum error tx_open(struct tree *tree, struct inode *inode, struct principal *caller,
                   struct slice past, struct tx **ret_tx);

/* From now on the next program is to know what there is to abort. */
void tx_keep(struct tx *tx, uint64_t file);

/* Aborts what is open, and frees itself when that is done. Accepts NULL. Inside the monitor. */
void tx_close(struct tx *tx);

/* Answers write(2). On a thread of the mount. */
void tx_write(struct tree *tree, struct fuse_req *request, struct tx *tx, struct slice bytes);

/* Whether `commit` or `abort` was written last, without a newline. */
bool tx_awaits_newline(struct tx *tx);

/* Ends that line, at the last close(2) or at fsync(2), and answers with its result. `request` may
 * be NULL. */
void tx_end_line(struct tree *tree, struct fuse_req *request, struct tx *tx, const char *verb);

/* Whether closing the file now discards something that was written. Inside the monitor. */
bool tx_is_unfinished(const struct tx *tx);
/* Also after the release: whether its unended line looks like several that end with CR alone. */
bool tx_has_inner_return(const struct tx *tx);

/* Answers read(2). */
void tx_read(struct tree *tree, struct fuse_req *request, struct tx *tx, size_t size,
             uint64_t position, bool waits);

#endif
