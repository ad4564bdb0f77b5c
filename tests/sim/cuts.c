/* SPDX-License-Identifier: Apache-2.0 */
/* Draws bad links that last, one set for each round. Checked:
 *
 *   a sound node's mount writes and commits after a few sessions, wherever a majority of nodes that
 *     all reach each other holds two replicas
 *   health names a bad link that has made a node leave
 *   a node steps back only for a link that is bad, so none does when all links are equally slow
 *   after the last round the cluster becomes whole, and has each acknowledged record once */
#include "sim/cuts.h"

#include "handle/cluster/verdict.h"
#include "handle/links/bad_links.h"
#include "health/lines_text.h"
#include "sim/process_memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    ROUNDS = 3,
    TURN_MS = 50,
    CUT_MS = 20000, /* replica.lag.time.max.ms is 30 s, and so mends nothing. */
    STALL_MS_MAX = 8000,
    /* The wrong end may be blamed first, and the successor of a sole replica compares logs. */
    SECOND_STALL_MS_MAX = 15000,
    PROBE_MS = 2000, /* The loss of large parcels may show only after a probe. */
    FLAPPING_MS = 40000,
    RELAPSES_MS_MAX = 4000, /* Further stalls in all. A flapping link is down most of the time. */
    LINGER_MS = 5000,       /* A connection may hang so long after its link has healed. */
    RELAPSE_MS = 16000,     /* A link that keeps failing counts as bad for so long. */
    LAST_SECONDS_MS = 8000, /* A leader that is cut off may lose these records with acks=1. */
    HEALING_MS = 120000
};

enum harm { HARM_CUT, HARM_ONE_WAY, HARM_BLOCKED, HARM_LARGE, HARM_FLAPPING, HARMS };

/* What outlasts a round. A set of nodes has one bit for each slot. */
struct past {
    uint32_t unreached[CLUSTER_NODES]; /* The last bad links, */
    int64_t healed_ms;                 /* and when they were mended. */
    uint32_t relapsed[CLUSTER_NODES];  /* Those of them that kept failing. */
    /* These are as of the last turn. */
    uint32_t stepped_back;
    uint32_t leaders[CLUSTER_PARTITIONS];
    bool was_alone[CLUSTER_PARTITIONS]; /* Its leader reached no follower that was in sync. */
};

struct cuts {
    struct cluster *cluster;
    struct cut_mounts *mounts;
    struct past past;
    /* The rest is about the current round. */
    enum harm harm;
    bool is_second;      /* It began before the cluster had recovered. */
    uint32_t controller; /* As of its start. */
    uint32_t resting;    /* They had stepped back before it. */
    uint32_t unreached[CLUSTER_NODES];
    int64_t excused_ms[CLUSTER_NODES][CUTS_TARGETS];
    int64_t flap_ms;
    char state[192]; /* As changes_say has printed it last. */
};

void cluster_cuts_configure(struct cluster_node *node)
{
    const char *const rows[][2] = {{"min.insync.replicas", cuts_min_insync(node->cluster->seed)}};
    if (seed_has_cuts(node->cluster->seed))
        cluster_node_configure(node, rows, 1);
}

/* ---- sets of nodes ---- */

static bool has(uint32_t set, uint32_t slot)
{
    return (set >> slot & 1) != 0;
}

static uint32_t size_of(uint32_t set)
{
    return (uint32_t)__builtin_popcount(set);
}

static uint32_t set_of(const struct cluster *cluster, const int32_t *ids, uint32_t count)
{
    uint32_t set = 0;
    for (uint32_t i = 0; i < count; i++)
        set |= ids[i] < 0 ? 0 : 1U << cluster->slots[ids[i]];
    return set;
}

static const struct catalog *newest_catalog(const struct cluster *cluster)
{
    const struct catalog *newest = cluster->nodes[0].catalog;
    for (uint32_t i = 1; i < cluster->node_count; i++)
        if (catalog_applied_index(cluster->nodes[i].catalog) > catalog_applied_index(newest))
            newest = cluster->nodes[i].catalog;
    return newest;
}

