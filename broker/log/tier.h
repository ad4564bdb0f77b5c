/* SPDX-License-Identifier: Apache-2.0 */
/* Tiering: the oldest records of a log are pieces in the bucket (see log/README.md).
 *
 *   log_start_offset        log_local_start                      end_offset
 *        | piece | piece | piece : . . |
 *                                | segment  |  segment  | active segment |
 *
 * The calls of log.h reach both parts. Below the local start they may return PENDING with
 * lookup->awaited set, or the source's error. Without a lookup or a source they return STORAGE.
 * No error from below the local start says anything about this replica.
 *
 * Everything below the local start is visible and stable, also right after log_open. */
#ifndef BROKER_LOG_TIER_H
#define BROKER_LOG_TIER_H

#include "log/piece_array.h"

/* The first of `pieces` that ends above `offset`; count: none. */
uint32_t tier_piece_index(const struct log_piece *pieces, uint32_t count, int64_t offset);

/* ---- a downloaded piece ---- */

/* A piece's payload in a local file, with its indexes in memory. The source owns it. Several logs
 * may read the same one. */
struct piece_file;

/* Blocks. The file at `path` begins with `payload`, which is checked as by log_piece_check and is
 * not kept. The file stays open, so its name may be removed at once. */
enum error piece_file_open(struct storage *storage, const char *path, const struct log_piece *piece,
                           struct slice payload, struct piece_file **ret_file);
/* Inside the monitor. Whether slices or look-ups hold it, so that closing it frees no disk space.
 * Nobody is told when that ends. One look-up holds up to three pieces of a log, and a search by
 * time also those in which only markers are new enough. */
bool piece_file_is_pinned(const struct piece_file *file);
/* Inside the monitor. A read of the file has failed, so the source should download it again. */
bool piece_file_is_damaged(const struct piece_file *file);
/* Inside the monitor, at any time: a pinned file lives on until its last user ends. Accepts NULL.
 */
void piece_file_close(struct piece_file *file);

/* The seam by which a log gets pieces: log_open_options.source. It outlives the log. */
struct piece_source {
    /* Inside the monitor, in every attempt that needs pieces[0]. The other count - 1 follow it in
     * the log, and are given when a reader is likely to go on: a hint for reading ahead. The log
     * keeps *ret_file only by pinning it.
     *
     * PENDING: the source has set lookup->awaited, and posts that list's tasks when the download
     * has ended. Other errors reach the log's caller, NOT_FOUND as STORAGE. With a NULL lookup the
     * source starts nothing, and fails unless the piece is there. */
    enum error (*get)(struct piece_source *source, const struct log_piece *pieces, uint32_t count,
                      struct log_lookup *lookup, struct piece_file **ret_file);
};

/* ---- the log ---- */

/* The first offset on this disk. It is the log start unless the log has pieces. */
int64_t log_local_start(const struct log *log);
/* Of the local segments. log_size_bytes counts pieces too, and each offset once. */
int64_t log_local_bytes(const struct log *log);
/* The pieces that the log reads from, oldest first. Valid until the log changes. */
const struct log_piece *log_pieces(const struct log *log, uint32_t *ret_count);
/* The list of pieces in the directory was damaged. The log start is kept, and reads below the local
 * start give CORRUPT_MESSAGE until an offer and the next retention have mended it. */
bool log_pieces_are_lost(const struct log *log);

/* Tells the log all pieces of the partition's manifest, in place of the last offer. They lie in
 * `array`, which the log keeps; NULL: there are none. Repeat it after log_open, a truncation and a
 * reset. With config.remote_enabled, log_retention_begin then removes the segments that these
 * pieces cover and that local retention does not keep. If the pieces hold other batches than the
 * log, the segments stay and retention ends with CORRUPT_MESSAGE. If they have the offsets below
 * the local start in other objects than the log's list, retention replaces the list. OUT_OF_MEMORY.
 */
enum error log_pieces_offer(struct log *log, struct piece_array *array,
                            const struct log_piece *pieces, uint32_t count);

/* Until the next offer, local retention keeps the segments with records from `offset` on. */
void log_segments_keep(struct log *log, int64_t offset);

/* Like log_reset to the end of the last piece, with the pieces below it (blocks; on stable storage
 * when it returns). `last_payload` gives the producers and leader epochs there. The log starts at
 * `start_offset`, or at the nearer end of the pieces. At least one piece; each begins where the
 * last ended. CORRUPT_MESSAGE, UNSUPPORTED_VERSION, and DISK_FULL unless it fills meanwhile: the
 * log is as before. */
enum error log_pieces_adopt(struct log *log, const struct log_piece *pieces, uint32_t count,
                            int64_t start_offset, struct slice last_payload);

/* log_start_advance and log_pieces_adopt download nothing. If they put the log start inside a
 * piece, the text views begin with that piece until it is read, and then move up as by retention.
 * No record below the log start is ever located. This call reads the piece now, so that sizes are
 * exact. It returns at once if they are. */
enum error log_start_find(struct log *log, struct log_lookup *lookup);

#endif
