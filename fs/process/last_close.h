/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a close(2) is the last of its open file.
 *
 * The kernel sends a flush for each copy of a descriptor, and does not say how many are left. Only
 * the release follows the last one, but no program waits for it or learns its result. So the node
 * looks for further copies in /proc. */
#ifndef FS_LAST_CLOSE_H
#define FS_LAST_CLOSE_H

#include <stdint.h>
#include <sys/types.h>

enum close_kind {
    CLOSE_LAST,
    /* The file is still open in the closer, its parent, the opener, or a descendant of the closer
     * or the opener. Or the result belongs to the opener, and the closer is another process. */
    CLOSE_OF_COPY,
    /* Their descriptors cannot be read: another user without the inspector, or thread 0, which is
     * any thread outside this pid namespace. */
    CLOSE_UNKNOWN,
    /* Only a child has a copy, as every new one has until it has started its program. */
    CLOSE_BEFORE_EXEC,
};

struct closing {
    pid_t closer, opener; /* Threads. The closer waits for its flush. */
    pid_t writer;         /* The process that wrote last; 0: none. */
    /* The opener's writer_last_child at the open, or 0. Older children have not inherited the file,
     * and the look at one costs by its descriptors: a script may have started a server. */
    pid_t last_child;
    uint64_t inode_number, node_id; /* See struct proc_question. */
    uint32_t other_descriptors;     /* Those of the closer. */
};

/* Outside the monitor. */
enum close_kind close_kind_of(const struct closing *closing);

/* The youngest child of a thread that waits in open(2), or 0. It waits for no process. */
pid_t writer_last_child(pid_t thread);

#endif
