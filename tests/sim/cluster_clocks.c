/* SPDX-License-Identifier: Apache-2.0 */
/* Sets one node's clock wrong, and checks that nothing expires early. */
#include "sim/cluster_clocks.h"

#include "handle/cluster/clock_state.h"
#include "partition/replica.h"

#include <inttypes.h>
#include <stdlib.h>

void cluster_clocks_configure(struct cluster_node *node)
{
    static const char *const rows[][2] = {
        {"log.retention.check.interval.ms", "300"},
        {"log.retention.ms", "604800000"},
        {"offsets.retention.check.interval.ms", "1000"},
        {"offsets.retention.minutes", "10080"},
        {"transaction.remove.expired.transaction.cleanup.interval.ms", "1000"},
    };
    if (cluster_has_wrong_clock(node->cluster))
        cluster_node_configure(node, rows, sizeof rows / sizeof *rows);
}

static void node_check(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    const struct broker *broker = &node->core.broker;
    int64_t true_ms = cluster->clock->wall_at_zero_ms + cluster_now_ms(cluster);
    int64_t ahead_ms = executor_expiry_clock_ms(broker->executor) - true_ms;
    if (ahead_ms > 0)
        cluster_fail(cluster, "node %u expires %" PRId64 " ms early", node->number, ahead_ms);
    ahead_ms = executor_wall_clock_ms(broker->executor) - true_ms;
    if (broker->clock->is_confirmed && llabs(ahead_ms) > INT64_C(2) * CLOCKS_APART_MS)
        cluster_fail(cluster, "node %u stamps %" PRId64 " ms ahead", node->number, ahead_ms);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        const struct partition *replica = cluster_replica(node, i);
        if (replica != NULL && replica->log != NULL && log_start_offset(replica->log) > 0)
            cluster_fail(cluster, "node %u has deleted young records of t-%d", node->number, i);
    }
}

/* The simulated disks have no probe, so a clock and a bad link are the only causes. A pause, a
 * crash or a slow disk must not pass for a bad link. */
static void verdicts_check(struct cluster *cluster)
{
    bool has_bad_links = cluster->faults.cuts || cluster->faults.losses || cluster->faults.moments;
    if (cluster->has_moved_a_clock || cluster_has_wrong_clock(cluster))
        return;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        const struct verdict *verdict = &node->core.verdict.diagnosis.verdict;
        if (verdict->steps_back && !(verdict->cause == VERDICT_NETWORK && has_bad_links))
            cluster_fail(cluster, "node %u steps back without a cause", node->number);
    }
}

void cluster_clocks_act(struct cluster *cluster)
{
    static const int64_t seconds[] = {0, 8, 15, 7200, 2592000, 31536000};
    verdicts_check(cluster);
    if (!cluster_has_wrong_clock(cluster))
        return;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (core_is_open(&cluster->nodes[i].core))
            node_check(&cluster->nodes[i]);
    }
    if (cluster->step > 0 && !random_chance(&cluster->random, 1, 150))
        return;
    struct cluster_node *node = &cluster->nodes[cluster->seed % cluster->founder_count];
    int64_t ahead_s = seconds[random_below(&cluster->random, sizeof seconds / sizeof *seconds)];
    if (random_chance(&cluster->random, 1, 3))
        ahead_s = -ahead_s;
    cluster_say(cluster, "the clock of node %u is %" PRId64 " s ahead", node->number, ahead_s);
    simulated_executor_skew(node->events, ahead_s * 1000);
}
