/* SPDX-License-Identifier: Apache-2.0 */
/* A segment's `.abortindex`: its gaps (gap_list.h), so that an opening need not read its batches.
 *
 *   header  "TFSABRT1", uint64 era, int64 base offset,
 *           the segment so far: int64 next offset, text, uint32 size, sum of its headers, 1 if that
 *           sum is known,
 *           int64 first and end offset between which all gaps are listed, uint32 sum of the aborted
 *           transactions that overlap the segment below that end, count and sum of the gaps,
 *           CRC-32C of the header
 *   gap     uint32 offset (relative), position, size, int64 marker, text before it, its text
 *
 * It is a cache. It grows with the other indexes and is never synced. A file that does not fit its
 * segment and the `.txnindex` files counts as none. So does a write that fails, which costs the
 * next opening a search of that segment. Only broker/log includes this. */
#ifndef BROKER_LOG_ABORT_INDEX_H
#define BROKER_LOG_ABORT_INDEX_H

#include "log/segment.h"

/* What one segment's file was last given. */
struct abort_index_mark {
    int64_t base_offset;
    int64_t end_offset; /* All gaps below it are listed; 0: the header is due. */
    uint64_t size;      /* Of the segment then. */
    uint32_t count;     /* The next write keeps so many gaps. */
};

/* One write of a file. Zero-initialised: there is nothing to write. */
struct abort_index_write {
    struct file_place place;
    uint8_t *bytes; /* Owned: the header, then the new gaps. */
    uint32_t first;
    uint32_t count;
    bool has_header; /* Otherwise more gaps follow. */
};

/* Inside the monitor, with each write of the log. Takes the next part of the files that are due:
 * those of finished segments, and `with_active` the one that is still growing. */
void abort_index_begin(struct log *log, bool with_active, struct abort_index_write *ret_write);
/* In any thread. Frees the bytes. */
void abort_index_run(struct abort_index_write *write);

/* ---- these block ---- */

/* Writes all that is due. */
void abort_index_flush(struct log *log);

/* Writes what the segment's file lacks after `mark`, and moves that. */
void abort_index_save(const struct log *log, const struct segment *segment,
                      struct abort_index_mark *mark);

/* Gives the log the gaps of a segment behind all that it has. *ret_mark says how far they reach;
 * its end is 0 if the file counts as none. An error is the segment's, or a shortage. */
enum error abort_index_load(struct log *log, struct segment *segment,
                            struct abort_index_mark *ret_mark);

#endif
