/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the replica on this node shows every acknowledged record. Inside the monitor. */
#ifndef FS_SOURCE_LAG_H
#define FS_SOURCE_LAG_H

#include <stdbool.h>
#include <stdint.h>

struct source;
struct source_extent;
struct tree;
struct inode;

#define CUT_OFF_REASON                                                                             \
    "this node does not reach the controller, and may lack records: use another node"

/* Zero it for each question. */
struct source_lag {
    bool has_target;
    int64_t target_offset; /* All records that were acknowledged at `noted_ms` lie before it. */
    int64_t noted_ms;
    int32_t leader_epoch; /* At that time. */
};

/* Call it after a find, and again until it returns NULL. The extent then has all records that were
 * acknowledged before the first call. Any other result is a reason for `.errors`. */
const char *source_lag_check(struct source_lag *lag, const struct source *source,
                             const struct source_extent *extent);

/* Says why new records may never reach a reader that waits in this file. NULL: they will. */
const char *source_stall_reason(struct tree *tree, const struct inode *inode);

#endif
