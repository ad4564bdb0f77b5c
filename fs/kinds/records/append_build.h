/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a write to a partition file: append_build.c makes its batches, append.c appends
 * them. For these two only. */
#ifndef FS_APPEND_BUILD_H
#define FS_APPEND_BUILD_H

#include "fs/kinds/records/append.h"
#include "fs/kinds/records/lane.h"
#include "fs/tree/op.h"

/* One batch of the write. */
struct append_batch {
    struct append_batch *next;
    struct append_op *owner;
    struct buffer *buffer;
    size_t taken; /* Bytes of the request that are stored once this batch is. */
    struct lane_batch way;
};

struct append_op {
    struct op op;
    struct open_file *file; /* NULL for a tail: the file may be gone by then. */
    struct slice bytes;     /* The request's; borrowed until the batches are built. */
    uint64_t position;      /* As the writer has it: where its next write goes on. */
    size_t accepted;        /* The answer when everything is stored, */
    uint64_t line_count;    /* and how many lines that is. */
    char reason[200];       /* Why a line was refused. */
    struct lines previous;  /* What was kept before, for when nothing is stored. */
    struct append_settings settings;
    int64_t restored_from; /* file->restored_to, before this write. */
    struct append_batch *batches;
    uint32_t pending;
    struct append_watch *watch; /* Who wants to hear of a tail; NULL: nobody. */
    struct timer grace;         /* Runs after an interrupt. */
    struct append_batch first;  /* Most writes are one batch. */
};

/* The request's lines as batches, in op->batches; the state of the file moves on. On error there
 * are none. `file->writing` is held. */
enum error append_build(struct append_op *op);

/* The line begun as a batch of its own; nothing is kept afterwards. A record that says how long it
 * is, and is not all there, is none: after fsync(2) it may be gone on with. */
enum error append_build_tail(struct append_op *op);

/* Why lines made no batches, where the error's own text says too little; else NULL. */
const char *append_build_reason(const struct append_op *op, enum error error);

void append_batches_free(struct append_op *op);

#endif
