/* SPDX-License-Identifier: Apache-2.0 */
/* Waits until a partition's leader has records at or behind an offset. All that wait for the same
 * offset share one Fetch, and are woken together. It gives them no record, so it names no user.
 * Inside the monitor. */
#ifndef FS_LEADER_WATCH_H
#define FS_LEADER_WATCH_H

#include "base/list.h"
#include "handle/ask/backend.h"

struct tree;

/* Zero it, and fill `wanted` up to its `woken`. */
struct leader_watch {
    struct foreign_watch wanted;
    struct waiting_fetch *fetch; /* Private. NULL: it waits for no Fetch of a node. */
    struct list link;
};

/* A node wakes the watch after about `wait_ms` at the latest, and a client only for a reason.
 * OUT_OF_MEMORY: it is not woken. */
enum error leader_watch_start(struct tree *tree, struct leader_watch *watch, int32_t wait_ms);
/* Afterwards it is not woken. Accepts one that is not under way. */
void leader_watch_stop(struct tree *tree, struct leader_watch *watch);

#endif
