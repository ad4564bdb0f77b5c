/* SPDX-License-Identifier: Apache-2.0 */
/* The batches of a segment or of a response one by one, without those of aborted transactions.
 *
 *   segment file   [ batch | batch | hole | batch ....... | batch ]
 *                          |<--- window --->|<------ slice ------>|
 *
 * One thread at a time, outside the monitor. */
#ifndef FS_BATCH_WINDOW_H
#define FS_BATCH_WINDOW_H

#include "base/buffer.h"
#include "fs/tree/pool.h"
#include "log/log.h"

/* Zero-initialised. */
struct batch_window {
    struct log_slice slice; /* Not read yet. */
    uint64_t slice_begin;   /* Where it began in its file. */
    struct buffer *frame;   /* Counted. If it is set, the slice lies in `held` and not in a file. */
    const uint8_t *held;
    int64_t end_offset;     /* Behind the last batch that is held. */
    struct log_hole *holes; /* Owned. */
    uint32_t hole_count;
    uint32_t hole_next;
    uint32_t hole_skipped; /* So many bytes of that hole were passed. */
    bool is_dense;         /* No offset is missing in the slice. The CRC does not cover offsets. */
    int64_t next_offset;   /* The next batch of a dense slice begins here. */
    uint8_t *bytes;        /* The bytes from `begin` to `end` are read and not parsed yet. */
    size_t capacity;
    size_t begin;
    size_t end;
};

/* Takes over the location's slice and holes. */
struct batch_window batch_window_of_log(const struct log_text_location *location);

/* The whole batches at the front of a response. */
struct batch_run {
    size_t size;
    size_t needed; /* If there is none: the size of the batch that is cut short, or 0. */
    size_t first_size;
    int64_t end_offset;
    int32_t last_epoch;
};

/* Gives an empty window the whole batches of `bytes`, which lie in `frame`. CORRUPT_MESSAGE. */
enum error batch_window_hold(struct batch_window *window, struct buffer *frame, struct slice bytes,
                             struct batch_run *ret_run);

/* Moves the batches of `from`, which is unread, into a closed window. That saves it new memory. */
void batch_window_take(struct batch_window *window, struct batch_window *from);

/* The next batch, with a valid CRC. Its bytes stay until the next call, and the caller may change
 * them unless it has set source_read.only_reads_batches. NOT_FOUND: the slice is used up.
 * CORRUPT_MESSAGE, OUT_OF_MEMORY, the disk's errors. PENDING: the batch is not cached, and the call
 * is to be repeated with `may_wait`. */
enum error batch_window_next(struct batch_window *window, struct block_pool *pool, bool may_wait,
                             struct batch_header *ret_header);

/* Releases a slice that is used up, and keeps the memory for the next one. */
void batch_window_close(struct batch_window *window);

/* Releases everything. The window can be opened again. */
void batch_window_done(struct batch_window *window, struct block_pool *pool);

#endif
