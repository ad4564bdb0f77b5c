/* SPDX-License-Identifier: Apache-2.0 */
/* Last lines, values and blobs that are stored after close(2) has returned.
 *
 * Where the writer's /proc cannot be read, a flush may or may not be the last close, so the store
 * waits for the release. The kernel does not make the writer wait for that. Operations on the same
 * topic wait here instead, so that the next reader sees the new value and stores keep their order.
 *
 *   flush ---- a release may follow: LATE_RELEASE_MS ---- release ---- the store ---- complete
 *
 * A last line without a newline is always stored at the release, because a process that the node
 * does not know of may still continue it. Readers wait up to LATE_WAIT_MS, and writers keep their
 * order however long it takes.
 *
 * All of this is used inside the monitor. */
#ifndef FS_LATE_H
#define FS_LATE_H

#include "base/list.h"

#include <stdbool.h>
#include <stdint.h>

struct inode;
struct op;
struct tree;
struct uuid;

/* How long after a flush its release is expected, and how long an operation waits at most. */
enum { LATE_RELEASE_MS = 200, LATE_WAIT_MS = 5000 };
enum { LATE_LOOK_MS = 1 /* How often an operation that waits looks again. */ };

/* After a restart the kernel repeats its requests in any order, so a request may come before the
 * release that it followed. The release is then in the queue already, and comes within this time.
 */
enum { REPEATED_RELEASE_MS = 1000 };

/* Part of an open file or of the op that stores. Its owner ends it with list_remove. */
struct late_store {
    struct list link; /* In tree->late_stores. */
    const struct inode *inode;
    int64_t until_ms; /* Monotonic. */
};

/* Makes operations near `inode` wait for up to `wait_ms` from now. */
void late_begin(struct tree *tree, struct late_store *store, const struct inode *inode,
                int64_t wait_ms);

/* Whether an operation on `inode` has to wait. Files of no topic count as one topic. */
bool late_is_pending(struct tree *tree, const struct inode *inode);

/* Whether the release of an open file may store something that concerns `inode`. */
bool late_may_begin(struct tree *tree, const struct inode *inode);

/* Whether an op that opens `inode` to change it has to wait, or it could overtake a last line. */
bool late_holds_open(const struct op *op, const struct inode *inode);

/* Whether a last line for that partition was closed before the op began, and is not stored yet. */
bool late_line_precedes(const struct op *op, const struct uuid *topic_id, int32_t partition);

#endif
