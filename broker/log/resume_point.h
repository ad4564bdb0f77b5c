/* SPDX-License-Identifier: Apache-2.0 */
/* The file `topicfs.resume`: all that a scan would know at one synced position of a segment.
 *
 *   header     "TFSRESU1", uint32 size, CRC-32C of the rest, CRC-32C of the segment's last bytes
 *   seal       of the segment up to that position, as in segment_list.h
 *   epochs     count; leader epoch, first offset, end offset
 *   indexes    for each of the four: entries in its file, count, the entries that follow them
 *   ended      count; first offset, marker
 *   producers  count; id, epoch, time, start of its transaction, end of its marker, coordinator
 *              epoch, count of batches; for each: last offset, time, last sequence, offset delta
 *
 * Numbers behind the seal are int64. A torn file fails its checksum and counts as none.
 * Only broker/log includes this. */
#ifndef BROKER_LOG_RESUME_POINT_H
#define BROKER_LOG_RESUME_POINT_H

#include "log/log_state.h"

#define RESUME_POINT_FILE_NAME "topicfs.resume"

enum { RESUME_SPARSE_INDEXES = 3, RESUME_POINT_BYTES_MAX = 256 << 20 };

struct resume_index {
    uint32_t file_count;
    struct slice later; /* The entries that were only in memory. */
};

/* The slices point into `bytes`. */
struct resume_point {
    uint8_t *bytes; /* Owned. */
    size_t size;
    uint32_t tail_crc;
    struct seal seal;
    struct slice epochs;
    struct resume_index sparse[RESUME_SPARSE_INDEXES]; /* Offsets, times, lines. */
    struct resume_index aborted;
    struct slice ended;
    struct slice producers;
    uint32_t producer_count;
};

/* Describes the log's end, without I/O. OUT_OF_MEMORY, TOO_LARGE. */
enum error resume_point_make(const struct log *log, struct resume_point *ret_point);
/* Adds both checksums to the bytes. */
void resume_point_finish(struct resume_point *point, uint32_t tail_crc);

/* NOT_FOUND; MALFORMED. */
enum error resume_point_read(struct storage *storage, const char *directory,
                             struct resume_point *ret_point);
void resume_point_done(struct resume_point *point);

/* Whether the segment's offsets from `start` on still have the same leader epochs. */
bool resume_point_has_epochs(const struct resume_point *point, const struct epoch_cache *epochs,
                             int64_t start);

/* Each adds its part of the point to the second argument. OUT_OF_MEMORY. */
enum error resume_point_add_aborted(const struct resume_point *point,
                                    struct transaction_index *index);
enum error resume_point_add_ended(const struct resume_point *point, struct log *log);
enum error resume_point_add_producers(const struct resume_point *point,
                                      struct producer_state *state);

#endif
