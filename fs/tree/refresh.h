/* SPDX-License-Identifier: Apache-2.0 */
/* Lets an op wait until the catalog of a foreign cluster is up to date. A node's own catalog always
 * is, so there nothing waits. Inside the monitor. */
#ifndef FS_REFRESH_H
#define FS_REFRESH_H

#include "fs/tree/tree.h"
#include "handle/ask/backend.h"

enum {
    REFRESH_ALWAYS = 0,
    REFRESH_LISTING_MS = 1000, /* A listing or a small file may be so old. */
};

/* Waits until the subject is younger than `age_ms`. The op fails with ESTALE if its inode is gone.
 * It also fails if the cluster refuses, or does not answer within `timeo`; `.errors` then says why.
 * `name` may not lie in the catalog. */
bool node_op_refresh_await(struct node_op *op, enum foreign_subject subject, struct slice name,
                           int64_t age_ms);

/* The same for an op that waits for nothing else, so that it gets no stack on a node. `then` runs
 * at once if the subject is young enough. `name` is copied. */
void node_op_refresh(struct node_op *op, enum foreign_subject subject, struct slice name,
                     int64_t age_ms, void (*then)(struct node_op *op));

/* Has the subject refreshed in the background if it is older than `age_ms`. */
void tree_refresh_soon(struct tree *tree, enum foreign_subject subject, struct slice name,
                       int64_t age_ms);

#endif
