/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the program on a piece's lines, for transform.c and sieve.c. */
#ifndef BROKER_PIPE_WORK_RUN_H
#define BROKER_PIPE_WORK_RUN_H

#include "pipe/lines/lookup.h"
#include "pipe/lines/view.h"
#include "pipe/worker/batch.h"

struct piece_run {
    struct piece *piece;
    struct pipe_worker *worker;
    struct pipe_lines lines;
    struct lookup_run lookups;
    uint8_t last_input; /* The last record that was tried is from this input. */
    struct text input, state;
    struct child_run child;
};

/* For a zeroed one, which must not move afterwards. */
void run_init(struct piece_run *run, struct piece *piece);
void run_done(struct piece_run *run);

/* Calls `convert` on the pool, and again after each wait for the schemas that it wants. */
enum error run_convert_await(struct procedure *self, struct piece_run *run,
                             enum error (*convert)(void *context), void *context);
/* Gives the input and the state to the program. The errors are those of pipe_program_await, but
 * the piece has the cause. */
enum error run_program_await(struct procedure *self, struct piece_run *run);

/* Any thread. Calls `take` for each line of a text that the program has written, from `*taken` on.
 * MALFORMED with a reason in `refusal` becomes INVALID_RECORD with the piece's cause. */
enum error run_lines_take(struct piece_run *run, const struct text *text, size_t *taken,
                          struct record_input *refusal,
                          enum error (*take)(void *context, struct slice line), void *context);

#endif
