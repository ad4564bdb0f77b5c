/* SPDX-License-Identifier: Apache-2.0 */
/* Held requests wait in a list, and are judged anew when the hold ends. */
#include "transaction/hold.h"

#include "base/assertion.h"
#include "transaction/state.h"

static void hold_expired(struct timer *timer)
{
    (void)transaction_hold_end(container_of(timer, struct transaction_coordinator, hold_timer));
}

void transaction_hold_begin(struct transaction_coordinator *coordinator)
{
    (void)transaction_hold_end(coordinator);
    ASSERT(list_empty(&coordinator->held)); /* No commit waits through two holds. */
    coordinator->holds = true;
    coordinator->hold_timer.fire = hold_expired;
    executor_timer_start(coordinator->options.executor, &coordinator->hold_timer,
                         TRANSACTION_HOLD_MS);
}

bool transaction_hold_end(struct transaction_coordinator *coordinator)
{
    bool held = coordinator->holds;
    coordinator->holds = false;
    executor_timer_stop(coordinator->options.executor, &coordinator->hold_timer);
    for (struct list *link; (link = list_take(&coordinator->held)) != NULL;)
        transaction_request_start(coordinator,
                                  container_of(link, struct transaction_request, link));
    return held;
}

bool transaction_commits_are_complete(const struct transaction_coordinator *coordinator)
{
    list_each(const struct transaction, transaction, &coordinator->prepared, prepared_link)
        if (transaction->record.state == TRANSACTION_PREPARE_COMMIT && !transaction->delivered)
            return false;
    return coordinator->commits_writing == 0;
}

bool transaction_shard_is_loaded(struct transaction_coordinator *coordinator, int32_t partition)
{
    (void)transaction_shard_take_up(coordinator, partition);
    return state_shards_look(&coordinator->shards, partition) == SHARD_ACTIVE;
}
