/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the producers of all logs, and chooses those that a rebuilt state leaves out. */
#include "log/producer_budget.h"

#include "log/set_aside.h"

#include <stdatomic.h>

static _Atomic int64_t limit = INT64_MAX / PRODUCER_COST_BYTES;
static _Atomic int64_t total;
static _Atomic int64_t log_count; /* Only logs with producers. */

void producer_budget_set(int64_t bytes)
{
    int64_t count = bytes / PRODUCER_COST_BYTES;
    limit = count < PRODUCER_SHARE_MIN ? PRODUCER_SHARE_MIN : count;
}

void producer_budget_count(struct producer_state *state, uint32_t count)
{
    if (count == state->counted)
        return;
    total += (int64_t)count - state->counted;
    log_count += (count > 0) - (state->counted > 0);
    state->counted = count;
}

/* Whether `amount` is used up if the state has `count` producers, and they are its share or more.
 */
static bool has_share_of(const struct producer_state *state, int64_t count, int64_t amount)
{
    return count >= PRODUCER_SHARE_MIN && total - state->counted + count >= amount &&
           count * (log_count + (state->counted == 0)) >= amount;
}

bool producer_budget_is_tight(void)
{
    return total >= limit / 2;
}

bool producer_budget_is_crowded(const struct producer_state *state)
{
    return has_share_of(state, state->count, limit / 2);
}

bool producer_budget_is_full(const struct producer_state *state)
{
    return has_share_of(state, state->count, limit);
}

/* ---- rebuilt state ---- */

struct producers {
    producer_reader *read;
    const void *context;
    uint32_t places;
};

/* The highest offset from which on at least `count` producers have their last batch. */
static int64_t offset_of_newest(const struct producers *all, int64_t count, int64_t high)
{
    struct producer producer;
    int64_t low = 0;
    while (low < high) {
        int64_t middle = high - (high - low) / 2, found = 0;
        for (uint32_t i = 0; i < all->places; i++)
            found +=
                all->read(all->context, i, &producer) && producer_last_offset(&producer) >= middle;
        if (found >= count)
            low = middle;
        else
            high = middle - 1;
    }
    return low;
}

/* Every batch behind a recent one is recent too, whatever its own timestamp says. */
static int64_t offset_of_recent(const struct producers *all, const struct producer *newest)
{
    struct producer producer;
    int64_t first = producer_last_offset(newest);
    if (newest->last_timestamp < 0)
        return 0;
    for (uint32_t i = 0; i < all->places; i++) {
        if (all->read(all->context, i, &producer) && producer.batch_count > 0 &&
            producer.last_timestamp >= newest->last_timestamp - PRODUCER_RETRIES_OVER_MS &&
            producer_last_offset(&producer) < first)
            first = producer_last_offset(&producer);
    }
    return first;
}

int64_t producer_budget_cutoff(const struct producer_state *state, producer_reader *read,
                               const void *context, uint32_t places)
{
    const struct producers all = {read, context, places};
    struct producer producer, newest = {0};
    int64_t count = 0;
    if (!has_share_of(state, places, limit / 2))
        return 0;
    for (uint32_t i = 0; i < places; i++) {
        if (!read(context, i, &producer))
            continue;
        count++;
        if (producer_last_offset(&producer) > producer_last_offset(&newest))
            newest = producer;
    }
    if (!has_share_of(state, count, limit / 2) || newest.batch_count == 0)
        return 0;
    /* The timestamps are the clients', so they decide only between two bounds. The upper one is
     * more than a leader admits. */
    int64_t least = count < limit ? count / 2 : limit / 2, most = limit + limit / 4;
    int64_t end = producer_last_offset(&newest), recent = offset_of_recent(&all, &newest);
    int64_t lowest = count > most ? offset_of_newest(&all, most, end) : 0;
    return recent <= lowest ? lowest : offset_of_newest(&all, least, recent);
}

bool producer_is_cut_off(const struct producer *producer, int64_t cutoff)
{
    /* A snapshot does not say where a marker is. A producer with nothing else stays. */
    bool has_place = producer->batch_count > 0 || producer->marker_end > 0;
    return has_place && producer_last_offset(producer) < cutoff && producer->marker_end <= cutoff &&
           producer->transaction_start_offset < 0 && !set_aside_is_restorer(producer->id);
}

static bool table_read(const void *context, uint32_t place, struct producer *ret_producer)
{
    const struct producer *producer = (const struct producer *)context + place;
    if (producer->id == PRODUCER_ID_NONE)
        return false;
    *ret_producer = *producer;
    return true;
}

void producer_budget_shed(struct producer_state *state)
{
    if (state->count >= state->shed_count && producer_budget_is_crowded(state)) {
        producer_state_cut_off(
            state, producer_budget_cutoff(state, table_read, state->table, state->capacity));
        state->shed_count = state->count + state->count / 4;
    }
    producer_budget_count(state, state->count);
}
