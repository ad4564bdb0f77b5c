/* SPDX-License-Identifier: Apache-2.0 */
/* Makes one batch of dead letters from a slice of the log. A letter has the headers of KIP-1191,
 * and the record's key and value if the group copies them. It blocks: run it in the pool. */
#ifndef BROKER_SHARE_LETTER_BATCH_H
#define BROKER_SHARE_LETTER_BATCH_H

#include "base/buffer.h"
#include "share/window.h"

enum { LETTER_RUNS_MAX = 256 };

struct letter_batch {
    struct slice group_id;
    struct slice topic;
    int32_t partition;
    int64_t timestamp;
    int32_t max_message_bytes;
    bool copies;
    struct window_run runs[LETTER_RUNS_MAX]; /* At least one, in order. */
    uint32_t run_count;
    struct log_slice slice; /* From the first run on. Empty: the log has none of the records. */
    int64_t log_start;      /* Records below it are deleted, although the slice may hold them. */

    /* Results. Without an error `end` lies above the first run's first offset. */
    enum error error;     /* OUT_OF_MEMORY, STORAGE; TOO_LARGE: not even the headers fit. */
    struct buffer *batch; /* The caller's. NULL: the offsets held only markers of transactions. */
    int64_t end;          /* The runs are dealt with below it. */
    uint32_t count;
    uint32_t bare_count; /* Letters that should have key and value, and do not. */
    int64_t first_bare;
};

void letter_batch_build(struct letter_batch *letters);

#endif
