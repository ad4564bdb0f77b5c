/* SPDX-License-Identifier: Apache-2.0 */
/* The owner of a lane, and when it may free it. */
#include "replicate/engine/lane.h"
#include "tests/test.h"

#include <sched.h>

struct owner {
    struct lane lane;
    atomic_int runs;
    atomic_bool asks; /* The owner is about to ask whether the job ended. */
    atomic_bool woke; /* `wake` is over. */
};

static enum error run(struct lane *lane)
{
    atomic_fetch_add(&((struct owner *)lane->context)->runs, 1);
    return ERROR_NONE;
}

/* Gives the owner every chance to go on before this is over. */
static void wake(void *context)
{
    struct owner *owner = context;
    while (!atomic_load(&owner->asks))
        (void)sched_yield();
    for (int i = 0; i < 1000; i++)
        (void)sched_yield();
    atomic_store(&owner->woke, true);
}

/* The owner frees the lane as soon as its job ended: nothing may touch it from then on. */
TEST(a_job_has_ended_when_its_wake_is_over)
{
    struct monitor *monitor;
    assert_int_equal(monitor_new(1, NULL, NULL, &monitor), ERROR_NONE);
    struct owner owner = {.lane = {.monitor = monitor,
                                   .executor = monitor_executor(monitor),
                                   .what = "a job",
                                   .run = run,
                                   .wake = wake}};
    owner.lane.context = &owner;
    for (int i = 1; i <= 20; i++) {
        atomic_store(&owner.asks, false);
        atomic_store(&owner.woke, false);
        lane_start(&owner.lane);
        atomic_store(&owner.asks, true);
        while (!lane_ended(&owner.lane))
            (void)sched_yield();
        assert_true(atomic_load(&owner.woke));
        assert_int_equal(atomic_load(&owner.runs), i);
        assert_false(lane_ended(&owner.lane));
    }
    monitor_free(monitor);
}
