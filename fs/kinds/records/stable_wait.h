/* SPDX-License-Identifier: Apache-2.0 */
/* Waits until the records of a file's partitions are committed and on stable storage, whatever the
 * topic's durability is. Inside the monitor. */
#ifndef FS_STABLE_WAIT_H
#define FS_STABLE_WAIT_H

#include "client/gather.h"
#include "fs/tree/op.h"

/* A zeroed one does not wait. It is part of its op. */
struct stable_wait {
    /* Comes at most once, perhaps from inside the start, and completes the op. It does not come if
     * the op is complete already. `reason` is set with an error. */
    void (*done)(struct stable_wait *wait, enum error error, const char *reason);
    struct op *op;
    struct client_gather gather;
};

/* It covers the file's partition, or the partitions that the file has written to. */
void stable_wait_start(struct stable_wait *wait, struct op *op, struct open_file *file,
                       int64_t deadline_ms);

/* The caller completes the op. */
static inline void stable_wait_cancel(struct stable_wait *wait)
{
    client_gather_cancel(&wait->gather);
}

#endif