static struct catalog_partition partition_of(const struct cluster *cluster, int32_t target)
{
    const struct catalog *catalog = newest_catalog(cluster);
    struct catalog_partition found;
    bool is_coordinator = target == CUTS_COORDINATOR;
    const struct catalog_topic *topic =
        catalog_topic_find(catalog, slice_of(is_coordinator ? "__consumer_offsets" : "t"));
    if (topic == NULL ||
        !catalog_partition_find(catalog, topic, is_coordinator ? 0 : target, &found))
        cluster_fail(cluster, "target %d does not exist", target);
    return found;
}

static uint32_t fenced_nodes(const struct cluster *cluster)
{
    const struct catalog *catalog = newest_catalog(cluster);
    uint32_t set = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        set |= (uint32_t)catalog_node_find(catalog, cluster->nodes[i].founding.node_id)->fenced
               << i;
    return set;
}

static uint32_t stepped_back_nodes(const struct cluster *cluster)
{
    uint32_t set = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        set |=
            (uint32_t)verdict_of(node->core.broker.cluster_view, node->founding.node_id).steps_back
            << i;
    }
    return set;
}

/* A controller that reaches a majority stays in office, so no other majority can act. */
static bool majority_holds_two(const struct cuts *cuts, uint32_t member, uint32_t replicas)
{
    uint32_t count = cuts->cluster->node_count;
    int32_t controller = cluster_controller(cuts->cluster);
    uint32_t members = 1U << member | (controller < 0 ? 0 : 1U << controller);
    for (uint32_t set = 0; set < 1U << count; set++) {
        bool holds =
            (set & members) == members && 2 * size_of(set) > count && size_of(set & replicas) >= 2;
        for (uint32_t i = 0; i < count; i++)
            holds = holds && !(has(set, i) && (cuts->unreached[i] & set) != 0);
        if (holds)
            return true;
    }
    return false;
}

/* ---- faults ---- */

static void link_harm(struct cuts *cuts, uint32_t one, uint32_t other)
{
    static const char *const texts[] = {"is cut", "is cut one way", "takes no connections",
                                        "loses large parcels", "flaps"};
    struct simulated_network *network = cuts->cluster->network;
    uint32_t ends[] = {one, other, one};
    cluster_say(cuts->cluster, "the link from %u to %u %s", one, other, texts[cuts->harm]);
    for (int i = 0; i < 2; i++) {
        cuts->unreached[ends[i]] |= 1U << ends[i + 1];
        if (cuts->harm == HARM_CUT || (cuts->harm == HARM_ONE_WAY && i == 0))
            simulated_network_cut(network, ends[i], ends[i + 1], true);
        else if (cuts->harm == HARM_BLOCKED && i == 0)
            simulated_network_block(network, one, other);
        else if (cuts->harm == HARM_LARGE)
            simulated_network_limit(network, ends[i], ends[i + 1], CUTS_PARCEL_BYTES_MAX);
    }
}

/* One link, a node's links to some or all of its peers, or two links that share no node. */
static void links_harm(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    struct random *random = &cluster->random;
    uint32_t order[CLUSTER_NODES] = {0}, count = cluster->node_count;
    for (uint32_t i = 1; i < count; i++) {
        uint64_t place = random_below(random, i + 1);
        order[i] = order[place];
        order[place] = i;
    }
    uint64_t shape = random_below(random, count == 3 ? 3 : 4);
    int64_t peers = shape == 2 ? random_between(random, 2, count - 1) : 1;
    bool is_incoming = random_chance(random, 1, 2);
    int32_t controller = cluster_controller(cluster);
    cuts->controller = controller < 0 ? 0 : 1U << controller;
    cuts->resting = stepped_back_nodes(cluster);
    cuts->is_second =
        cuts->resting != 0 || !cluster_is_whole(cluster) || cut_mounts_wait(cuts->mounts, 1000);
    cuts->harm = (enum harm)random_below(random, HARMS);
    for (int64_t i = 1; i <= peers; i++)
        link_harm(cuts, order[is_incoming ? i : 0], order[is_incoming ? 0 : i]);
    if (shape == 3)
        link_harm(cuts, order[2], order[3]);
}

