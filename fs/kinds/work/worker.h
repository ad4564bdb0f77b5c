/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/TOPIC/{next,take}{,.json}: each open file is a member of the group, and reading it
 * gives the next record of the partitions that it was assigned.
 *
 *   read --> the line begun, the rest of it
 *        --> a new one: the line before counts as done, and is committed (next)
 *                       it is committed itself, then given (take)
 *        --> none: waits for a record
 *
 * The last line given by `next` is never committed by a close: whoever was killed while he worked
 * on it closes the file as well. "ack" written to it commits it. */
#ifndef FS_WORK_WORKER_H
#define FS_WORK_WORKER_H

#include "fs/tree/tree.h"

struct worker;

extern const struct file_ops queue_file_ops; /* queue_file.c */
extern const struct inode_class next_class;
extern const struct inode_class take_class;
extern const struct inode_class next_json_class; /* Whole records. */
extern const struct inode_class take_json_class;

/* For a file that `caller` is opening. `past`: what the program before has written down of it with
 * worker_keep; else null. OUT_OF_MEMORY. Inside the monitor. */
enum error worker_open(struct tree *tree, struct inode *inode, struct principal *caller,
                       struct slice past, struct worker **ret_worker);

/* From now on the next program is to know who it is and what it was reading. */
void worker_keep(struct worker *worker, uint64_t file);

/* Leaves the group; frees itself when that is done. Accepts NULL. Inside the monitor. */
void worker_close(struct worker *worker);

/* Answers read(2) and write(2). On a thread of the mount. */
void worker_read(struct tree *tree, struct fuse_req *request, struct worker *worker, size_t size,
                 uint64_t position, bool waits);
void worker_write(struct tree *tree, struct fuse_req *request, struct worker *worker,
                  struct slice bytes);

/* ---- the reader of `.tx` ---- */

/* Commits nothing: fs/kinds/transactions/tx.c does, together with what was written. */
enum error worker_open_tx(struct tree *tree, struct inode *inode, struct principal *caller,
                          struct slice group, const struct catalog_topic *topic,
                          struct worker **ret_worker);

struct membership;
struct membership *worker_membership(struct worker *worker);

/* False: another reader has a partition now of which records were given here and not committed. */
bool worker_has_all(const struct worker *worker);

/* The next partition whose records were given since the last commit, and the offset behind them;
 * it counts as being committed. False: there is none. */
bool worker_take_done(struct worker *worker, int32_t *ret_partition, int64_t *ret_offset);

/* It was committed; or it was not, and reading goes on behind the last commit. */
void worker_committed(struct worker *worker);
void worker_go_back(struct worker *worker);

#endif
