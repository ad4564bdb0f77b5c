/* SPDX-License-Identifier: Apache-2.0 */
/* A close(2) that stores waits for a child that is being started.
 *
 * Every new child has a copy of each descriptor until it has started its program. The parent's
 * close must not leave its result to that child. The child's own close needs a worker of the mount,
 * so the wait holds none. */
#ifndef FS_CLOSE_WAIT_H
#define FS_CLOSE_WAIT_H

#include "fs/tree/tree.h"

/* open_file_close_kind for file_ops.flush. With CLOSE_BEFORE_EXEC the caller returns without an
 * answer: the flush is called again within two seconds, on another thread, and gets another kind
 * then. Outside the monitor. */
enum close_kind close_kind_or_wait(struct tree *tree, struct fuse_req *request,
                                   struct open_file *file, pid_t last_child);

#endif
