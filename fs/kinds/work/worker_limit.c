/* SPDX-License-Identifier: Apache-2.0 */
/* Reads with a limit on their time. A cancel would not do: it loses a record that `take` is
 * committing, and uses up a delivery of one that a fetch is acquiring. */
#include "fs/kinds/work/worker_state.h"

enum { OVERTIME_MS_MAX = 5000, OVERTIME_CHECK_MS = 10 };

static void limit_due(struct timer *timer)
{
    worker_serve(container_of(timer, struct worker, limit.timer));
}

void worker_limit_read(struct worker *worker, int64_t until_ms, bool defers_failure)
{
    executor_timer_stop(tree_executor(worker->tree), &worker->limit.timer);
    worker->limit = (struct read_limit){.is_set = true,
                                        .defers_failure = defers_failure,
                                        .until_ms = until_ms,
                                        .timer.fire = limit_due};
}

bool worker_limit_ends_read(struct worker *worker)
{
    struct read_limit *limit = &worker->limit;
    struct executor *executor = tree_executor(worker->tree);
    if (!limit->is_set)
        return false;
    if (timer_running(&worker->shared.caution))
        return true; /* No record comes until the caller has got the last one and settled it. */
    int64_t left_ms = limit->until_ms - executor_monotonic_ms(executor);
    limit->is_over = left_ms <= 0;
    worker_queue_ask(worker);
    bool is_on_its_way = worker->current.record != NULL || worker_queue_expects_spare(worker);
    if (limit->is_over && (!is_on_its_way || -left_ms >= OVERTIME_MS_MAX))
        return true;
    executor_timer_start(executor, &limit->timer, limit->is_over ? OVERTIME_CHECK_MS : left_ms);
    return false;
}
