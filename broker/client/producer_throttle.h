/* SPDX-License-Identifier: Apache-2.0 */
/* What a quota means for the deadlines of one partition's batches, for producer.c only. A write
 * does not sit out a throttle that alone is longer than its timeout. Any other counts against no
 * deadline (wire/throttle.h). Inside the monitor. */
#ifndef BROKER_CLIENT_PRODUCER_THROTTLE_H
#define BROKER_CLIENT_PRODUCER_THROTTLE_H

#include "client/producer.h"
#include "handle/ask/target.h"

/* Zero it before the first use. */
struct producer_throttle {
    int64_t until_ms; /* By the last answer for this partition. */
    struct client_throttle_mark mark;
};

static inline bool producer_throttle_outlasts(const struct producer_throttle *throttle,
                                              const struct client_batch *batch)
{
    return throttle->until_ms > batch->deadline_ms;
}

/* Moves the deadlines in both lists by the throttled time since the last call. `batch` is any of
 * that partition. */
void producer_throttle_allow(struct producer_throttle *throttle, const struct client_batch *batch,
                             struct list *in_flight, struct list *waiting);

#endif
