/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the batches and records of a live partition, or of a copy that was set aside, in bounded
 * memory. The owner of a log provides its bytes, and may block for them. */
#ifndef BROKER_ASIDE_CURSOR_H
#define BROKER_ASIDE_CURSOR_H

#include "base/text.h"
#include "record/walk.h"

struct aside_log {
    /* A copy has segment files, and these are their base offsets in order. NULL: it is live. */
    const int64_t *segments;
    uint32_t segment_count;
    /* Of a live partition: the log start, the last stable offset and the high watermark. */
    int64_t start_offset, stable_offset, end_offset;
    /* Appends some bytes, or none at the end. A copy gives those of a segment from the position
     * `at` on. A live partition gives batches from the offset `at` on, aborted ones too. */
    enum error (*read)(struct aside_log *log, uint32_t segment, int64_t at, struct text *bytes);
};

static inline int64_t aside_log_start(const struct aside_log *log)
{
    return log->segments == NULL ? log->start_offset : log->segment_count ? log->segments[0] : 0;
}

/* A log whose batches are in memory. A copy has one segment. It must not move. */
struct aside_memory_log {
    struct aside_log log;
    struct slice bytes; /* Borrowed. */
    int64_t base_offset;
};

void aside_memory_log_init(struct aside_memory_log *memory, struct slice bytes, bool is_live);

struct aside_cursor {
    struct batch_header batch;
    struct record record;
    /* Damaged batches of a copy are passed over. This counts those met since `from`. */
    uint32_t damage_count;
    enum error error; /* Sticky. */

    struct aside_log *log;
    int64_t from, next_offset, segment_offset, position;
    uint32_t segment;
    struct text bytes;
    size_t used;
    bool is_walking;
    struct record_walk walk;
    struct codec_context codecs;
};

void aside_cursor_init(struct aside_cursor *cursor, struct aside_log *log, int64_t from);

/* These give false at the end and after an error. The first goes to the next batch, the second to
 * the next record of that batch, and the third to the next record of the log. */
bool aside_cursor_batch(struct aside_cursor *cursor);
bool aside_cursor_record(struct aside_cursor *cursor);
bool aside_cursor_next(struct aside_cursor *cursor);

/* Returns the cursor's error. */
enum error aside_cursor_done(struct aside_cursor *cursor);

#endif
