/* SPDX-License-Identifier: Apache-2.0 */
/* The stored delivery states of one partition in one share group, as ranges of offsets. Pure. */
#ifndef BROKER_SHARE_STATE_RANGES_H
#define BROKER_SHARE_STATE_RANGES_H

#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

struct state_range {
    int64_t first, last; /* 0 <= first <= last < INT64_MAX */
    int16_t delivery_count;
    int8_t delivery_state;
    /* The records wait until due_timestamp, which was wait_ms away when the leader wrote it. Both
     * are 0 for records that do not wait. */
    int32_t wait_ms;
    int64_t due_timestamp;
};

/* Ascending and disjoint. Ranges that touch differ in count, state or wait. All zero is the empty
 * set. */
struct state_ranges {
    struct state_range *each;
    size_t count;
};

bool state_range_is_valid(const struct state_range *range);
/* Looks at each range alone: for ranges from outside, which may be in any order. */
bool state_ranges_are_valid(const struct state_ranges *ranges);

/* Each of Kafka's messages has its own struct for a range, all with the same fields. */
#define STATE_RANGES_TO_WIRE(to, from, count)                                                      \
    for (size_t i_ = 0; i_ < (count); i_++)                                                        \
        (to)[i_] = (__typeof__(*(to)))                                                             \
        {                                                                                          \
            .first_offset = (from)[i_].first, .last_offset = (from)[i_].last,                      \
            .delivery_state = (from)[i_].delivery_state,                                           \
            .delivery_count = (from)[i_].delivery_count, .wait_ms = (from)[i_].wait_ms,            \
            .due_timestamp = (from)[i_].due_timestamp                                              \
        }
#define STATE_RANGES_FROM_WIRE(to, from, count)                                                    \
    for (size_t i_ = 0; i_ < (count); i_++)                                                        \
        (to)[i_] = (struct state_range)                                                            \
        {                                                                                          \
            (from)[i_].first_offset, (from)[i_].last_offset, (from)[i_].delivery_count,            \
                (from)[i_].delivery_state, (from)[i_].wait_ms, (from)[i_].due_timestamp            \
        }

/* Gives the union of `stored` and `added`, without the offsets below `start_offset`. The added
 * ranges are valid, in any order, and may overlap. Where ranges overlap, the higher delivery count
 * wins, then the higher state, as in Kafka, and then the wait that ends first. So the order of two
 * writes does not matter, and a write may be repeated. Fails only with OUT_OF_MEMORY. */
enum error state_ranges_merge(const struct state_ranges *stored, const struct state_range *added,
                              size_t added_count, int64_t start_offset, struct state_ranges *ret);

/* The number of offsets that still wait at this time of the wall clock. */
int64_t state_ranges_waiting(const struct state_ranges *ranges, int64_t now_ms);

void state_ranges_done(struct state_ranges *ranges);

#endif
