/* SPDX-License-Identifier: Apache-2.0 */
/* A pipe's rate and lag, as one line that is rewritten on a terminal. One thread at a time. */
#ifndef BROKER_COMMANDS_PIPE_PROGRESS_H
#define BROKER_COMMANDS_PIPE_PROGRESS_H

#include "commands/backup/progress.h"
#include "pipe/worker/screen.h"

enum { PIPE_PROGRESS_SAMPLES = 20 };

/* Set `screen` to pipe_terminal, and zero the rest. */
struct pipe_progress {
    struct pipe_screen screen;
    struct progress line;
    struct pipe_sample {
        int64_t ms, read;
    } samples[PIPE_PROGRESS_SAMPLES]; /* A ring, for the rate of the last seconds. */
    uint64_t sample_count;
};

/* "1500 in, 20 out, 1 dead, 300 records/s, lag 80, 6 partitions" */
void pipe_progress_text(struct pipe_progress *progress, int64_t now_ms,
                        const struct pipe_counts *counts, char ret_line[PROGRESS_BYTES]);

/* Writes to standard error. It shows the counts only on a terminal, in the foreground. */
extern const struct pipe_screen pipe_terminal;

#endif
