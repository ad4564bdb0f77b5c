/* SPDX-License-Identifier: Apache-2.0 */
/* Bounds the work of checking batches on a thread that serves other clients too.
 *
 * Effort counts in bytes of plain records. Each takes a nanosecond or two. */
#ifndef BROKER_HANDLE_PRODUCE_EFFORT_H
#define BROKER_HANDLE_PRODUCE_EFFORT_H

#include "handle/request.h"
#include "record/validate.h"

/* Checks every batch against the limits that handle_admit found, and keeps the findings in the
 * request's arena. Lowers *effort_left; NULL: no bound, and the thread may wait for its turn
 * (record/codec_turn.h). False: that is not enough, and a later call
 * goes on with the remaining batches. */
bool produce_prepare_within(struct request *request, struct codec_context *context,
                            size_t *effort_left);

/* For the check of one batch. The caller sets the first two. */
struct produce_effort {
    size_t *left;
    struct batch_limits *limits;
    size_t weight;
    size_t decompressed_bytes_max; /* The topic's. */
    bool is_compressed;
};

/* False: the batch is too large. Otherwise the limits may be lower until the end. `topic_codec` is
 * -1 if the producer's stays. */
bool produce_effort_begin(struct produce_effort *effort, struct slice batch, int topic_codec);

/* False: the lower limit may have caused *error, which is cleared. */
bool produce_effort_end(struct produce_effort *effort, const struct codec_context *context,
                        enum error *error);

/* A batch that was made anew counts as ACCOUNT_REQUESTS, because it can be far larger than its
 * request. It may move. After MESSAGE_TOO_LARGE or OVERLOADED it is freed, and NULL. */
enum error produce_rewritten_keep(struct buffer **batch, size_t size_bytes_max);
void produce_rewritten_drop(struct buffer **batch);

#endif