static void links_flap(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    if (cuts->harm != HARM_FLAPPING || cluster_now_ms(cluster) < cuts->flap_ms)
        return;
    int64_t down_ms = random_between(&cluster->random, 2000, 5000);
    cuts->flap_ms = cluster_now_ms(cluster) + down_ms + random_between(&cluster->random, 500, 2000);
    cluster_say(cluster, "the links are down for %" PRId64 " ms", down_ms);
    for (uint32_t from = 0; from < cluster->node_count; from++)
        for (uint32_t to = 0; to < cluster->node_count; to++)
            if (has(cuts->unreached[from], to))
                simulated_network_stall(cluster->network, from, to, down_ms);
}

/* ---- looking ---- */

/* "node 1 (node1:9092)", or at the end of a finding "node 1". */
static bool line_names(const char *line, const struct cluster_node *node)
{
    char name[24];
    (void)snprintf(name, sizeof name, "node %d", node->founding.node_id);
    return strstr(line, name) != NULL;
}

static bool health_names_link(const struct cuts *cuts, struct cluster_node *node)
{
    const struct cluster *cluster = cuts->cluster;
    struct text text = {0};
    bool found = false;
    uint32_t before = process_memory_select(cluster_node_process(node));
    health_write(&text, &node->core.broker, HEALTH_PARTITIONS_MAX);
    for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n")) != NULL;) {
        uint32_t named = 0;
        cluster_say(cluster, "health of %u: %s", node->number, line);
        for (uint32_t i = 0; strstr(line, "bad link:") == line && i < cluster->node_count; i++)
            named |= (uint32_t)line_names(line, &cluster->nodes[i]) << i;
        for (uint32_t i = 0; i < cluster->node_count; i++)
            found = found || (has(named, i) && (cuts->unreached[i] & named) != 0);
    }
    text_done(&text);
    (void)process_memory_select(before);
    return found;
}

static void changes_say(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    char state[sizeof cuts->state];
    int used =
        snprintf(state, sizeof state, "controller %d fenced %x stepped back %x; leader/ISR:",
                 cluster_controller(cluster), fenced_nodes(cluster), stepped_back_nodes(cluster));
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        struct catalog_partition partition = partition_of(cluster, i);
        used += snprintf(state + used, sizeof state - (size_t)used, " %x/%x",
                         set_of(cluster, &partition.leader, 1),
                         set_of(cluster, partition.isr, partition.isr_count));
    }
    const struct bad_links *links = bad_links_of(cluster->nodes[0].core.broker.cluster_view);
    for (uint32_t i = 0; i < links->count && i < 4; i++)
        used += snprintf(state + used, sizeof state - (size_t)used, "; ids %d-%d blame %d",
                         links->each[i].from, links->each[i].to, links->each[i].blamed_id);
    if (strcmp(state, cuts->state) != 0)
        cluster_say(cluster, "%s", state);
    memcpy(cuts->state, state, sizeof state);
}

/* A mount may wait for a leader behind a bad link while its own node is out. */
static void excuses_count(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    uint32_t out = fenced_nodes(cluster) | stepped_back_nodes(cluster);
    for (int32_t target = 0; target < CUTS_TARGETS; target++) {
        struct catalog_partition partition = partition_of(cluster, target);
        uint32_t leader = set_of(cluster, &partition.leader, 1);
        for (uint32_t slot = 0; slot < cluster->node_count; slot++) {
            if ((cuts->unreached[slot] & leader) != 0 && has(out, slot))
                cuts->excused_ms[slot][target] += TURN_MS;
        }
    }
}

