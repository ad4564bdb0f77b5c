/* SPDX-License-Identifier: Apache-2.0 */
/* The payload of a piece, byte by byte. Only broker/log includes it.
 *
 *   batches    back to back
 *   texts      uint32 for each batch: its size in the text view
 *   aborted    int64 producer id, first offset, offset of the marker; by marker
 *   epochs     int32 leader epoch, int64 start offset; all that began before the piece's end
 *   producers  a snapshot as of the piece's end (producer_state.h)
 *   footer     uint32 counts of batches, aborted and epochs, size of producers, version
 *
 * The check of a payload walks the batch headers. That walk also makes the sparse indexes and the
 * gaps of the committed text, so they cannot contradict the batches. No record is decoded. */
#ifndef BROKER_LOG_PIECE_FORMAT_H
#define BROKER_LOG_PIECE_FORMAT_H

#include "log/log_state.h"
#include "log/tier.h"

enum {
    PIECE_VERSION = 1,
    PIECE_TEXT_BYTES = 4,
    PIECE_ABORTED_BYTES = 24,
    PIECE_EPOCH_BYTES = 12,
    PIECE_FOOTER_BYTES = 20,
    PIECE_BATCH_BYTES_MAX = 1 << 30,
};
#define PIECE_TEXT_MAX (INT64_C(1) << 40) /* The text of all pieces of a log fits an int64_t. */

/* Whether the numbers agree with each other. */
bool log_piece_is_sound(const struct log_piece *piece);

/* Sorts aborted transactions for piece_abort_marker. */
void piece_aborted_sort(struct log_aborted *aborted, uint32_t count);
/* The offset of the marker that aborts the batch; -1: none does. */
int64_t piece_abort_marker(const struct log_aborted *sorted, uint32_t count,
                           const struct batch_header *header);

/* Those of a checked payload, sorted. The caller frees them with memory_free. */
enum error piece_aborted_read(const struct log_piece *piece, struct slice payload,
                              struct log_aborted **ret_sorted, uint32_t *ret_count);

/* A piece is served as a log of one segment. Text positions count from the piece's first batch. */
struct piece_file {
    struct log log;
    struct segment *segment; /* Counted. */
    struct log_point end;
    struct log_point border; /* The last local start that was looked up in it; offset 0: none. */
    int64_t records[2];      /* By enum log_view. */
};

/* Checks a payload, and replaces `producers` and `epochs` by those at its end. */
enum error piece_end_read(const struct log_piece *piece, struct slice payload,
                          struct producer_state *producers, struct epoch_cache *epochs);

#endif
