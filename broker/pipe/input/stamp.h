/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the time, the key and the numbers of each record, before the merge. One thread at a time.
 *
 * An entry's note has a struct decimal for each field of the tally, and then the key. A bad record
 * has the time PIPE_NO_TIME, and the reason as its note. So it closes no window. */
#ifndef BROKER_PIPE_INPUT_STAMP_H
#define BROKER_PIPE_INPUT_STAMP_H

#include "pipe/input/inbox.h"
#include "pipe/lines/view.h"

/* The owner sets the first part, zeroes the rest, and calls pipe_lines_init. */
struct stamping {
    struct inbox *inbox;
    uint8_t input;
    int64_t latest_ms; /* A later time is refused. */

    struct pipe_lines lines;
    uint32_t stamped;
    struct record record;
    bool is_checked[2]; /* Whether the record's value and its key are known to be JSON. */
    struct text line, scratch;
};

/* Takes a struct stamping. PENDING: the lines want schemas, and a further call goes on.
 * OUT_OF_MEMORY. */
enum error stamps_make(void *context);
void stamping_done(struct stamping *stamping);

/* For a good record of a pipe whose options have `sets_keys`. */
struct slice stamp_key(const struct pipe_options *options, struct slice note);

#endif