/* The node at the other end of the link for which this one steps back, as a set. It may be empty.
 */
static uint32_t link_named_by(const struct cluster *cluster, uint32_t slot)
{
    const struct cluster_node *node = &cluster->nodes[slot];
    struct verdict verdict = verdict_of(node->core.broker.cluster_view, node->founding.node_id);
    return verdict.steps_back && verdict.cause == VERDICT_NETWORK
               ? 1U << cluster->slots[verdict.detail]
               : 0;
}

static uint32_t lately_unreached(const struct cuts *cuts, int slot)
{
    const struct past *past = &cuts->past;
    int64_t healed_for_ms = cluster_now_ms(cuts->cluster) - past->healed_ms;
    return cuts->unreached[slot] | (healed_for_ms < LINGER_MS ? past->unreached[slot] : 0) |
           (healed_for_ms < LINGER_MS + RELAPSE_MS ? past->relapsed[slot] : 0);
}

/* A link keeps failing if it flaps, or fails again soon after the last round. */
static void links_remember(struct cuts *cuts)
{
    struct past *past = &cuts->past;
    int64_t now_ms = cluster_now_ms(cuts->cluster);
    bool was_soon = now_ms - CUT_MS - past->healed_ms < LINGER_MS + RELAPSE_MS;
    for (uint32_t i = 0; i < cuts->cluster->node_count; i++) {
        uint32_t again = was_soon ? cuts->unreached[i] & past->unreached[i] : 0;
        past->relapsed[i] = cuts->harm == HARM_FLAPPING ? cuts->unreached[i] : again;
        past->unreached[i] = cuts->unreached[i];
    }
    past->healed_ms = now_ms;
}

/* A node may rest long after its link has healed, but it may not begin to. */
static void steps_back_judge(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    uint32_t stepped_back = stepped_back_nodes(cluster);
    for (uint32_t slot = 0; slot < cluster->node_count; slot++) {
        if (has(stepped_back & ~cuts->past.stepped_back, slot) &&
            (link_named_by(cluster, slot) & lately_unreached(cuts, (int)slot)) == 0)
            cluster_fail(cluster, "node %u steps back without a bad link", slot);
    }
    cuts->past.stepped_back = stepped_back;
}

/* A leader that is fenced, or reaches no follower in sync, cannot hand its last records over. */
static void leaders_follow(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    struct past *past = &cuts->past;
    int64_t now_ms = cluster_now_ms(cluster);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        struct catalog_partition partition = partition_of(cluster, i);
        uint32_t leader = set_of(cluster, &partition.leader, 1);
        uint32_t followers = set_of(cluster, partition.isr, partition.isr_count) & ~leader;
        if (leader != past->leaders[i]) {
            if (past->was_alone[i] || (past->leaders[i] & fenced_nodes(cluster)) != 0)
                cut_mounts_excuse(cuts->mounts, i, now_ms - LAST_SECONDS_MS);
            past->leaders[i] = leader;
        }
        past->was_alone[i] =
            leader != 0 && (followers & ~lately_unreached(cuts, __builtin_ctz(leader))) == 0;
    }
}

static void look(struct cuts *cuts)
{
    if (cuts->cluster->verbose)
        changes_say(cuts);
    steps_back_judge(cuts);
    excuses_count(cuts);
    leaders_follow(cuts);
}

static void run_for(struct cuts *cuts, int64_t ms)
{
    struct cluster *cluster = cuts->cluster;
    int64_t end_ms = cluster_now_ms(cluster) + ms;
    for (int turn = 1; cluster_now_ms(cluster) < end_ms; turn++) {
        links_flap(cuts);
        cut_mounts_act(cuts->mounts);
        cluster_run_for(cluster, TURN_MS);
        look(cuts);
        if (turn % 8 == 0) {
            cluster_check(cluster);
            cluster_health_check(cluster);
        }
    }
}

