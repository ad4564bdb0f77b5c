/* SPDX-License-Identifier: Apache-2.0 */
/* Waits at the end of a foreign cluster's partition, through a watch (client/foreign.h). A watch
 * may wake its owner for nothing, again and again, so the next one at the same offset begins later
 * and later. Inside the monitor. */
#ifndef FS_END_WAIT_H
#define FS_END_WAIT_H

#include "client/backend.h"

struct inode;
struct tree;

/* Zero-initialised. */
struct end_wait {
    struct tree *tree;
    struct foreign_watch watch; /* The result is its end_offset. */
    struct timer timer;
    bool was_woken;
    int64_t delay_ms;
    void (*woken)(struct end_wait *wait);
};

/* `woken` comes once, when the partition may have records at or behind `offset`. */
void end_wait_start(struct end_wait *wait, struct tree *tree, const struct inode *inode,
                    int64_t offset, void (*woken)(struct end_wait *wait));

/* Accepts one that is not under way. */
void end_wait_stop(struct end_wait *wait);

#endif
