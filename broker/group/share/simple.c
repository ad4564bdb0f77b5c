/* SPDX-License-Identifier: Apache-2.0 */
/* The assignor `simple`. It works on pools: all topics if the members have one subscription, and
 * otherwise each topic with its subscribers. Each partition of a pool gets ceil(members /
 * partitions) members. The members' counts differ by at most one, and they keep what they can. */
#include "group/share/share.h"

#include "base/assertion.h"

#include <stdlib.h>

struct taker {
    struct assignor_member *member;
    uint32_t previous_at; /* The first of its previous units that no earlier pool could have. */
    uint32_t count;       /* These two are of the current pool. */
    size_t last_taken;
};

struct place {
    const struct assignor_topic *topic;
    int32_t partition;
    uint32_t takers;
};

struct pool {
    const struct assignor_topic *topics;
    uint32_t topic_count;
    const size_t *starts; /* For each topic, its first place. One more marks the end. */
    struct place *places; /* One array for all pools. */
    struct taker **takers;
    uint32_t taker_count;
    uint32_t sharing, quota;
    size_t extras; /* So many more members get one partition above the quota. */
};

static bool give(struct pool *pool, struct taker *taker, size_t index)
{
    struct place *place = &pool->places[index];
    if (taker->count == pool->quota)
        pool->extras--;
    place->takers++;
    taker->count++;
    taker->last_taken = index;
    return units_add(&taker->member->target,
                     (struct unit){.source = place->topic->id, .partition = place->partition});
}

static int compare_topic(const void *id, const void *topic)
{
    return memcmp(id, &((const struct assignor_topic *)topic)->id, UUID_BYTES);
}

/* Gives the member more of what it had, until it has `most`. */
static bool keep(struct pool *pool, struct taker *taker, uint32_t most)
{
    const struct units *previous = taker->member->previous;
    const struct assignor_topic *last = &pool->topics[pool->topic_count - 1];
    for (; taker->previous_at < previous->count && taker->count < most; taker->previous_at++) {
        const struct unit *unit = &previous->items[taker->previous_at];
        if (compare_topic(&unit->source, last) > 0)
            break;
        const struct assignor_topic *topic =
            bsearch(&unit->source, pool->topics, pool->topic_count, sizeof *topic, compare_topic);
        if (topic == NULL || (uint32_t)unit->partition >= topic->partition_count)
            continue;
        size_t index = pool->starts[topic - pool->topics] + (size_t)unit->partition;
        if (pool->places[index].takers < pool->sharing && !give(pool, taker, index))
            return false;
    }
    return true;
}

/* Where partitions are shared the quota is one, so last_taken is all that a member has. */
static bool fill(struct pool *pool, uint32_t next)
{
    size_t index = pool->starts[0], end = pool->starts[pool->topic_count];
    for (uint32_t i = 0; i < pool->taker_count; i++) {
        while (pool->takers[i]->count < pool->quota) {
            while (pool->places[index].takers == pool->sharing)
                index++;
            if (!give(pool, pool->takers[i], index))
                return false;
        }
    }
    for (; index < end; index++) {
        for (uint32_t tried = 0; pool->places[index].takers < pool->sharing; tried++) {
            struct taker *taker = pool->takers[next++ % pool->taker_count];
            ASSERT(tried < pool->taker_count);
            if (taker->count == pool->quota && taker->last_taken != index &&
                !give(pool, taker, index))
                return false;
        }
    }
    ASSERT(pool->extras == 0);
    return true;
}

/* `turn` varies the members that get the odd partitions. */
static bool assign_pool(struct pool *pool, uint32_t turn)
{
    size_t places = pool->starts[pool->topic_count] - pool->starts[0];
    if (places == 0 || pool->taker_count == 0)
        return true;
    pool->sharing = (uint32_t)((pool->taker_count + places - 1) / places);
    pool->quota = (uint32_t)(places * pool->sharing / pool->taker_count);
    pool->extras = places * pool->sharing % pool->taker_count;
    for (uint32_t i = 0; i < pool->taker_count; i++) {
        pool->takers[i]->count = 0;
        if (!keep(pool, pool->takers[i], pool->quota))
            return false;
    }
    for (uint32_t i = 0; i < pool->taker_count && pool->extras > 0; i++) {
        if (!keep(pool, pool->takers[i], pool->quota + 1))
            return false;
    }
    return fill(pool, turn);
}

static bool assign_each_topic(const struct assignor_input *input, struct taker *takers,
                              struct pool all, struct arena *arena)
{
    /* The subscribers of all topics in one array, by a counting sort. */
    size_t *ends = arena_allocate_array(arena, input->topic_count + 1, sizeof *ends);
    if (ends == NULL)
        return false;
    for (uint32_t m = 0; m < input->member_count; m++) {
        for (uint32_t i = 0; i < input->members[m].topic_count; i++)
            ends[input->members[m].topics[i] + 1]++;
    }
    for (uint32_t t = 0; t < input->topic_count; t++)
        ends[t + 1] += ends[t];
    struct taker **sorted =
        arena_allocate_array(arena, ends[input->topic_count], sizeof(struct taker *));
    if (sorted == NULL)
        return false;
    for (uint32_t m = 0; m < input->member_count; m++) {
        for (uint32_t i = 0; i < input->members[m].topic_count; i++)
            sorted[ends[input->members[m].topics[i]]++] = &takers[m];
    }
    for (uint32_t t = 0; t < input->topic_count; t++) {
        size_t first = t == 0 ? 0 : ends[t - 1];
        struct pool pool = {.topics = &all.topics[t],
                            .topic_count = 1,
                            .starts = &all.starts[t],
                            .places = all.places,
                            .takers = &sorted[first],
                            .taker_count = (uint32_t)(ends[t] - first)};
        if (!assign_pool(&pool, t))
            return false;
    }
    return true;
}

static bool assign(const struct assignor_input *input, struct arena *arena)
{
    size_t *starts = arena_allocate_array(arena, input->topic_count + 1, sizeof *starts);
    struct taker *takers = arena_allocate_array(arena, input->member_count, sizeof *takers);
    struct pool all = {
        .topics = input->topics, .topic_count = input->topic_count, .starts = starts};
    all.takers = arena_allocate_array(arena, input->member_count, sizeof(struct taker *));
    if (starts == NULL || takers == NULL || all.takers == NULL)
        return false;
    for (uint32_t t = 0; t < input->topic_count; t++)
        starts[t + 1] = starts[t] + input->topics[t].partition_count;
    all.places = arena_allocate_array(arena, starts[input->topic_count], sizeof *all.places);
    if (all.places == NULL)
        return false;
    for (uint32_t t = 0; t < input->topic_count; t++) {
        for (uint32_t p = 0; p < input->topics[t].partition_count; p++)
            all.places[starts[t] + p] = (struct place){&input->topics[t], (int32_t)p, 0};
    }
    bool is_uniform = true;
    for (uint32_t m = 0; m < input->member_count; m++) {
        uint32_t count = input->members[m].topic_count;
        takers[m].member = &input->members[m];
        if (count > 0)
            all.takers[all.taker_count++] = &takers[m];
        is_uniform = is_uniform && (count == 0 || count == input->topic_count);
    }
    return is_uniform ? assign_pool(&all, 0) : assign_each_topic(input, takers, all, arena);
}

enum error share_assign_simple(const struct assignor_input *input)
{
    struct arena arena;
    arena_init(&arena, (size_t)1 << 30);
    bool is_assigned = assign(input, &arena);
    arena_done(&arena);
    return is_assigned ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}
