/* SPDX-License-Identifier: Apache-2.0 */
/* The batches of a location one by one, without those of aborted transactions.
 *
 *   segment file   [ batch | batch | hole | batch ....... | batch ]
 *                          |<--- window --->|<------ slice ------>|
 *
 * One thread at a time, outside the monitor. */
#ifndef FS_BATCH_WINDOW_H
#define FS_BATCH_WINDOW_H

#include "fs/kinds/records/text_piece.h"
#include "fs/tree/pool.h"
#include "log/log.h"

/* Zero-initialised. */
struct batch_window {
    struct log_slice slice;   /* Not read yet. */
    uint64_t slice_begin;     /* Where it began in its file. */
    struct text_piece *piece; /* Owned: holds the slice if that came from another node. */
    struct log_hole *holes;   /* Owned. */
    uint32_t hole_count;
    uint32_t hole_next;
    uint8_t *bytes; /* Those from `begin` to `end` are read and not parsed yet. */
    size_t capacity;
    size_t begin;
    size_t end;
};

/* Takes over the location's slice and holes, and the piece, which may be NULL. */
void batch_window_open(struct batch_window *window, const struct log_text_location *location,
                       struct text_piece *piece);

/* The next batch, with a valid CRC. The caller may change its bytes, which stay until the next
 * call. NOT_FOUND: the slice is used up. CORRUPT_MESSAGE, OUT_OF_MEMORY, the disk's errors. */
enum error batch_window_next(struct batch_window *window, struct block_pool *pool,
                             struct batch_header *ret_header);

/* Releases a slice that is used up, and keeps the memory for the next one. */
void batch_window_close(struct batch_window *window);

/* Releases everything. The window can be opened again. */
void batch_window_done(struct batch_window *window, struct block_pool *pool);

#endif
