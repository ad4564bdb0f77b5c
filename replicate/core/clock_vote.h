/* SPDX-License-Identifier: Apache-2.0 */
/* Decides a node's time from one round of clock readings. Pure. The first rule that fits applies:
 *
 *  1. A node that is alone follows its clock. For up to CLOCK_WAIT_MS after a jump it stamps with
 *     the later of the two times and expires by the earlier, because either may be the true one.
 *     But it accepts a step back by up to a day within CLOCK_WAIT_MS of its start: nothing has
 *     confirmed the former time, and NTP corrects a hardware clock in that way.
 *  2. If a majority of the clocks agree, their time is confirmed.
 *  3. A confirmed time runs on with the monotonic clock.
 *  4. A node takes the confirmed time of another node.
 *  5. Otherwise rule 1 applies, and nothing expires during the first CLOCK_WAIT_MS. Meanwhile the
 *     node stamps with the latest clock that it hears, because an early stamp would lose data.
 *
 * All times are origins: a clock's reading minus this node's monotonic clock. */
#ifndef REPLICATE_CORE_CLOCK_VOTE_H
#define REPLICATE_CORE_CLOCK_VOTE_H

#include "handle/cluster/clock_state.h"

struct clock_reading {
    int32_t node_id;
    int64_t origin_ms; /* Of its system clock. */
    bool is_confirmed;
    int64_t confirmed_origin_ms;
};

struct clock_round {
    struct clock_reading readings[CLOCKS_MAX]; /* The first is this node's. */
    uint32_t count;
    uint32_t node_count; /* The nodes whose clocks count, whether they answered or not. */
};

/* At the start `origin_ms` is that of the system clock, `young_until_ms` is set, and the rest is
 * zero. */
struct clock_vote {
    struct clock_state state;
    int64_t origin_ms, expiry_origin_ms;
    int64_t lead_ms;        /* Stamps are so far ahead of origin_ms, by rule 5. */
    int64_t young_until_ms; /* Monotonic: CLOCK_WAIT_MS after the start. */
    bool has_waited;        /* The wait of rule 5 is over. */
};

bool clock_round_has_majority(const struct clock_round *round);

/* `now_ms` is monotonic. */
void clock_vote_take(struct clock_vote *vote, const struct clock_round *round, int64_t now_ms);

#endif
