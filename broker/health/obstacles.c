/* SPDX-License-Identifier: Apache-2.0 */
/* One line for each leader that has reported an obstacle. */
#include "health/obstacles.h"

#include "handle/broker.h"
#include "handle/cluster/cluster_view.h"

static const struct {
    enum write_obstacle obstacle;
    const char *finding, *remedy;
} obstacles[] = {
    {OBSTACLE_NOT_COMMITTED, "their records are not committed",
     "check the disks of the replicas and the network between them"},
    {OBSTACLE_NO_LEASE, "it has no lease", "check the network between it and the controller"},
    {OBSTACLE_DISK_FULL, "its disk is full", "free space there"},
    {OBSTACLE_STORAGE, "it cannot open, write or sync their logs", "its report says why"},
    {OBSTACLE_NOT_FENCED,
     "it does not answer, and no other node can take over because the metadata log takes no "
     "commands",
     "start it, and check the disks of the voters"},
};

static void add_obstacle(struct health_lines *lines, const struct broker *broker,
                         const struct catalog_node *node)
{
    enum write_obstacle obstacle = OBSTACLE_NONE;
    char name[CLUSTER_NODE_NAME_BYTES];
    if (node->id == broker->node_id)
        obstacle = cluster_own_obstacle(broker);
    else if (broker->cluster_view != NULL)
        obstacle = cluster_view_obstacle(broker->cluster_view, node->id);
    if (obstacle == OBSTACLE_NONE)
        return;
    struct text *finding = health_add(lines, HEALTH_WRITES_REFUSED);
    text_add(finding, "by partitions that %s leads",
             cluster_node_name(broker->catalog, node->id, name));
    for (size_t i = 0; i < sizeof obstacles / sizeof *obstacles; i++) {
        if (obstacles[i].obstacle != obstacle)
            continue;
        text_add(finding, ": %s", obstacles[i].finding);
        text_add(health_remedy(lines, "; "), "%s", obstacles[i].remedy);
        return;
    }
    text_add(health_remedy(lines, ": "), "its own %s says why",
             HEALTH_FILE(lines, "cat", ".health"));
}

void obstacles_write_health(struct health_lines *lines, const struct broker *broker)
{
    catalog_for_nodes(node, broker->catalog)
        add_obstacle(lines, broker, node);
}
