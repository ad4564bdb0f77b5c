/* SPDX-License-Identifier: Apache-2.0 */
/* How large a counted file is (fs/kinds/records/counted.h). The size is known only after its
 * records were read, so a count is a read behind the end. Marks make the
 * next count begin near the last one's end. */
#ifndef FS_FILE_COUNT_H
#define FS_FILE_COUNT_H

#include "base/error.h"

#include <stdint.h>

struct inode;
struct read_op;
struct size_budget;
struct tree;

struct file_count {
    struct read_op *read; /* Under way; NULL otherwise. */
    uint64_t size_max;    /* Set before. The count ends with TOO_LARGE beyond it; 0: no limit. */
    struct size_budget *budget; /* The same when this is spent. May be NULL. */
    enum error error;           /* Results. */
    uint64_t size;
    void (*done)(struct file_count *count);
};

/* `done` comes once, perhaps from inside, unless the count is stopped. Inside the monitor. */
void file_count_start(struct tree *tree, struct inode *inode, struct file_count *count);
/* Accepts one that is not under way. */
void file_count_stop(struct file_count *count);

#endif
