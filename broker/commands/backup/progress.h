/* SPDX-License-Identifier: Apache-2.0 */
/* How far a long command is, on standard error: one line that is rewritten on a terminal, and else
 * a line now and then. */
#ifndef BROKER_COMMANDS_BACKUP_PROGRESS_H
#define BROKER_COMMANDS_BACKUP_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

enum { AMOUNT_BYTES = 32, PROGRESS_BYTES = 200 };

/* Zero-initialised. */
struct progress {
    bool has_begun, is_on_screen;
    int64_t first_ms, first_bytes; /* The rate is counted from here. */
    int64_t shown_ms;
};

/* "3 of 8 partitions, 1.5 GiB of 6.0 GiB (25%), 80.0 MiB/s, 58 s left". `head` is the first part.
 */
void progress_text(struct progress *progress, int64_t now_ms, const char *head, int64_t bytes,
                   int64_t total_bytes, char ret_line[PROGRESS_BYTES]);
void progress_show(struct progress *progress, const char *head, int64_t bytes, int64_t total_bytes);
/* Shows a line of the caller's own, at once. */
void progress_print(struct progress *progress, const char *line);
/* Wipes the line from a terminal, before other output. */
void progress_clear(struct progress *progress);

/* "1.5 GiB" and "2 min 5 s". Both return `out`. */
const char *size_text(int64_t bytes, char out[AMOUNT_BYTES]);
const char *duration_text(int64_t ms, char out[AMOUNT_BYTES]);
const char *plural(int64_t count);

int64_t wall_clock_ms(void);

#endif
