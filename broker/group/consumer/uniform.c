/* SPDX-License-Identifier: Apache-2.0 */
/* The assignor `uniform`. It pools the topics that have the same subscribers, lets balance.c count
 * each member's share of each pool, and then picks the partitions. */
#include "base/search.h"
#include "group/consumer/balance.h"
#include "group/consumer/consumer.h"

#include "base/assertion.h"

#define NO_SHARE UINT32_MAX

struct uniform_topic {
    uint32_t pool;
    uint32_t first; /* Partition 0's index in `holders`. */
};

struct uniform_pool {
    uint32_t topic_count;
    uint32_t seen, split_to; /* While the pools are found. */
    uint32_t unowned, subscribers;
    uint32_t share; /* The last one that was made; later the last one that was dealt to. */
};

/* A share while partitions are picked. */
struct uniform_pick {
    uint32_t seen;  /* The owned partitions that were visited. */
    uint32_t given; /* The partitions that were picked so far. */
    uint32_t next;  /* In the ring of its pool's shares. */
};

struct uniform {
    const struct assignor_input *input;
    struct arena arena;
    struct balance balance;
    struct uniform_topic *topics;
    struct uniform_pool *pools;
    struct uniform_pick *picks; /* By share. */
    uint32_t *holders;          /* The share that has each partition. */
    uint32_t partition_count;
};

/* Splits each pool of which the member subscribes to only a part. */
static void split_pools(struct uniform *state, const struct assignor_member *member)
{
    for (uint32_t i = 0; i < member->topic_count; i++)
        state->pools[state->topics[member->topics[i]].pool].seen++;
    for (uint32_t i = 0; i < member->topic_count; i++) {
        struct uniform_topic *topic = &state->topics[member->topics[i]];
        struct uniform_pool *pool = &state->pools[topic->pool];
        if (pool->seen > 0) {
            bool is_whole = pool->seen == pool->topic_count;
            pool->split_to = is_whole ? topic->pool : state->balance.pool_count++;
            pool->topic_count -= pool->seen;
            state->pools[pool->split_to].topic_count += pool->seen;
            pool->seen = 0;
        }
        topic->pool = pool->split_to;
    }
}

/* Makes the member's shares, or only counts them while there is no array. */
static void add_shares(struct uniform *state, uint32_t index)
{
    const struct assignor_member *member = &state->input->members[index];
    struct balance *balance = &state->balance;
    uint32_t first = balance->share_count;
    for (uint32_t i = 0; i < member->topic_count; i++) {
        uint32_t number = state->topics[member->topics[i]].pool;
        struct uniform_pool *pool = &state->pools[number];
        uint32_t last = pool->share;
        if (last != NO_SHARE && last >= first)
            continue;
        uint32_t share = pool->share = balance->share_count++;
        if (balance->shares == NULL)
            continue;
        balance->shares[share] = (struct balance_share){.member = index, .pool = number};
        pool->subscribers++;
        state->picks[share].next = last == NO_SHARE ? share : state->picks[last].next;
        if (last != NO_SHARE)
            state->picks[last].next = share;
    }
}

/* Returns the topic's index if the member subscribes to it, and -1 if not. */
static int64_t find_subscribed(const struct assignor_input *input,
                               const struct assignor_member *member, const struct uuid *id)
{
    uint32_t at = lower_bound(i, 0, member->topic_count,
                              memcmp(&input->topics[member->topics[i]].id, id, sizeof *id) < 0);
    if (at == member->topic_count || !uuid_equals(&input->topics[member->topics[at]].id, id))
        return -1;
    return member->topics[at];
}

static void claim_previous(struct uniform *state, const struct assignor_member *member)
{
    const struct units *previous = member->previous;
    for (uint32_t at = 0, end; at < previous->count; at = end) {
        end = units_run_end(previous, at);
        int64_t index = find_subscribed(state->input, member, &previous->items[at].source);
        for (; index >= 0 && at < end; at++) {
            uint32_t partition = (uint32_t)previous->items[at].partition;
            if (partition >= state->input->topics[index].partition_count)
                continue;
            struct uniform_pool *pool = &state->pools[state->topics[index].pool];
            uint32_t *holder = &state->holders[state->topics[index].first + partition];
            if (*holder != NO_SHARE)
                continue;
            *holder = pool->share;
            state->balance.shares[pool->share].owned++;
            pool->unowned--;
        }
    }
}

static void forget_shares(struct uniform *state)
{
    state->balance.share_count = 0;
    for (uint32_t i = 0; i < state->balance.pool_count; i++)
        state->pools[i].share = NO_SHARE;
}

