/* SPDX-License-Identifier: Apache-2.0 */
/* How much of a log lies behind an offset, for a caller that asks again and again. Inside the
 * monitor. */
#ifndef BROKER_LOG_BACKLOG_H
#define BROKER_LOG_BACKLOG_H

#include "log/log.h"

/* An offset and its place on this disk. Zero-initialised, with `offset` set. */
struct log_anchor {
    int64_t offset;
    int64_t segment_base_offset;
    uint64_t position;
    uint32_t generation; /* The place counts while log_generation is the same. */
    bool is_found;
};

/* The bytes of the visible batches on this disk that end behind the anchor. Only the first call
 * needs the disk. */
enum error log_backlog_bytes(struct log *log, struct log_anchor *anchor, struct log_lookup *lookup,
                             int64_t *ret_bytes);

/* About how many bytes one read from `offset` on could get, without the disk. 0 for an offset that
 * no segment has. */
int64_t log_readable_guess(const struct log *log, int64_t offset);

/* The last offset at or below `limit` at which a sealed segment ends. -1: there is none. */
int64_t log_sealed_offset(const struct log *log, int64_t limit);

#endif
