/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the rules that clock_vote.h lists. */
#include "replicate/core/clock_vote.h"

#include "base/assertion.h"

#include <stdlib.h>

/* Readings vary with the network's delay. Timestamps must not go back and forth with it. */
enum { JITTER_MS = 1000 };

enum { WAIT_PER_JUMP = 10, CORRECTION_MS_MAX = 86400000 };

/* The latest time that `count` clocks have reached. */
static int64_t reached_by(const struct clock_round *round, uint32_t count)
{
    ASSERT(count >= 1 && count <= round->count);
    int64_t latest_ms = INT64_MIN;
    for (uint32_t i = 0; i < round->count; i++) {
        uint32_t reached = 0;
        for (uint32_t k = 0; k < round->count; k++)
            reached += round->readings[k].origin_ms >= round->readings[i].origin_ms;
        if (reached >= count && round->readings[i].origin_ms > latest_ms)
            latest_ms = round->readings[i].origin_ms;
    }
    return latest_ms;
}

bool clock_round_has_majority(const struct clock_round *round)
{
    uint32_t majority = round->node_count / 2 + 1, agreeing = 0;
    if (round->count < majority)
        return false;
    int64_t origin_ms = reached_by(round, majority);
    for (uint32_t i = 0; i < round->count; i++)
        agreeing += llabs(round->readings[i].origin_ms - origin_ms) <= CLOCKS_APART_MS;
    return agreeing >= majority;
}

/* A wrong clock must come well within the limit, so that one near the limit is reported once. */
static void wrong_clocks_list(struct clock_state *state, const struct clock_round *round,
                              int64_t origin_ms)
{
    const struct clock_state before = *state;
    state->wrong_count = 0;
    for (uint32_t i = 0; i < round->count; i++) {
        struct wrong_clock clock = {round->readings[i].node_id,
                                    round->readings[i].origin_ms - origin_ms};
        bool was_wrong = clock_state_ahead_ms(&before, clock.node_id) != 0;
        if (llabs(clock.ahead_ms) > (was_wrong ? CLOCKS_APART_MS / 2 : CLOCKS_APART_MS))
            state->wrong[state->wrong_count++] = clock;
    }
}

static void confirm(struct clock_vote *vote, const struct clock_round *round, int64_t origin_ms)
{
    const struct clock_reading *own = &round->readings[0];
    vote->state.is_confirmed = true;
    vote->state.doubt = CLOCK_DOUBT_NONE;
    vote->expiry_origin_ms = origin_ms;
    wrong_clocks_list(&vote->state, round, origin_ms);
    if (clock_state_ahead_ms(&vote->state, own->node_id) == 0)
        vote->origin_ms = own->origin_ms;
    else if (llabs(vote->origin_ms - origin_ms) > JITTER_MS)
        vote->origin_ms = origin_ms;
}

/* Begins or continues the doubt, and returns false when its time is over. A small jump, such as a
 * step of NTP, can do little harm, so it is doubted only briefly. */
static bool doubt_lasts(struct clock_state *state, enum clock_doubt doubt, int64_t now_ms)
{
    if (state->doubt == CLOCK_DOUBT_NONE)
        state->doubt_since_ms = now_ms;
    state->doubt = doubt;
    bool is_small =
        doubt == CLOCK_DOUBT_JUMPED && llabs(state->jump_ms) < CLOCK_WAIT_MS / WAIT_PER_JUMP;
    state->wait_ms = is_small ? WAIT_PER_JUMP * llabs(state->jump_ms) : CLOCK_WAIT_MS;
    return now_ms - state->doubt_since_ms < state->wait_ms;
}

static void follow_own(struct clock_vote *vote, const struct clock_round *round, int64_t now_ms)
{
    struct clock_state *state = &vote->state;
    int64_t own_ms = round->readings[0].origin_ms;
    state->jump_ms = own_ms - vote->origin_ms;
    bool is_correction = now_ms < vote->young_until_ms && !state->is_confirmed &&
                         state->jump_ms < 0 && state->jump_ms >= -CORRECTION_MS_MAX;
    bool has_jumped = llabs(state->jump_ms) > CLOCKS_APART_MS && !is_correction;
    bool waits = round->node_count > 1 && !vote->has_waited;
    if (!has_jumped && !waits) {
        state->doubt = CLOCK_DOUBT_NONE;
    } else if (!doubt_lasts(state, waits ? CLOCK_DOUBT_UNCONFIRMED : CLOCK_DOUBT_JUMPED, now_ms)) {
        state->doubt = CLOCK_DOUBT_NONE;
        state->is_confirmed = false;
        vote->has_waited |= waits;
    }
    if (state->doubt == CLOCK_DOUBT_NONE)
        vote->origin_ms = own_ms;
    vote->expiry_origin_ms = own_ms < vote->origin_ms ? own_ms : vote->origin_ms;
    wrong_clocks_list(state, round, own_ms);
}

/* NULL: no other node has a confirmed time. */
static const struct clock_reading *earliest_confirmed(const struct clock_round *round)
{
    const struct clock_reading *earliest = NULL;
    for (uint32_t i = 1; i < round->count; i++) {
        const struct clock_reading *reading = &round->readings[i];
        if (reading->is_confirmed &&
            (earliest == NULL || reading->confirmed_origin_ms < earliest->confirmed_origin_ms))
            earliest = reading;
    }
    return earliest;
}

void clock_vote_take(struct clock_vote *vote, const struct clock_round *round, int64_t now_ms)
{
    ASSERT(round->count >= 1 && round->count <= round->node_count);
    ASSERT(round->node_count <= CLOCKS_MAX);
    const struct clock_state *state = &vote->state;
    const struct clock_reading *other = earliest_confirmed(round);
    if (round->node_count > 1 && clock_round_has_majority(round))
        confirm(vote, round, reached_by(round, round->node_count / 2 + 1));
    else if (round->node_count > 1 && state->is_confirmed)
        confirm(vote, round,
                state->doubt == CLOCK_DOUBT_JUMPED ? vote->origin_ms : vote->expiry_origin_ms);
    else if (other != NULL)
        confirm(vote, round, other->confirmed_origin_ms);
    else
        follow_own(vote, round, now_ms);
    int64_t lead_ms = reached_by(round, 1) - vote->origin_ms;
    if (state->doubt != CLOCK_DOUBT_UNCONFIRMED)
        vote->lead_ms = 0;
    else if (round->count > 1 && llabs(lead_ms - vote->lead_ms) > JITTER_MS)
        vote->lead_ms = lead_ms > CLOCKS_APART_MS ? lead_ms : 0;
}
