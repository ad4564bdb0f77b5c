/* SPDX-License-Identifier: Apache-2.0 */
/* Tells how far a node can trust its wall clock. */
#include "handle/cluster/clock_state.h"

#include "handle/broker.h"

int64_t clock_uncertainty_ms(const struct broker *broker)
{
    const struct clock_state *state = broker->clock;
    struct executor *executor = broker->executor;
    if (state == NULL)
        return 0;
    int64_t earliest_ms = executor_expiry_clock_ms(executor);
    if (earliest_ms == 0) { /* No majority has agreed, so any of the clocks may be right. */
        int64_t least_ms = 0;
        for (uint32_t i = 0; i < state->wrong_count; i++) {
            if (state->wrong[i].ahead_ms < least_ms)
                least_ms = state->wrong[i].ahead_ms;
        }
        earliest_ms = executor_system_clock_ms(executor) + least_ms;
    }
    return executor_wall_clock_ms(executor) - earliest_ms;
}

int64_t clock_earliest_ms(const struct broker *broker)
{
    int64_t wall_ms = executor_wall_clock_ms(broker->executor);
    if (broker->clock == NULL || !broker->executor->time.follows_forward)
        return wall_ms;
    int64_t uncertainty_ms = clock_uncertainty_ms(broker);
    int64_t earliest_ms = uncertainty_ms > CLOCKS_APART_MS ? wall_ms - uncertainty_ms : wall_ms;
    /* The timekeeper may not have seen a step back yet. */
    int64_t system_ms = executor_system_clock_ms(broker->executor);
    return system_ms < earliest_ms ? system_ms : earliest_ms;
}

bool clock_awaits_comparison(const struct broker *broker)
{
    int64_t system_ms = executor_system_clock_ms(broker->executor);
    return broker->clock != NULL && clock_state_ahead_ms(broker->clock, broker->node_id) == 0 &&
           system_ms - executor_wall_clock_ms(broker->executor) > CLOCKS_APART_MS;
}
