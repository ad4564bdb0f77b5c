/* SPDX-License-Identifier: Apache-2.0 */
/* A pipe's rate and lag, as one line that is rewritten on a terminal. One thread at a time. */
#ifndef BROKER_COMMANDS_PIPE_PROGRESS_H
#define BROKER_COMMANDS_PIPE_PROGRESS_H

#include "commands/backup/progress.h"

enum { PIPE_PROGRESS_MS = 250, PIPE_PROGRESS_SAMPLES = 20 };

struct pipe_counts {
    int64_t read, written, dead; /* The records that this worker has committed. */
    int64_t lag;                 /* Of its partitions. Negative: it is not known yet. */
    uint32_t partitions;
    int64_t late;       /* These are among the dead ones. */
    int64_t open, held; /* Windows, and records that wait for the grace. */
    int64_t closing_ms; /* A record of this time closes the next window. */
};

/* Zero-initialised. */
struct pipe_progress {
    struct progress screen;
    struct pipe_sample {
        int64_t ms, read;
    } samples[PIPE_PROGRESS_SAMPLES]; /* A ring, for the rate of the last seconds. */
    uint64_t sample_count;
};

/* "1500 in, 20 out, 1 dead, 300 records/s, lag 80, 6 partitions" */
void pipe_progress_text(struct pipe_progress *progress, int64_t now_ms,
                        const struct pipe_counts *counts, char ret_line[PROGRESS_BYTES]);

/* These print only if standard error is a terminal and the worker is in its foreground. Call the
 * first every PIPE_PROGRESS_MS, the second before any other output, the third for the totals. */
void pipe_progress_show(struct pipe_progress *progress, const struct pipe_counts *counts);
void pipe_progress_clear(struct pipe_progress *progress);
void pipe_progress_end(struct pipe_progress *progress, const struct pipe_counts *counts);

#endif
