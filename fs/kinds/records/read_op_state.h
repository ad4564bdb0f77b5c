/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a read that waits, for read_op.c and file_count.c. Inside the monitor. */
#ifndef FS_READ_OP_STATE_H
#define FS_READ_OP_STATE_H

#include "fs/kinds/records/partition_read.h"
#include "fs/kinds/records/schema_fetch.h"

struct read_op {
    struct op op;
    struct open_file *file; /* Held (open_file_hold) while the pool thread walks. */
    uint64_t position;
    uint8_t *block;
    uint8_t *parked; /* The used bytes, in place of the block, during a wait for memory. */
    size_t used;
    size_t size;
    bool waits;               /* At the end of a file that is followed. */
    struct rewrite *rewrite;  /* Owned: compared with what was read. May be NULL. */
    struct file_count *count; /* It waits to know where the file ends. May be NULL. */

    struct feed feed;
    struct turn turn; /* From the first walk or fetch to the answer, or to the wait at the end. */
    struct work work;
    enum error error; /* The result of the last walk. */
    struct source_read source;
    bool has_asked;      /* The reader should get past source.at. */
    uint32_t seek_count; /* How often it has asked for a seek. */
    struct source_wait wait;
    int32_t wait_epoch; /* A later leader may not reach wait.end_offset yet. */
    bool was_woken;
    struct source_find refresh;
    struct schema_fetch fetch;
};

static inline struct read_op *read_of(struct op *op)
{
    return container_of(op, struct read_op, op);
}

void read_op_init(struct read_op *read, struct tree *tree, struct fuse_req *fuse,
                  struct open_file *file, const char *verb);

/* Reads on in a thread of the pool, as soon as the file has its turn. */
void read_op_walk(struct read_op *read);

void read_op_cancel(struct op *op);

#endif
