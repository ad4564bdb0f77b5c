/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of file together: their table, and the life of the state that they share. fs/kernel/
 * and fs/door/ include nothing else of fs/kinds/.
 *
 *   kinds_init -> [kinds_resume] -> kinds_start -> ... -> kinds_stop -> [kinds_finish]
 *              -> kinds_close -> kinds_done */
#ifndef FS_KINDS_H
#define FS_KINDS_H

#include "fs/kinds/all/passed.h"
#include "fs/kinds/all/search_file.h"
#include "fs/kinds/derived/cache.h"
#include "fs/kinds/keys/keys.h"
#include "fs/kinds/records/notifier.h"
#include "fs/kinds/records/writer_stat.h"
#include "fs/kinds/status/refusal.h"
#include "fs/kinds/work/queue_access.h"
#include "fs/tree/tree.h"

/* Every kind of open file; ended by NULL. tests/mount/kinds.sh tries each. */
extern const struct file_ops *const file_kinds[];

extern const struct guard_row guard_rows[];                 /* fs/kinds/guard_rows.c */
extern const struct guard_row visitor_rows[], login_rows[]; /* The same file. */

/* tree_init, with the root directory and the kinds' shared state. Inside the monitor. */
enum error kinds_init(struct tree *tree, struct monitor *monitor, struct broker *broker,
                      const struct mount_options *options, const struct kernel_ops *kernel);

/* Continues where the previous program ended: see fs/tree/resume.h. Outside the monitor. */
enum error kinds_resume(struct tree *tree);

/* The hand-over store is this program's from now on, and unfinished appends go on. */
void kinds_settle(struct tree *tree);

/* Starts and stops the work in the background. Outside the monitor, while
 * requests are answered. */
enum error kinds_start(struct tree *tree);
void kinds_stop(struct tree *tree);

/* Whether records of buffered writes wait for their commit. Outside the monitor. */
bool kinds_have_buffered(struct tree *tree);

/* fsync(2) of a directory: waits until the records that the mount has taken for its topic are
 * acknowledged, and for the root those of all topics. Outside the monitor. */
void kinds_sync_directory(struct tree *tree, struct fuse_req *request, struct open_file *directory);

/* No program follows: unended lines become records while the partitions still take them. Outside
 * the monitor. */
void kinds_finish(struct tree *tree);

/* No op is left: closes the open files, and gives the partitions back. Inside the monitor. */
void kinds_close(struct tree *tree);

/* Frees the shared state and the tree. Inside the monitor. */
void kinds_done(struct tree *tree);

#endif
