/* SPDX-License-Identifier: Apache-2.0 */
/* The choice of a repair's next step, as a table. */
#include "partition/repair/step.h"
#include "tests/test.h"

#define ALONE .has_leader = true
#define LEADERLESS .is_replicated = true, .has_sources = true
#define LEADER LEADERLESS, .has_leader = true
#define FOLLOWER LEADER, .follows = true
#define DAMAGED .is_damaged = true, .condition = REPLICA_DAMAGED
#define INCOMPLETE .is_damaged = true, .condition = REPLICA_INCOMPLETE
#define UNFIT .is_damaged = true, .condition = REPLICA_UNFIT
#define REFUSED .failure = LOG_REFUSED
#define SYNC_FAILED .failure = LOG_FAILED, .is_final = true

static const struct row {
    enum repair_step step;
    struct repair_facts facts;
} rows[] = {
    /* A sound log is copied only for a reason, and only from a leader. */
    {REPAIR_NOTHING, {FOLLOWER}},
    {REPAIR_NOTHING, {FOLLOWER, .retries = 3}},
    {REPAIR_COPY, {FOLLOWER, .wants_copy = true}},
    {REPAIR_COPY, {FOLLOWER, DAMAGED, .wants_copy = true}},
    {REPAIR_NOTHING, {LEADER, .wants_copy = true}},
    {REPAIR_NOTHING, {LEADERLESS, .wants_copy = true}},

    /* A follower tries a copy after every three retries. */
    {REPAIR_USE_AGAIN, {FOLLOWER, REFUSED}},
    {REPAIR_USE_AGAIN, {FOLLOWER, .is_unreadable = true}},
    {REPAIR_OPEN_AGAIN, {FOLLOWER, REFUSED, .is_offline = true}},
    {REPAIR_USE_AGAIN, {FOLLOWER, REFUSED, .retries = 2}},
    {REPAIR_COPY, {FOLLOWER, REFUSED, .retries = 3}},
    {REPAIR_USE_AGAIN, {FOLLOWER, REFUSED, .retries = 4}},
    {REPAIR_COPY, {FOLLOWER, REFUSED, .retries = 7}},
    {REPAIR_USE_AGAIN, {LEADER, REFUSED, .retries = 3}},

    /* Files whose sync has failed get no retry and no patch. */
    {REPAIR_COPY, {FOLLOWER, SYNC_FAILED}},
    {REPAIR_COPY, {FOLLOWER, SYNC_FAILED, DAMAGED}},
    {REPAIR_NOTHING, {LEADER, SYNC_FAILED}},
    {REPAIR_NOTHING, {LEADER, SYNC_FAILED, DAMAGED}},

    /* Damage is patched. */
    {REPAIR_FILL, {FOLLOWER, DAMAGED}},
    {REPAIR_FILL, {LEADER, DAMAGED}},
    {REPAIR_NOTHING, {LEADERLESS, DAMAGED}},
    {REPAIR_FILL_OR_COPY, {FOLLOWER, UNFIT}},
    {REPAIR_FILL, {LEADER, UNFIT}},

    /* It is measured first if it has grown, or may last. */
    {REPAIR_OPEN_AGAIN, {FOLLOWER, DAMAGED, .wants_measure = true}},
    {REPAIR_OPEN_AGAIN, {LEADER, INCOMPLETE}},
    {REPAIR_FILL, {LEADER, INCOMPLETE, .is_measured = true}},
    {REPAIR_FILL, {LEADER, INCOMPLETE, REFUSED}},
    {REPAIR_OPEN_AGAIN, {ALONE, DAMAGED}},
    {REPAIR_NOTHING, {ALONE, DAMAGED, .is_measured = true}},
    {REPAIR_USE_AGAIN, {ALONE, DAMAGED, REFUSED}},
    {REPAIR_FILL, {ALONE, DAMAGED, .is_measured = true, .has_sources = true}},

    /* The log is lost. */
    {REPAIR_COPY, {FOLLOWER, DAMAGED, .is_offline = true}},
    {REPAIR_OPEN_AGAIN, {LEADER, DAMAGED, .is_offline = true, .was_clean = true}},
    {REPAIR_ASK_FOR_END, {LEADER, DAMAGED, .is_offline = true}},
    {REPAIR_ASK_FOR_END, {LEADER, DAMAGED, .is_offline = true, .wants_measure = true}},
};

TEST(each_row_has_its_step)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        enum repair_step step = repair_step_of(&rows[i].facts);
        if (step != rows[i].step)
            fail_msg("row %zu has step %d in place of %d", i + 1, step, rows[i].step);
    }
}