/* ---- judging ---- */

/* No other replica is known to have all committed records, so none can be elected. */
static bool last_replica_is_cut_off(const struct cuts *cuts,
                                    const struct catalog_partition *partition)
{
    const struct cluster *cluster = cuts->cluster;
    uint32_t leader = set_of(cluster, &partition->leader, 1);
    uint32_t eligible = set_of(cluster, partition->isr, partition->isr_count) |
                        set_of(cluster, partition->elr, partition->elr_count);
    if (leader == 0)
        return (eligible & ~fenced_nodes(cluster)) == 0;
    return eligible == leader && cuts->unreached[__builtin_ctz(leader)] != 0 &&
           (stepped_back_nodes(cluster) & leader) != 0;
}

/* Of the two ends of a bad link, the one that the cluster has kept is sound too. */
static bool must_go_on(const struct cuts *cuts, uint32_t slot, int32_t target)
{
    struct catalog_partition partition = partition_of(cuts->cluster, target);
    uint32_t replicas = set_of(cuts->cluster, partition.replicas, partition.replica_count);
    uint32_t out = fenced_nodes(cuts->cluster) | stepped_back_nodes(cuts->cluster);
    bool is_kept =
        !has(out, slot) && (cuts->unreached[slot] & ~out) == 0 && size_of(replicas & ~out) >= 2;
    /* A controller fences the nodes that it does not reach, so it may be left as the last one. */
    bool misses_controller = (cuts->unreached[slot] & cuts->controller &
                              set_of(cuts->cluster, &partition.leader, 1)) != 0;
    if ((cuts->is_second || misses_controller) && last_replica_is_cut_off(cuts, &partition))
        return false;
    return (cuts->unreached[slot] == 0 || is_kept) && majority_holds_two(cuts, slot, replicas);
}

static int64_t stalls_judge(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    int64_t longest_ms = 0, most_ms = cuts->is_second ? SECOND_STALL_MS_MAX : STALL_MS_MAX;
    most_ms += cuts->harm == HARM_LARGE ? PROBE_MS : 0;
    for (uint32_t slot = 0; slot < cluster->node_count; slot++) {
        for (int32_t target = 0; target < CUTS_TARGETS; target++) {
            struct cut_stalls stalls = cut_mounts_stalls(cuts->mounts, slot, target);
            if (!must_go_on(cuts, slot, target))
                continue;
            longest_ms = stalls.longest_ms > longest_ms ? stalls.longest_ms : longest_ms;
            int64_t limit_ms = most_ms + cuts->excused_ms[slot][target];
            if (stalls.longest_ms <= limit_ms && stalls.sum_ms <= limit_ms + RELAPSES_MS_MAX)
                continue;
            if (cluster->verbose)
                cluster_tell(cluster);
            cluster_fail(
                cluster,
                "the mount of node %u waits %" PRId64 " ms for %s %d, and %" PRId64 " ms in all",
                slot, stalls.longest_ms, target == CUTS_COORDINATOR ? "coordinator" : "partition",
                target % CLUSTER_PARTITIONS, stalls.sum_ms);
        }
    }
    return longest_ms;
}

/* Nobody can tell a node that reaches no other from one that is down. If the controller hears a
 * fenced node, only that node knows what it lacks. A node may also rest after an earlier round. */
static void health_judge(struct cuts *cuts)
{
    struct cluster *cluster = cuts->cluster;
    uint32_t fenced = fenced_nodes(cluster), out = fenced | stepped_back_nodes(cluster);
    uint32_t naming = 0;
    bool is_owed = false;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        uint32_t peers = size_of(cuts->unreached[i]);
        naming |= (uint32_t)health_names_link(cuts, &cluster->nodes[i]) << i;
        is_owed |= has(fenced, i) ? peers < cluster->node_count - 1
                                  : !has(cuts->resting, i) &&
                                        (link_named_by(cluster, i) & cuts->unreached[i]) != 0;
    }
    bool may_be_heard = cuts->harm != HARM_CUT;
    if (!is_owed || (may_be_heard && (naming & fenced) != 0))
        return;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!has(out | naming, i))
            cluster_fail(cluster, "the health of node %u names no bad link", i);
}

