/* SPDX-License-Identifier: Apache-2.0 */
/* One job at a time, again until it succeeds. */
#include "replicate/engine/lane.h"

#include "base/assertion.h"
#include "base/report.h"

enum { RETRY_MS = 500 };

static void enter(struct lane *lane)
{
    if (lane->monitor != NULL)
        monitor_enter(lane->monitor);
}

static void leave(struct lane *lane)
{
    if (lane->monitor != NULL)
        monitor_leave(lane->monitor);
}

static void end(struct lane *lane)
{
    atomic_store(&lane->ended, true);
    lane->wake(lane->context);
}

static void retry_fired(struct timer *timer)
{
    struct lane *lane = container_of(timer, struct lane, retry);
    executor_work_as(lane->executor, WORK_SYNC, &lane->work);
}

static void work_run(struct work *work)
{
    struct lane *lane = container_of(work, struct lane, work);
    lane->error = lane->run(lane);
}

static void outcome_report(struct lane *lane)
{
    bool failed = lane->error != ERROR_NONE;
    if (failed == lane->failing)
        return;
    lane->failing = failed;
    if (failed)
        report(REPORT_ERROR, "metadata_log_waits", "",
               "what=\"%s\" reason=\"%s\" lost=nothing "
               "do=\"nothing: it is tried again until the disk takes it\"",
               lane->what, error_text(lane->error));
    else
        report(REPORT_NOTICE, "metadata_log_goes_on", "", "what=\"%s\" lost=nothing", lane->what);
}

/* Inside the monitor. */
static void work_done(struct work *work)
{
    struct lane *lane = container_of(work, struct lane, work);
    outcome_report(lane);
    if (lane->error == ERROR_NONE || lane->stopping)
        end(lane);
    else
        executor_timer_start(lane->executor, &lane->retry, RETRY_MS);
}

void lane_start(struct lane *lane)
{
    ASSERT(!lane->busy);
    lane->busy = true;
    lane->work = (struct work){.run = work_run, .done = work_done};
    lane->retry.fire = retry_fired;
    enter(lane);
    executor_work_as(lane->executor, WORK_SYNC, &lane->work);
    leave(lane);
}

bool lane_ended(struct lane *lane)
{
    if (!lane->busy || !atomic_exchange(&lane->ended, false))
        return false;
    /* Its end may still be in `wake`, inside the monitor, and the owner may free the lane now. */
    enter(lane);
    leave(lane);
    lane->busy = false;
    return true;
}

void lane_stop(struct lane *lane)
{
    enter(lane);
    lane->stopping = true;
    if (timer_running(&lane->retry)) {
        executor_timer_stop(lane->executor, &lane->retry);
        end(lane);
    }
    leave(lane);
}
