/* SPDX-License-Identifier: Apache-2.0 */
/* Each rule by which a node decides its time. The true time has the origin 0. */
#include "replicate/core/clock_vote.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

enum { DAY_MS = 86400000, SILENT = INT32_MIN };

/* Node i has clocks[i], and node 0 is this one. */
static struct clock_round round_of(const int64_t *clocks, uint32_t count)
{
    struct clock_round round = {.node_count = count};
    for (uint32_t i = 0; i < count; i++) {
        if (clocks[i] != SILENT)
            round.readings[round.count++] =
                (struct clock_reading){.node_id = (int32_t)i, .origin_ms = clocks[i]};
    }
    return round;
}

static void take(struct clock_vote *vote, int64_t now_ms, uint32_t count, const int64_t *clocks)
{
    struct clock_round round = round_of(clocks, count);
    clock_vote_take(vote, &round, now_ms);
}

TEST(any_two_clocks_of_five_are_outvoted)
{
    static const int64_t errors[] = {-DAY_MS, -10001, -9000, 0, 9000, 10001, DAY_MS};
    for (uint32_t places = 0; places < 5 * 5; places++) {
        for (uint32_t kinds = 0; kinds < 7 * 7; kinds++) {
            int64_t clocks[5] = {0};
            clocks[places / 5] = errors[kinds / 7];
            clocks[places % 5] = errors[kinds % 7];
            struct clock_vote vote = {.origin_ms = clocks[0]};
            take(&vote, 0, 5, clocks);
            assert_true(vote.state.is_confirmed);
            assert_int_equal(vote.expiry_origin_ms, 0);
            assert_true(llabs(vote.origin_ms) <= CLOCKS_APART_MS);
            for (int32_t i = 0; i < 5; i++)
                assert_int_equal(clock_state_ahead_ms(&vote.state, i),
                                 llabs(clocks[i]) > CLOCKS_APART_MS ? clocks[i] : 0);
        }
    }
}

TEST(a_confirmed_time_lasts_until_a_majority_has_another)
{
    struct clock_vote vote = {0};
    take(&vote, 0, 3, (int64_t[]){0, 0, SILENT});
    take(&vote, 1, 3, (int64_t[]){DAY_MS, SILENT, SILENT});
    take(&vote, DAY_MS, 3, (int64_t[]){DAY_MS, 0, -DAY_MS});
    assert_int_equal(vote.origin_ms, 0);
    assert_int_equal(vote.expiry_origin_ms, 0);
    assert_int_equal(vote.state.wrong_count, 2);
    take(&vote, DAY_MS, 3, (int64_t[]){DAY_MS, 0, DAY_MS});
    assert_int_equal(vote.origin_ms, DAY_MS);
    assert_int_equal(vote.expiry_origin_ms, DAY_MS);
}

TEST(a_starting_node_takes_the_confirmed_time_of_another)
{
    struct clock_vote vote = {.origin_ms = DAY_MS};
    struct clock_round round = round_of((int64_t[]){DAY_MS, 0, SILENT}, 3);
    round.readings[1].is_confirmed = true;
    clock_vote_take(&vote, &round, 0);
    assert_int_equal(vote.origin_ms, 0);
    assert_int_equal(clock_state_ahead_ms(&vote.state, 0), DAY_MS);
}

TEST(expiry_waits_once_for_a_majority)
{
    static const int64_t clocks[] = {DAY_MS, 0, SILENT};
    struct clock_vote vote = {.origin_ms = DAY_MS};
    for (int64_t now_ms = 0; now_ms < DAY_MS; now_ms += CLOCK_WAIT_MS / 4) {
        take(&vote, now_ms, 3, clocks);
        assert_int_equal(vote.state.doubt,
                         now_ms < CLOCK_WAIT_MS ? CLOCK_DOUBT_UNCONFIRMED : CLOCK_DOUBT_NONE);
        assert_false(vote.state.is_confirmed);
        assert_int_equal(clock_state_ahead_ms(&vote.state, 1), -DAY_MS);
    }
}

TEST(without_a_majority_the_latest_clock_stamps)
{
    struct clock_vote vote = {.origin_ms = -DAY_MS};
    take(&vote, 0, 3, (int64_t[]){-DAY_MS, 0, SILENT});
    take(&vote, 1, 3, (int64_t[]){-DAY_MS, SILENT, SILENT});
    assert_int_equal(vote.origin_ms + vote.lead_ms, 0);
    take(&vote, 2, 3, (int64_t[]){-DAY_MS, 0, -DAY_MS});
    assert_int_equal(vote.origin_ms + vote.lead_ms, -DAY_MS);
}

TEST(further_jumps_do_not_prolong_the_wait)
{
    struct clock_vote vote = {0};
    take(&vote, 0, 1, (int64_t[]){-DAY_MS});
    assert_int_equal(vote.origin_ms, 0);
    assert_int_equal(vote.expiry_origin_ms, -DAY_MS);
    take(&vote, CLOCK_WAIT_MS - 1, 1, (int64_t[]){DAY_MS});
    assert_int_equal(vote.expiry_origin_ms, 0);
    take(&vote, CLOCK_WAIT_MS, 1, (int64_t[]){DAY_MS});
    assert_int_equal(vote.expiry_origin_ms, DAY_MS);
    assert_int_equal(vote.state.doubt, CLOCK_DOUBT_NONE);
}

TEST(a_small_jump_is_accepted_soon)
{
    struct clock_vote vote = {0};
    take(&vote, 0, 1, (int64_t[]){15000});
    take(&vote, 149999, 1, (int64_t[]){15000});
    assert_int_equal(vote.expiry_origin_ms, 0);
    take(&vote, 150000, 1, (int64_t[]){15000});
    assert_int_equal(vote.expiry_origin_ms, 15000);
    assert_int_equal(vote.state.doubt, CLOCK_DOUBT_NONE);
}

TEST(delays_move_neither_the_time_nor_the_verdict)
{
    struct clock_vote vote = {0};
    take(&vote, 0, 3, (int64_t[]){9990, -20, -20});
    take(&vote, 0, 3, (int64_t[]){9990, -1, -1});
    assert_int_equal(vote.origin_ms, 0);
    assert_int_equal(vote.state.wrong_count, 1);
    take(&vote, 0, 3, (int64_t[]){100, 0, 0});
    assert_int_equal(vote.origin_ms, 100);
    assert_int_equal(vote.state.wrong_count, 0);
}