static void round_end(struct cuts *cuts)
{
    cluster_say(cuts->cluster, "the links are whole");
    cluster_faults_rest(cuts->cluster);
    *cuts = (struct cuts){.cluster = cuts->cluster, .mounts = cuts->mounts, .past = cuts->past};
    cut_mounts_begin_round(cuts->mounts);
}

/* ---- the run ---- */

static void delay_equally(struct cuts *cuts)
{
    struct network_settings *settings = simulated_network_settings(cuts->cluster->network);
    settings->delay_max_us = 1000 * random_between(&cuts->cluster->random, 20, 700);
    settings->delay_min_us = settings->delay_max_us * 3 / 4;
    cluster_say(cuts->cluster, "all links take %" PRId64 " us", settings->delay_max_us);
    run_for(cuts, CUT_MS);
    round_end(cuts);
}

/* Without `is_busy` the mounts only finish what they have begun. */
static void become_whole(struct cuts *cuts, bool is_busy)
{
    struct cluster *cluster = cuts->cluster;
    int64_t end_ms = cluster_now_ms(cluster) + HEALING_MS;
    do {
        if (cluster_now_ms(cluster) > end_ms) {
            if (cluster->verbose)
                cluster_tell(cluster);
            cluster_fail(cluster, "the cluster does not become whole");
        }
        if (is_busy)
            run_for(cuts, 1000);
        else
            cluster_run_for(cluster, 1000);
    } while (!cluster_is_whole(cluster) || stepped_back_nodes(cluster) != 0 ||
             (!is_busy && cut_mounts_wait(cuts->mounts, 0)));
}

static bool has_topic(struct cluster *cluster)
{
    return cluster_is_whole(cluster) && cluster_topic(cluster->nodes[0].catalog) != NULL &&
           cluster_clients_idle(cluster);
}

void cluster_cuts_run(struct cluster *cluster)
{
    struct cuts cuts = {.cluster = cluster, .mounts = cut_mounts_new(cluster)};
    bool has_flapped = false;
    cluster->replicated = cluster->compacted = false;
    cluster->faults = (struct cluster_faults){0};
    cluster_faults_rest(cluster);
    cluster_settle(cluster, has_topic, "the topic is not made");
    cluster_settle(cluster, cluster_clients_quiet, "a reader has no answer");
    printf(" nodes %u stalls", cluster->node_count);
    run_for(&cuts, 5000);
    if (random_chance(&cluster->random, 1, 3))
        delay_equally(&cuts);
    for (cluster->step = 0; cluster->step < ROUNDS; cluster->step++) {
        /* The next cut may find a node that still rests, or a replica that is out of sync. A link
         * that has flapped counts as bad for some time, and would be one too many. */
        if (cluster->step == 0 || has_flapped || random_chance(&cluster->random, 1, 2))
            become_whole(&cuts, true);
        run_for(&cuts, random_between(&cluster->random, 0, 6000));
        round_end(&cuts);
        links_harm(&cuts);
        has_flapped = cuts.harm == HARM_FLAPPING;
        run_for(&cuts, has_flapped ? FLAPPING_MS : CUT_MS);
        health_judge(&cuts);
        printf(" %" PRId64, stalls_judge(&cuts));
        links_remember(&cuts);
        round_end(&cuts);
    }
    become_whole(&cuts, false);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        cut_mounts_check(cuts.mounts,
                         &cluster->nodes[cluster->slots[partition_of(cluster, i).leader]], i);
    cut_mounts_free(cuts.mounts);
    printf("\n");
}
