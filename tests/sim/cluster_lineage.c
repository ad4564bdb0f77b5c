/* SPDX-License-Identifier: Apache-2.0 */
/* How simulated nodes learn of a recovery, in the seeds that have one. It does what the daemon's
 * peer door and node_minority.c do, with the product's sightings and verdicts. */
#include "sim/cluster.h"

#include "replicate/core/sightings.h"
#include "replicate/recovery/changeover.h"
#include "sim/process_memory.h"

#include <stdio.h>

static void lineage_met(void *context, enum lineage_verdict verdict, const struct lineage *lineage,
                        const struct bootstrap_address *address)
{
    struct cluster_node *node = context;
    (void)address;
    if (node->dead || verdict == LINEAGE_AHEAD || verdict == LINEAGE_APART)
        return;
    if (verdict == LINEAGE_GIVEN_UP) {
        node->removed = node->given_up = true;
        cluster_node_failed(node, ERROR_BROKER_ID_NOT_REGISTERED, "it was given up");
        return;
    }
    enum error error = OUTSIDE(
        changeover_follow(simulated_storage_seam(node->disk), &node->founding, lineage, NULL));
    cluster_node_failed(node, error, "it follows the recovery, and starts again");
}

static void looked(void *context, enum error error, const struct failure *failure)
{
    struct cluster_node *node = context;
    (void)failure;
    if (error == ERROR_NONE && !node->dead)
        error = cluster_node_agreed(node);
    if (error != ERROR_NONE)
        cluster_node_failed(node, error, "start");
    else if (!node->dead)
        sightings_attend(node->sightings, &node->quorum.quorum);
}

static bool never_moved(void *context, int32_t node_id, const struct uuid *node_uuid)
{
    (void)context;
    (void)node_id;
    (void)node_uuid;
    return false;
}

void cluster_lineage_look(struct cluster_node *node, const struct bootstrap_address *addresses,
                          uint32_t count)
{
    struct sightings_options options = {
        .executor = simulated_executor_seam(node->events),
        .caller = &node->caller.base,
        .addresses = addresses,
        .address_count = count,
        .self = node->number < count ? (int32_t)node->number : -1,
        .node_id = node->founding.node_id,
        .cluster_id = node->founding.cluster_id,
        .node_uuid = node->founding.node_uuid,
        .looked = looked,
        .plausible = never_moved,
        .lineage = &node->founding.lineage,
        .lineage_met = lineage_met,
        .context = node,
    };
    node->formation.lineage = lineage_encode(&node->founding.lineage, node->lineage_bytes);
    node->sightings = sightings_new(&options);
    sightings_start(node->sightings);
}

static void ask(struct cluster_node *node, const struct cluster_node *other)
{
    char address[sizeof other->host + 8];
    if (!cluster_node_is_up(node) || node->sightings == NULL)
        return;
    (void)snprintf(address, sizeof address, "%s:%d", other->host, CLUSTER_PORT);
    uint32_t before = process_memory_select(node->number + 1);
    sightings_ask(node->sightings, slice_of(address));
    (void)process_memory_select(before);
}

bool cluster_lineage_refuses(struct cluster *cluster, uint32_t from, uint32_t to)
{
    if (cluster->disaster != DISASTER_MAJORITY || from >= cluster->node_count)
        return false;
    struct cluster_node *sender = &cluster->nodes[from];
    struct cluster_node *receiver = &cluster->nodes[to];
    if (!sender->founding.agreed || !receiver->founding.agreed ||
        lineage_judge(&sender->founding.lineage, &sender->founding.node_uuid,
                      &receiver->founding.lineage) == LINEAGE_SAME)
        return false;
    ask(sender, receiver);
    ask(receiver, sender);
    return true;
}
