/* SPDX-License-Identifier: Apache-2.0 */
/* inotify(7) for records that the kernel does not report by itself.
 *
 * The kernel tells watchers only of what is done through the mount itself. So a process beside the
 * node sets the time of partition files that have grown, as `touch -m` does, and watchers see
 * IN_MODIFY. It must be another process: a thread of the node that used the node's own mount could
 * wait for itself.
 *
 *   timer: partitions that have grown --path--> process: utimensat(2) --> kernel --> watchers
 *
 * With -o inotify=on this is done for the files of topics whose directory the kernel knows, since
 * nobody can watch others, and of which this node has a replica; for each at most five times a
 * second.
 *
 * It is always done for an open file whose name leads to a newer inode (partition_file_renew): the
 * watch of a log shipper stays on the old one, and would miss even writes through the mount. The
 * process reaches that inode by an unlisted name in the root. */
#ifndef FS_NOTIFIER_H
#define FS_NOTIFIER_H

#include "base/error.h"

#include <stdbool.h>

struct inode;
struct notifier;
struct tree;

/* Forks the process, which ends with the node. Before any thread is started. */
enum error notifier_new(const char *mount_point, struct notifier **ret_notifier,
                        struct failure *failure);
/* Ends the process, once the mount has gone. Accepts NULL. */
void notifier_free(struct notifier *notifier);

/* From now on the tree's files are looked at. Inside the monitor; accepts NULL, like the next. */
void notifier_start(struct notifier *notifier, struct tree *tree);
void notifier_stop(struct notifier *notifier);

/* An open inode was replaced. Inside the monitor; accepts NULL. */
void notifier_wake(struct notifier *notifier);

bool notifier_is_own_name(const char *name);
/* The replaced inode of such a name, not referenced; NULL: there is none. Inside the monitor. */
struct inode *notifier_inode_named(struct tree *tree, const char *name);

#endif
