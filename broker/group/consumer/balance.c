/* SPDX-License-Identifier: Apache-2.0 */
/* A minimum-cost flow. Members and pools are the nodes. A partition moves along a path on which
 * each member gives one to a pool and the next member takes one from that pool:
 *
 *   loaded member -> pool -> member -> pool -> idle member
 *
 * A round finds the cheapest path to every node, and then moves partitions along all paths that
 * gain. Moves along cheapest paths leave no cycle that gains, so the result is optimal when no path
 * gains. Loads are first compared by their high bits alone, which lets a round move many. */
#include "group/consumer/balance.h"

#include "base/assertion.h"

/* Any difference in load outweighs all owned partitions that a path can take away, and one of these
 * outweighs the path's length. */
#define COST_OF_LOAD ((int64_t)1 << 38)
#define COST_OF_LOSS ((int64_t)1 << 19)
#define UNREACHED INT64_MAX

/* In arcs looked at. The monitor is held meanwhile. */
enum { WORK_BASE = 40 << 20, WORK_PER_SHARE = 16 };

struct flow_node {
    int64_t cost;        /* The cost of the cheapest path that ends here. */
    uint32_t first, end; /* The node's run of `arcs`. */
    uint32_t current;    /* The arcs before this one bring nothing more in this round. */
    uint32_t load;       /* A member's sum of counts. */
    bool is_queued;
};

struct flow {
    struct balance_share *shares;
    struct flow_node *nodes; /* The members, then the pools. */
    uint32_t *arcs;          /* Indexes of shares. */
    uint32_t *trail;         /* Indexes of nodes: the search's queue, then one path. */
    uint32_t member_count, node_count;
    unsigned shift; /* The low bits of loads that are ignored. */
    int64_t work_left;
};

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static struct balance_share *current_share(const struct flow *flow, uint32_t node)
{
    return &flow->shares[flow->arcs[flow->nodes[node].current]];
}

static uint32_t other_end(const struct flow *flow, const struct balance_share *share, uint32_t node)
{
    return node < flow->member_count ? flow->member_count + share->pool : share->member;
}

/* Returns how many partitions can leave the node `from` over the share at one cost. */
static uint32_t arc_room(const struct flow *flow, const struct balance_share *share, uint32_t from,
                         int64_t *ret_cost)
{
    if (from < flow->member_count) {
        bool has_spare = share->count > share->owned;
        *ret_cost = has_spare ? 1 : 1 + COST_OF_LOSS;
        return has_spare ? share->count - share->owned : share->count;
    }
    bool has_lost = share->count < share->owned;
    *ret_cost = has_lost ? 1 - COST_OF_LOSS : 1;
    return has_lost ? share->owned - share->count : UINT32_MAX;
}

static int64_t load_cost(const struct flow *flow, uint32_t load)
{
    return COST_OF_LOAD * (load >> flow->shift);
}

/* Bellman and Ford, from all members at once. False: the work is used up. */
static bool find_costs(struct flow *flow)
{
    uint32_t head = 0, queued = 0;
    for (uint32_t i = 0; i < flow->node_count; i++) {
        struct flow_node *node = &flow->nodes[i];
        node->current = node->first;
        node->is_queued = node->load > 0;
        node->cost = node->is_queued ? -load_cost(flow, node->load) : UNREACHED;
        if (node->is_queued)
            flow->trail[queued++] = i;
    }
    flow->work_left -= flow->node_count;
    for (; queued > 0 && flow->work_left > 0; queued--, head = (head + 1) % flow->node_count) {
        uint32_t from = flow->trail[head];
        struct flow_node *node = &flow->nodes[from];
        flow->work_left -= node->end - node->first;
        for (uint32_t arc = node->first; arc < node->end; arc++) {
            const struct balance_share *share = &flow->shares[flow->arcs[arc]];
            uint32_t to = other_end(flow, share, from);
            struct flow_node *next = &flow->nodes[to];
            int64_t cost;
            if (arc_room(flow, share, from, &cost) == 0 || node->cost + cost >= next->cost)
                continue;
            next->cost = node->cost + cost;
            if (!next->is_queued)
                flow->trail[(head + queued++) % flow->node_count] = to;
            next->is_queued = true;
        }
        node->is_queued = false;
    }
    return queued == 0;
}

