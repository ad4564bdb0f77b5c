/* SPDX-License-Identifier: Apache-2.0 */
/* An inode of its own for each writer of a name, and for each reader of a small file.
 *
 * The kernel holds an inode's lock during write(2), fsync(2) and truncation, and a caller that
 * waits for that lock cannot be killed. FOPEN_PARALLEL_DIRECT_WRITES does not help with O_APPEND or
 * fsync(2). So while the inode of a name is in use, a look-up gets another inode with the same
 * st_ino. That one is freed when the kernel forgets it.
 *
 * Each reader of a small file has the text of its own open(2). But splice(2) and sendfile(2) use
 * the inode's size and cached pages, and would cut or mix the texts.
 *
 * A look-up does not say whether an open(2) follows. It reserves the inode for its thread for a
 * moment, so that two programs that open at the same time get two inodes. If the open of a writer
 * comes later than that, it is sent back (sent_back.h). A name that one program uses at a time
 * keeps its one inode, with its inotify watches and its path in /proc/PID/fd.
 *
 * Partition files have many readers and watchers, so they follow the rule of sent_back.h alone.
 *
 * All of this is used inside the monitor. */
#ifndef FS_OWN_INODE_H
#define FS_OWN_INODE_H

#include <stdbool.h>
#include <sys/types.h>

struct inode;
struct tree;

/* Whether the inode has a writer, and its kind gives the next writer another one. */
bool own_inode_has_writer(const struct inode *inode);

/* Whether the inode is in use, so that a look-up gets another one. */
bool own_inode_is_taken(const struct inode *inode);

/* The inode for a look-up that found `inode`. Takes the caller's reference and returns one.
 * `thread` is 0 for a caller outside the node's pid namespace. */
struct inode *own_inode_choose(struct tree *tree, struct inode *inode, pid_t thread);

#endif
