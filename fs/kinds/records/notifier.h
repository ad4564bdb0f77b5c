/* SPDX-License-Identifier: Apache-2.0 */
/* inotify(7) for the records of Kafka clients and other nodes.
 *
 * The kernel tells watchers only of calls through the mount itself. So a process beside the node
 * (fs/process/toucher.h) sets the time of each file that has grown.
 *
 *   an end moves --> its files are due --path--> toucher --> kernel --> watchers
 *                          ^-- no SETATTR came -----------------'
 *
 * A file that is open for reading is touched at once. The others take turns, at a bounded rate. An
 * inode that its name does not lead to is reached by an alias.
 *
 * The notifier answers the toucher's requests itself, at once and with what the kernel has already.
 * So they change no name and no size, count no file, and need no right.
 *
 * Inside the monitor, except where said. All calls accept a tree without a notifier. */
#ifndef FS_NOTIFIER_H
#define FS_NOTIFIER_H

#include "base/error.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

struct fuse_req;
struct inode;
struct toucher;
struct tree;

/* After the open files are resumed, and before the hand-over store settles. `delays_umount`: the
 * toucher has no copy of the mount, so umount(8) fails during a touch. OUT_OF_MEMORY. */
enum error notifier_start(struct tree *tree, struct toucher *toucher, bool delays_umount);
/* Nothing more is touched. */
void notifier_stop(struct tree *tree);
/* No request comes any more. */
void notifier_close(struct tree *tree);

/* ---- the requests of programs ---- */

/* Whether the next calls do anything for this inode. Any thread. */
bool notifier_follows(const struct tree *tree, const struct inode *inode);
/* The kernel is about to get the inode for its name. */
void notifier_note_entry(struct tree *tree, struct inode *inode, const struct stat *stat);
/* It was opened or closed. */
void notifier_note_use(struct tree *tree, struct inode *inode);
/* Records were written through it. */
void notifier_note_write(struct tree *tree, const struct inode *inode);
/* The kernel has given look-ups of this number back. */
void notifier_note_forget(struct tree *tree, uint64_t number);

/* ---- programs that rely on the kernel's size of a file: see touch_races.h ---- */

struct seek_ops {
    /* The kernel is to ignore the attributes in the answers to all requests so far. */
    void (*outdate)(struct tree *tree, const struct inode *inode);
    void (*reply)(struct fuse_req *request, const struct stat *stat); /* NULL: it has failed. */
};

/* Whether a touch can spoil the size of this inode. Any thread, like the next. */
bool notifier_guards_size(const struct tree *tree, const struct inode *inode);
/* The kernel is about to get this size. */
void notifier_note_size(struct tree *tree, const struct inode *inode, uint64_t size);
/* For the answer to lseek(2) on such an inode. True: the notifier sends it later. */
bool notifier_holds_seek(struct tree *tree, const struct inode *inode, struct fuse_req *request,
                         const struct stat *stat, const struct seek_ops *ops);
/* Before the first open(2), or a read for the page cache. True: a touch may have overlapped it or
 * its look-up, and has ended now. `ret_size` is the size that the kernel should have. Outside the
 * monitor. */
bool notifier_settle(struct tree *tree, struct inode *inode, bool for_pages, uint64_t *ret_size);

/* ---- the toucher's requests ---- */

struct touched {
    struct inode *inode; /* Not referenced. NULL: only the kernel still has it. */
    uint64_t number;
    uint32_t generation;
    struct stat stat;
};

/* Any thread. */
bool notifier_is_toucher(const struct tree *tree, pid_t thread);
/* PENDING: not now, and the kernel must keep the name as it is. NOT_FOUND: it must drop the name.
 * UNKNOWN_TOPIC_OR_PARTITION: the partition has no inode yet; pass one to notifier_adopt. */
enum error notifier_look_up(struct tree *tree, struct inode *directory, const char *name,
                            struct touched *ret_touched);
enum error notifier_adopt(struct tree *tree, struct inode *inode, struct touched *ret_touched);
/* The touch itself. PENDING: not now. */
enum error notifier_touch(struct tree *tree, uint64_t number, pid_t thread,
                          struct touched *ret_touched);

#endif
