/* SPDX-License-Identifier: Apache-2.0 */
/* Where a copy that was set aside parts from another log. Records are compared, because two
 * histories can give the same offset and leader epoch, and each log is compacted by itself.
 *
 *   copy   | common ... common | no counterpart | differs, or lies behind the end ... |
 *                              ^ offset         ^ certain_offset                        */
#ifndef BROKER_ASIDE_FORK_H
#define BROKER_ASIDE_FORK_H

#include "aside/cursor.h"
#include "log/set_aside.h"

/* Of a restored batch's producer id, the bits above these name the partition of origin. */
enum { ASIDE_SERIES_BITS = 20 };

static inline bool aside_batch_is_restored(const struct batch_header *batch)
{
    return set_aside_is_restorer(batch->producer_id);
}

struct aside_fork {
    int64_t offset;         /* Behind the last common record, or else the start of the copy. */
    int64_t certain_offset; /* The other log never had the records from here on. */
    int64_t other_offset;   /* Its own records from here on were written after the fork. */
    bool has_common;
    /* The other log parted from the copy's history even before the copy begins. */
    bool is_detached;
};

enum error aside_fork_find(struct aside_log *copy, struct aside_log *other,
                           struct aside_fork *ret_fork);

/* The offset behind the last sound batch of a copy. */
enum error aside_copy_end(struct aside_log *copy, int64_t *ret_offset);

/* Whether a record has the same timestamp, key, value and headers as another. */
bool aside_records_equal(const struct record *a, const struct record *b);

#endif
