/* SPDX-License-Identifier: Apache-2.0 */
/* Carries text positions over to a log that is opened again under its readers. A hole may have
 * changed its size meanwhile. As after a compaction, the end stays and the earlier text moves. */
#ifndef BROKER_LOG_TEXT_SHIFT_H
#define BROKER_LOG_TEXT_SHIFT_H

#include "log/log.h"

struct text_bounds {
    int64_t start, end;
};

struct text_shift {
    int64_t time_ns;    /* Monotonic. */
    int64_t end_offset; /* The records before it have moved. INT64_MAX: so has the end. */
};

/* Zero-initialised. It outlives the logs of a replica. */
struct text_shifts {
    struct text_shift last;
    struct text_shift earlier; /* It covers all shifts before the last one. */

    /* The log that was closed. */
    bool is_noted;
    int64_t visible_offset, damage_end;
    struct text_bounds all, committed;
};

/* Before the log is closed. */
void text_shifts_note(struct text_shifts *shifts, const struct log *log);
/* After it was opened again, and before anybody reads it. */
void text_shifts_apply(struct text_shifts *shifts, struct log *log);
/* When the record at this offset last got another position. 0: never. */
int64_t text_shifts_time_ns(const struct text_shifts *shifts, int64_t offset);

/* Moves all text positions. Those among committed records move by `left_out` less. */
void log_text_move(struct log *log, int64_t bytes, int64_t left_out);

#endif
