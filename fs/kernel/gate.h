/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the users whom topicfs.admit does not name out of a mount without access rules. Each
 * request of the kernel passes here before libfuse sees it, so an operation that is not named is
 * refused.
 *
 * An open file belongs to the user who opened it, as on any filesystem: root may hand it to
 * somebody else. A refused user may stat the root, and read .help and .errors, which tell why. */
#ifndef FS_KERNEL_GATE_H
#define FS_KERNEL_GATE_H

#include "base/executor.h"
#include "base/slice.h"
#include "fs/kernel/fuse.h"

#include <stdatomic.h>
#include <sys/stat.h>

struct admission;
struct node_op;
struct tree;

struct gate {
    struct tree *tree;
    struct timer timer; /* It ends the reads that wait, once their user is refused. */
    atomic_bool is_watching;
};

/* Gives the tree its admission, unless the kernel keeps other users out or everybody is admitted.
 * Outside the monitor, before the first request. `admission` may be NULL. */
void gate_start(struct gate *gate, struct tree *tree, struct admission *admission);

/* Makes the group and the mode say who is admitted. Any thread. */
void gate_show_owners(const struct tree *tree, struct stat *stat);

/* False: the request is refused, and has been answered. Outside the monitor: it may
 * wait for the name service. */
bool gate_passes(struct gate *gate, struct fuse_session *session, struct slice request);

/* Inside the monitor, after the last request. */
void gate_stop(struct gate *gate);

/* For the look-up of a name that a refused user may read: the function that finds the file with the
 * reason. NULL: it is another look-up. */
typedef void gate_finder(struct node_op *op);
gate_finder *gate_finder_of(fuse_req_t request, fuse_ino_t parent, const char *name);

#endif
