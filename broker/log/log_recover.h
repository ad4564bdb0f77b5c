/* SPDX-License-Identifier: Apache-2.0 */
/* The state of one scan of a segment. Only log_recover.c and log_rebuild.c include it. */
#ifndef BROKER_LOG_LOG_RECOVER_H
#define BROKER_LOG_LOG_RECOVER_H

#include "log/batch_check.h"
#include "log/log_state.h"

/* A sound batch that waits for the next one: a header's offset and epoch lie outside its checksum,
 * so where they jump, only what follows can confirm them. */
struct pending_batch {
    bool there;
    bool offset_jumps;
    bool epoch_jumps;
    uint64_t position;
    uint8_t *bytes; /* Owned; the header points into it. */
    struct batch_header header;
    int64_t text_bytes;
};

struct recover {
    struct log *log;
    struct segment *segment;
    struct log_recovery *recovery;
    struct batch_check check;
    struct pending_batch pending;
    uint64_t end;      /* The file ends here. */
    int64_t expected;  /* The offset behind the last sound batch. */
    int32_t epoch;     /* The last sound batch has it; -1: none. */
    uint64_t unsound;  /* Where the last walk stopped. It may have dropped the batch before. */
    int64_t lost_text; /* The first hole gets it. */
    bool is_vouched;   /* The headers are as the seal says. */
    bool is_stranger;  /* They are not, and nothing tells which batch is wrong. */
    bool is_compared;  /* The bytes above the recovery point were compared with the disk. */
    bool foreign;      /* Written by Apache Kafka, whose compaction leaves gaps behind files. */
};

static inline bool seal_has_headers(const struct seal *seal)
{
    return (seal->flags & 1U << SEAL_HEADERS) != 0;
}

/* Adds the batches behind segment->size_bytes to the segment. */
enum error recover_scan(struct recover *recover);

/* Adds the bytes up to `end` to the segment as a hole. */
enum error recover_hole_add(struct recover *recover, uint64_t end, int64_t end_offset);

#endif
