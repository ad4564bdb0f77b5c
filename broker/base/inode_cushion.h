/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps Linux from killing a process in a small cgroup for opening many files. Any thread.
 *
 * The inodes of closed files stay cached, and count against the cgroup's limit. ext4 allocates an
 * inode in a context that may reclaim pages, but no inodes (GFP_NOFS). So a run of opens drains the
 * page cache, and then the kernel kills, although it could have freed all those inodes.
 *
 * The cushion is a MiB of pages that the kernel may take at once (MADV_FREE). Touching them again
 * is an allocation that may reclaim inodes, and the other pages bridge the time until these are
 * free. Without pressure only the first touch of a page allocates it. */
#ifndef BROKER_BASE_INODE_CUSHION_H
#define BROKER_BASE_INODE_CUSHION_H

/* Call it under a cgroup's limit, before other threads start. */
void inode_cushion_enable(void);

/* Call it before each use of a path that may not be cached. */
void inode_cushion_note_path(void);

#endif
