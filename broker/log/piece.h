/* SPDX-License-Identifier: Apache-2.0 */
/* A piece: a run of whole batches of one log, with all that is needed to serve them without the
 * log. It is the payload of one object in the bucket, and begins with the batches, back to back.
 *
 * A piece ends at or below the last stable offset. Replicas roll at different offsets, so a piece
 * has nothing to do with the segments that it was cut from. */
#ifndef BROKER_LOG_PIECE_H
#define BROKER_LOG_PIECE_H

#include "base/buffer.h"
#include "log/log.h"

/* What a manifest says of a piece. */
struct log_piece {
    struct uuid generation; /* These three name its object. The log only hands them back. */
    struct uuid id;
    uint32_t object_bytes;
    uint32_t batch_bytes;
    int64_t base_offset; /* The end of the piece before it, though its first batch may be later. */
    int64_t end_offset;
    int64_t text_bytes;
    int64_t aborted_text_bytes; /* Of these, the text of aborted transactions. */
    int64_t largest_timestamp;  /* -1: none. */
    int32_t last_epoch;         /* The leader epoch of its last batch. */
};

enum { LOG_PIECE_BYTES = 84 };
void log_piece_encode(const struct log_piece *piece, uint8_t ret_bytes[LOG_PIECE_BYTES]);
/* False: the numbers contradict each other. */
bool log_piece_decode(const uint8_t bytes[LOG_PIECE_BYTES], struct log_piece *ret_piece);

/* ---- cutting ---- */

struct log_cut;

struct log_cut_options {
    int64_t base_offset; /* A batch boundary, or the log start. */
    int64_t end_offset;  /* No batch that ends above it is taken; at most the last stable offset. */
    size_t bytes;        /* Of batches. The first batch is taken whatever its size. */
    size_t spare_bytes;  /* The payload's buffer has room for so many more. */
};

/* Inside the monitor. PENDING (lookup.h); NOT_FOUND: there is no such batch; OFFSET_OUT_OF_RANGE:
 * base_offset is not on this disk any more. The cut holds its segments and may outlive the log. */
enum error log_cut_begin(struct log *log, const struct log_cut_options *options,
                         struct log_lookup *lookup, struct log_cut **ret_cut);
/* The same for a gap: one batch without records, in place of offsets that are lost. `epoch` is the
 * leader epoch at its end. It knows no producers. OUT_OF_MEMORY. */
enum error log_cut_begin_gap(const struct log *log, const struct log_cut_options *options,
                             int32_t epoch, struct log_cut **ret_cut);
/* On a pool thread. Checks every batch: CORRUPT_MESSAGE. NOT_FOUND: the first batch ends above
 * end_offset. Fills all of *ret_piece but the first three fields. The caller owns *ret_payload. */
enum error log_cut_run(struct log_cut *cut, struct log_piece *ret_piece,
                       struct buffer **ret_payload);
/* Inside the monitor. Accepts NULL. */
void log_cut_free(struct log_cut *cut);

/* Whether `payload` is the piece that the manifest describes, in any thread. It does not check the
 * batches' own checksums. CORRUPT_MESSAGE, UNSUPPORTED_VERSION, OUT_OF_MEMORY. */
enum error log_piece_check(const struct log_piece *piece, struct slice payload);

#endif
