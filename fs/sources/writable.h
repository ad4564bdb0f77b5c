/* SPDX-License-Identifier: Apache-2.0 */
/* Asks whether a partition takes writes now, and waits for that as a write would. It is for a call
 * whose bytes are stored only at the close, because shells ignore the result of close(2). A leader
 * on this node costs no wait, and neither does one that has just stored a batch of this mount. */
#ifndef FS_WRITABLE_H
#define FS_WRITABLE_H

#include "client/outages.h"
#include "fs/tree/tree.h"

struct fuse_req;
struct node_op;
struct open_file;

/* A zeroed one does not wait. The caller sets `done`. */
struct writable_wait {
    struct client_write write;
    void (*done)(struct writable_wait *wait, enum error error);
    /* The caller sends batches by itself then, and calls writable_wait_stop at their end. Until
     * then `done` comes again if an outage has lasted timeo. */
    bool stays;
};

/* False: the partition takes writes. Otherwise `done` comes once, never from inside. A partition of
 * -1 means any that has a leader. With CLIENT_WRITE_PLAIN only an outage that has lasted timeo
 * counts. Inside the monitor. */
bool writable_wait(struct tree *tree, struct writable_wait *wait, const struct uuid *topic_id,
                   int32_t partition, enum client_write_kind kind);

/* Afterwards `done` does not come. Accepts one that does not wait. Inside the monitor. */
void writable_wait_stop(struct writable_wait *wait);

/* Where the bytes go that wait in an open file. */
struct writable_place {
    struct uuid topic_id;
    int32_t partition;
    /* Drops those bytes before the call fails, so that the release stores nothing. Inside the
     * monitor. */
    void (*lose)(struct tree *tree, struct open_file *file, enum error error);
};

/* Completes an op of op->file once the partition takes writes, or fails it. Inside the monitor. */
void writable_complete(struct node_op *op, const struct writable_place *place);

/* The same for a write(2) that has taken `accepted` bytes, or for a close(2) if that is -1. Outside
 * the monitor. */
void writable_answer(struct tree *tree, struct fuse_req *request, struct open_file *file,
                     const struct writable_place *place, int64_t accepted);

/* The cause for .errors, which ends in "nothing is stored". Inside the monitor. */
const char *writable_reason(struct tree *tree, const struct inode *inode, int32_t partition,
                            enum error error, char out[REASON_BYTES]);

#endif
