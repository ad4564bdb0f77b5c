/* SPDX-License-Identifier: Apache-2.0 */
/* Whenever writes are refused for longer than a failover, every running node's health says so.
 *
 * The check looks into the leaders to learn whether writes are refused, and reads what the
 * product's own health code writes. It draws no random number and changes nothing. */
#include "sim/cluster.h"

#include "health/lines_text.h"
#include "partition/replica.h"
#include "sim/process_memory.h"

#include <string.h>

enum {
    /* A session of 3 s, an election, and heartbeats that are lost and sent again. */
    FAILOVER_MS = 8000,
    READ_AFTER_MS =
        1500, /* Of that time. Reading health at every step would triple a seed's cost. */
    /* A leader reports records that wait after two sessions; then the news has to travel. */
    NOT_COMMITTED_MS = 6000 + FAILOVER_MS,
    METADATA = CLUSTER_PARTITIONS /* The index for writes to the metadata log. */
};

/* "node down" and "under-replicated" are missing: they do not say that writes are refused. */
static const char *const refusals[] = {
    "no majority:", "no controller:", "no lease:",       "stale metadata:",
    "fenced:",      "offline:",       "writes refused:", NULL};

bool cluster_health_says(struct cluster_node *node, const char *const *beginnings)
{
    struct text text = {0};
    bool found = false;
    uint32_t before = process_memory_select(cluster_node_process(node));
    health_write(&text, &node->core.broker, HEALTH_PARTITIONS_MAX);
    if (text.failed)
        cluster_fail(node->cluster, "node %u has no health", node->number);
    for (const char *line = text.bytes; *line != '\0'; line = strchr(line, '\n') + 1)
        for (size_t i = 0; beginnings[i] != NULL; i++)
            found = found || strncmp(line, beginnings[i], strlen(beginnings[i])) == 0;
    text_done(&text);
    (void)process_memory_select(before);
    return found;
}

static bool runs(const struct cluster_node *node)
{
    return node->state >= NODE_STARTING && core_is_open(&node->core) && !node->dead &&
           !simulated_network_is_paused(node->cluster->network, node->number);
}

static bool takes_appends(const struct partition *partition)
{
    return partition != NULL && partition_leads(partition) &&
           partition_table_is_leased(partition->table) && !partition->table->full &&
           !partition_log_is_stopped(partition) &&
           partition_isr_size(partition) >= partition_min_insync(partition);
}

/* How long health may be silent about the partition as it is now; 0: writes go on. */
static int64_t partition_patience_ms(struct cluster *cluster, int32_t index)
{
    bool exists = false;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        const struct catalog_topic *topic = runs(node) ? cluster_topic(node->catalog) : NULL;
        if (topic == NULL)
            continue;
        if (topic->deleted_ms != 0)
            return 0;
        exists = true;
        const struct partition *partition = cluster_replica(node, index);
        if (!takes_appends(partition))
            continue;
        bool moved = partition->high_watermark != cluster->health.high_watermarks[index];
        cluster->health.high_watermarks[index] = partition->high_watermark;
        bool waits =
            partition->log != NULL && partition->high_watermark < log_end_offset(partition->log);
        return waits && !moved ? NOT_COMMITTED_MS : 0;
    }
    return exists ? FAILOVER_MS : 0;
}

static int64_t metadata_patience_ms(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (node->state >= NODE_STARTING && !simulated_network_is_paused(cluster->network, i) &&
            quorum_leads(&node->quorum.quorum))
            return 0;
    }
    return FAILOVER_MS;
}

static void node_check(struct cluster_node *node, const int64_t *patience_ms)
{
    int64_t now_ms = cluster_now_ms(node->cluster);
    bool due = false;
    for (int32_t i = 0; i <= METADATA; i++)
        due = due ||
              (node->silent_since_ms[i] != 0 && now_ms - node->silent_since_ms[i] >= READ_AFTER_MS);
    bool silent = runs(node) && !(due && cluster_health_says(node, refusals));
    for (int32_t i = 0; i <= METADATA; i++) {
        int64_t *since_ms = &node->silent_since_ms[i];
        if (!silent || patience_ms[i] == 0)
            *since_ms = 0;
        else if (*since_ms == 0)
            *since_ms = now_ms;
        if (*since_ms == 0 || now_ms - *since_ms <= patience_ms[i])
            continue;
        if (node->cluster->verbose)
            cluster_tell(node->cluster);
        if (i == METADATA)
            cluster_fail(node->cluster,
                         "no node leads the quorum, and the health of node %d does not say so",
                         node->founding.node_id);
        cluster_fail(node->cluster,
                     "t-%d refuses writes, and the health of node %d does not say so", i,
                     node->founding.node_id);
    }
}

static int64_t controller_term(struct cluster *cluster)
{
    int32_t slot = cluster_controller(cluster);
    return slot < 0 ? cluster->health.term : quorum_term(&cluster->nodes[slot].quorum.quorum);
}

/* Faults may follow each other so that every failover is cut short. The time counts anew with each
 * controller that takes office, and when writes are refused in another way. */
static void restart_clocks(struct cluster *cluster, const int64_t *patience_ms)
{
    struct cluster_health *health = &cluster->health;
    int64_t term = controller_term(cluster);
    for (int32_t i = 0; i <= METADATA; i++) {
        bool anew = term != health->term || patience_ms[i] != health->patience_ms[i];
        for (uint32_t k = 0; anew && k < cluster->node_count; k++)
            cluster->nodes[k].silent_since_ms[i] = 0;
        health->patience_ms[i] = patience_ms[i];
    }
    health->term = term;
}

void cluster_health_check(struct cluster *cluster)
{
    int64_t patience_ms[METADATA + 1];
    for (int32_t i = 0; i <= METADATA; i++)
        patience_ms[i] =
            i == METADATA ? metadata_patience_ms(cluster) : partition_patience_ms(cluster, i);
    restart_clocks(cluster, patience_ms);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        node_check(&cluster->nodes[i], patience_ms);
}