/* Walks back from the taker to a member that gives. Returns the number of arcs; 0: no path. */
static uint32_t find_path(struct flow *flow, uint32_t taker)
{
    uint32_t length = 0;
    flow->trail[0] = taker;
    for (;; flow->work_left--) {
        uint32_t to = flow->trail[length];
        struct flow_node *node = &flow->nodes[to];
        if (node->load > 0 && node->cost == -load_cost(flow, node->load))
            return length;
        if (node->current == node->end) {
            if (length == 0)
                return 0;
            flow->nodes[flow->trail[--length]].current++;
            continue;
        }
        const struct balance_share *share = current_share(flow, to);
        uint32_t from = other_end(flow, share, to);
        int64_t cost;
        if (arc_room(flow, share, from, &cost) > 0 && flow->nodes[from].cost == node->cost - cost)
            flow->trail[++length] = from;
        else
            node->current++;
    }
}

/* Moves as many partitions as the path carries at its present cost. */
static void move_along_path(struct flow *flow, uint32_t length)
{
    struct flow_node *taker = &flow->nodes[flow->trail[0]];
    struct flow_node *giver = &flow->nodes[flow->trail[length]];
    uint32_t low_bits = (1U << flow->shift) - 1;
    uint32_t count = 1 + smaller(giver->load & low_bits, ~(taker->load + 1) & low_bits);
    for (uint32_t i = 0; i < length; i++) {
        const struct balance_share *share = current_share(flow, flow->trail[i]);
        int64_t cost;
        count = smaller(count, arc_room(flow, share, flow->trail[i + 1], &cost));
    }
    count = smaller(count, giver->load);
    ASSERT(count > 0);
    for (uint32_t i = 0; i < length; i += 2) {
        current_share(flow, flow->trail[i])->count += count;
        current_share(flow, flow->trail[i + 1])->count -= count;
    }
    taker->load += count;
    giver->load -= count;
}

/* False: nothing has moved. */
static bool run_round(struct flow *flow)
{
    bool has_moved = false;
    if (!find_costs(flow))
        return false;
    for (uint32_t i = 0; i < flow->member_count; i++) {
        const struct flow_node *taker = &flow->nodes[i];
        while (flow->work_left > 0 && taker->cost < -load_cost(flow, taker->load + 1)) {
            uint32_t length = find_path(flow, i);
            if (length == 0)
                break;
            move_along_path(flow, length);
            has_moved = true;
        }
    }
    return has_moved;
}

static void link_nodes(struct flow *flow, uint32_t share_count)
{
    struct flow_node *members = flow->nodes, *pools = flow->nodes + flow->member_count;
    for (uint32_t i = 0; i < share_count; i++) {
        const struct balance_share *share = &flow->shares[i];
        ASSERT(share->count >= share->owned);
        members[share->member].load += share->count;
        members[share->member].end++;
        pools[share->pool].end++;
    }
    for (uint32_t i = 0, next = 0; i < flow->node_count; i++) {
        flow->nodes[i].first = next;
        next += flow->nodes[i].end;
        flow->nodes[i].end = flow->nodes[i].first;
    }
    for (uint32_t i = 0; i < share_count; i++) {
        flow->arcs[members[flow->shares[i].member].end++] = i;
        flow->arcs[pools[flow->shares[i].pool].end++] = i;
    }
}

enum error balance_shares(const struct balance *balance, struct arena *arena)
{
    struct flow flow = {.shares = balance->shares,
                        .member_count = balance->member_count,
                        .node_count = balance->member_count + balance->pool_count,
                        .work_left = WORK_BASE + (int64_t)WORK_PER_SHARE * balance->share_count};
    flow.nodes = arena_allocate_array(arena, flow.node_count, sizeof *flow.nodes);
    flow.trail = arena_allocate_array(arena, flow.node_count, sizeof *flow.trail);
    flow.arcs = arena_allocate_array(arena, balance->share_count, 2 * sizeof *flow.arcs);
    if (flow.nodes == NULL || flow.trail == NULL || flow.arcs == NULL)
        return ERROR_OUT_OF_MEMORY;
    link_nodes(&flow, balance->share_count);
    uint32_t least = UINT32_MAX, most = 0;
    for (uint32_t i = 0; i < flow.member_count; i++) {
        least = smaller(least, flow.nodes[i].load);
        most = flow.nodes[i].load > most ? flow.nodes[i].load : most;
    }
    while (most > least && (most - least) >> flow.shift > 3)
        flow.shift++;
    do {
        while (run_round(&flow))
            continue;
    } while (flow.shift-- > 0);
    return ERROR_NONE;
}