static bool make_pools(struct uniform *state)
{
    const struct assignor_input *input = state->input;
    state->topics = arena_allocate_array(&state->arena, input->topic_count, sizeof *state->topics);
    state->pools = arena_allocate_array(&state->arena, input->topic_count, sizeof *state->pools);
    if (state->topics == NULL || state->pools == NULL)
        return false;
    state->pools[state->balance.pool_count++].topic_count = input->topic_count;
    for (uint32_t i = 0; i < input->member_count; i++)
        split_pools(state, &input->members[i]);
    for (uint32_t i = 0; i < input->topic_count; i++) {
        uint32_t count = input->topics[i].partition_count;
        if (count > BALANCE_PARTITIONS_MAX - state->partition_count)
            return false;
        state->topics[i].first = state->partition_count;
        state->partition_count += count;
        state->pools[state->topics[i].pool].unowned += count;
    }
    return true;
}

static bool make_shares(struct uniform *state)
{
    struct balance *balance = &state->balance;
    struct arena *arena = &state->arena;
    forget_shares(state);
    for (uint32_t i = 0; i < balance->member_count; i++)
        add_shares(state, i);
    balance->shares = arena_allocate_array(arena, balance->share_count, sizeof *balance->shares);
    state->picks = arena_allocate_array(arena, balance->share_count, sizeof *state->picks);
    state->holders = arena_allocate_array(arena, state->partition_count, sizeof *state->holders);
    if (balance->shares == NULL || state->picks == NULL || state->holders == NULL)
        return false;
    for (uint32_t i = 0; i < state->partition_count; i++)
        state->holders[i] = NO_SHARE;
    forget_shares(state);
    for (uint32_t i = 0; i < balance->member_count; i++) {
        add_shares(state, i);
        claim_previous(state, &state->input->members[i]);
    }
    return true;
}

/* A first guess, which saves rounds and spreads each pool over its subscribers. The odd partitions
 * of different pools go to different members. */
static void share_unowned(struct uniform *state)
{
    for (uint32_t i = 0, turn = 0; i < state->balance.pool_count; i++) {
        struct uniform_pool *pool = &state->pools[i];
        uint32_t subscribers = pool->subscribers, odd = pool->unowned % subscribers;
        for (uint32_t k = 0; k < subscribers; k++) {
            pool->share = state->picks[pool->share].next;
            struct balance_share *share = &state->balance.shares[pool->share];
            bool gets_odd = (k + subscribers - turn % subscribers) % subscribers < odd;
            share->count = share->owned + pool->unowned / subscribers + gets_odd;
        }
        turn += odd;
    }
}

/* A share that shrinks loses partitions at even distances, so that it keeps some of each topic. */
static void release_lost(struct uniform *state)
{
    for (uint32_t i = 0; i < state->partition_count; i++) {
        if (state->holders[i] == NO_SHARE)
            continue;
        const struct balance_share *share = &state->balance.shares[state->holders[i]];
        struct uniform_pick *pick = &state->picks[state->holders[i]];
        if ((uint64_t)pick->given * share->owned < (uint64_t)++pick->seen * share->count)
            pick->given++;
        else
            state->holders[i] = NO_SHARE;
    }
}

/* Deals a pool's partitions in turn. A share that is full leaves the ring. */
static uint32_t deal(struct uniform *state, struct uniform_pool *pool)
{
    struct uniform_pick *last = &state->picks[pool->share];
    while (state->picks[last->next].given == state->balance.shares[last->next].count) {
        ASSERT(last->next != pool->share);
        last->next = state->picks[last->next].next;
    }
    pool->share = last->next;
    state->picks[pool->share].given++;
    return pool->share;
}

static bool fill_targets(struct uniform *state)
{
    const struct assignor_input *input = state->input;
    for (uint32_t i = 0; i < input->topic_count; i++) {
        for (uint32_t partition = 0; partition < input->topics[i].partition_count; partition++) {
            uint32_t share = state->holders[state->topics[i].first + partition];
            if (share == NO_SHARE)
                share = deal(state, &state->pools[state->topics[i].pool]);
            struct unit unit = {.source = input->topics[i].id, .partition = (int32_t)partition};
            if (!units_add(&input->members[state->balance.shares[share].member].target, unit))
                return false;
        }
    }
    return true;
}

static enum error assign(struct uniform *state)
{
    if (!make_pools(state) || !make_shares(state))
        return ERROR_OUT_OF_MEMORY;
    share_unowned(state);
    enum error error = balance_shares(&state->balance, &state->arena);
    if (error != ERROR_NONE)
        return error;
    release_lost(state);
    return fill_targets(state) ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

enum error consumer_assign_uniform(const struct assignor_input *input)
{
    if (input->member_count == 0 || input->topic_count == 0)
        return ERROR_NONE;
    struct uniform state = {.input = input, .balance.member_count = input->member_count};
    arena_init(&state.arena, SIZE_MAX);
    enum error error = assign(&state);
    arena_done(&state.arena);
    return error;
}
