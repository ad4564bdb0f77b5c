/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a touch from spoiling the kernel's size of a file. Private to the notifier.
 *
 * Once the kernel has taken attributes from an answer, it ignores the size from every request that
 * began earlier. The toucher's look-up and its touch are such answers.
 *
 *   request that overlaps one    would give                     instead
 *   lseek(2) to the end          an old or unknown size         a look-up sets the size first
 *   read for the page cache      zeros behind the end           it fails, and the kernel repeats it
 *   look-up before open(2)       sendfile(2) ends too early     the open raises the size
 *
 * Inside the monitor, except touch_settle. */
#ifndef FS_TOUCH_RACES_H
#define FS_TOUCH_RACES_H

#include "fs/kinds/records/known.h"
#include "fs/kinds/records/notifier.h"

/* Whether such a request, or a write, is known to be under way. Accepts NULL. */
bool touch_must_wait(struct tree *tree, struct list *seeks, const struct inode *inode);

/* See notifier_settle. */
bool touch_settle(struct known_set *set, const struct toucher *toucher, struct inode *inode,
                  bool for_pages, uint64_t *ret_size);

/* See notifier_holds_seek. `seeks` is the list of those that are held. */
bool seek_hold(struct list *seeks, struct toucher *toucher, struct known *known,
               struct fuse_req *request, const struct stat *stat, const struct seek_ops *ops);
/* The first look-up of a seek's alias gets the size. The second shows that the kernel has it. */
enum error seek_look_up(struct list *seeks, const char *alias, struct touched *ret_touched);
void seeks_end(struct list *seeks);

#endif
