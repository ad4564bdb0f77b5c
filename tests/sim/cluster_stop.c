/* SPDX-License-Identifier: Apache-2.0 */
/* The clean stop of a simulated node, in the daemon's order. */
#include "sim/cluster.h"

#include "sim/process_memory.h"

enum { HAND_OVER_MS = 3000, STOP_MS = 60000 };

static bool checks_memory(const struct cluster *cluster)
{
    return cluster_has_mounts(cluster) || cluster->mirroring != NULL;
}

static void handed_over(void *context, enum error error)
{
    (void)error; /* Without a controller the node stops all the same. */
    *(bool *)context = true;
}

static void engine_closed(void *context)
{
    ((struct cluster_node *)context)->has_closed_engine = true;
}

static bool has_handed_over(struct cluster_node *node)
{
    return node->has_handed_over;
}

static bool is_quiet(struct cluster_node *node)
{
    return list_empty(&node->served.requests) && core_quiet(&node->core) &&
           cluster_mount_is_closed(node);
}

static bool is_idle(struct cluster_node *node)
{
    return core_idle(&node->core) && (node->has_closed_engine || !checks_memory(node->cluster));
}

/* False: the node has died meanwhile. */
static bool run_until(struct cluster_node *node, bool (*holds)(struct cluster_node *node))
{
    struct cluster *cluster = node->cluster;
    int64_t end_ms = cluster_now_ms(cluster) + STOP_MS;
    while (cluster_node_is_up(node) && !holds(node)) {
        if (cluster_now_ms(cluster) > end_ms)
            cluster_fail(cluster, "node %u does not stop", node->number);
        cluster_run_for(cluster, 5);
    }
    return cluster_node_is_up(node);
}

/* The process ends here in any case, so this shows only whether something has leaked. */
static void memory_check(struct cluster_node *node)
{
    cluster_steward_crashed(node); /* It reads the catalog. */
    log_directory_close(node->directory);
    engine_free(node->engine);
    catalog_unwatch(node->catalog, &node->watcher);
    catalog_free(node->catalog);
    node->catalog = NULL;
    config_set_free(node->config);
    simulated_executor_run_until_idle(node->events);
    if (process_memory_blocks() != 0)
        cluster_fail(node->cluster, "node %u has stopped, and %zu blocks of memory are left",
                     node->number, process_memory_blocks());
}

static void stop_steps(struct cluster_node *node)
{
    struct core *core = &node->core;
    cluster_mount_close(node);
    if (core_hand_over(core, HAND_OVER_MS, handed_over, &node->has_handed_over) &&
        !run_until(node, has_handed_over))
        return;
    cluster_mount_close(node); /* It may have opened during the hand-over. */
    core->opened = false;      /* The port closes. */
    node->state = NODE_STARTING;
    simulated_served_cancel(&node->served);
    core_stop_requests(core);
    core_stop_cluster(core);
    simulated_caller_stop(&node->caller);
    node->raft = NULL;
    engine_close(node->engine, engine_closed, node);
    if (!run_until(node, is_quiet))
        return;
    /* As the daemon does when it leaves the monitor: answers that are posted run before the stop.
     */
    cluster_run_for(node->cluster, 1);
    if (!cluster_node_is_up(node))
        return;
    simulated_storage_guard(node->disk, false);
    core_stop(core);
    if (!run_until(node, is_idle))
        return;
    cluster_mount_free(node);
    (void)core_close(core, true); /* After an error the next start recovers. */
    if (checks_memory(node->cluster))
        memory_check(node);
}

void cluster_node_stop(struct cluster_node *node)
{
    ASSERT(node->state == NODE_SERVING);
    cluster_say(node->cluster, "node %u stops", node->number);
    uint32_t before = process_memory_select(cluster_node_process(node));
    stop_steps(node);
    (void)process_memory_select(before);
    if (cluster_node_is_up(node))
        cluster_node_crash(node, false);
}
