/* SPDX-License-Identifier: Apache-2.0 */
/* Batches that came from another node, as a file in memory: what fs/kinds/records/text_reader.h
 * reads. */
#ifndef FS_TEXT_PIECE_H
#define FS_TEXT_PIECE_H

#include "base/buffer.h"
#include "base/slice.h"
#include "base/storage.h"
#include "log/log.h"

struct text_read_response;

struct text_piece {
    struct storage storage;
    struct storage_file file; /* Read only. */
    struct buffer *frame;     /* Counted; what bytes lie in. */
    struct slice bytes;       /* Whole batches. */
    struct log_hole *holes;   /* Owned, until a reader takes them: the aborted ones among them. */
    uint32_t hole_count;
    int64_t end_offset; /* Behind the last batch. */
    int32_t last_epoch; /* That batch's leader epoch. */
};

/* Of the whole batches at the front of `bytes`; one cut short at the end is left out. With none
 * whole *ret_needed says how many bytes the first one is, and there is no piece (NULL); 0 of both:
 * nothing is there. CORRUPT_MESSAGE, OUT_OF_MEMORY. */
enum error text_piece_new(struct buffer *frame, struct slice bytes, struct text_piece **ret_piece,
                          size_t *ret_needed);

/* Gives the piece the holes that the response lists. CORRUPT_MESSAGE, OUT_OF_MEMORY. */
enum error text_piece_set_holes(struct text_piece *piece,
                                const struct text_read_response *response);

/* Accepts NULL. Any thread. */
void text_piece_free(struct text_piece *piece);

#endif
