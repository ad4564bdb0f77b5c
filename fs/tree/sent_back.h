/* SPDX-License-Identifier: Apache-2.0 */
/* An inode of its own for each further writer of a partition file.
 *
 * Writers of one inode take turns in the kernel (own_inode.h). But readers, watchers and a lone
 * writer are to keep the inode of the name, and only an open shows that its caller writes. So the
 * open of a further writer is *sent back*:
 *
 *   look-up --> open: the inode has a writer --ESTALE--> the kernel repeats the call
 *                        look-up by that thread: a new inode --> open
 *
 * The kernel repeats a call only once. So a thread is marked when it gets ESTALE for any reason,
 * and its next open is never sent back. The marks are in the hand-over store.
 *
 * A further writer keeps the inode of the name in these cases:
 * - It is outside the node's pid namespace, where all threads have the number 0.
 * - It opens /dev/stdout or a bind-mounted file, which takes no look-up.
 * - The kernel keeps the mount's locks of fcntl(2), which it does for each inode.
 * - A reader needs its name: see sent_back_would_stop.
 *
 * Inside the monitor, except where said. */
#ifndef FS_SENT_BACK_H
#define FS_SENT_BACK_H

#include <stdbool.h>
#include <sys/types.h>

struct inode;
struct node_op;
struct tree;

/* Whether further writers of this inode are sent back. Any thread. */
bool sent_back_serves(const struct inode *inode);

/* Whether this reader would stop if the name led to another inode for a moment. /proc/PID/fd then
 * calls its file deleted, and Fluent Bit looks there. So may a reader that the node cannot see,
 * whose `process` is 0. Outside the monitor. */
bool sent_back_would_stop(pid_t process);

/* Sets op->may_go_back, and takes the mark of its thread. Call it once for each OPEN. */
void sent_back_open_begin(struct node_op *op);

/* For an open that is about to succeed. True: it was sent back, and the op is complete. */
bool sent_back_refuses(struct node_op *op, struct inode *inode);

/* The thread is about to get ESTALE for a step of open(2). */
void sent_back_note_stale(struct tree *tree, pid_t thread);

/* The inode for a look-up that found `inode`. Takes the caller's reference and returns one. */
struct inode *sent_back_choose(struct tree *tree, struct inode *inode, pid_t thread);

/* Takes over the marks of the previous program. */
void sent_back_resume(struct tree *tree);

void sent_back_done(struct tree *tree);

#endif
