/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the nodes' roles from the catalog's features. */
#include "catalog/roles.h"

#include <stdio.h>

struct slice roles_note(int32_t node_id, char name[ROLES_NOTE_BYTES])
{
    (void)snprintf(name, ROLES_NOTE_BYTES, "topicfs.roles.%d", (int)node_id);
    return slice_of(name);
}

int16_t roles_of(const struct catalog *catalog, int32_t node_id)
{
    char name[ROLES_NOTE_BYTES];
    return catalog_feature_level(catalog, roles_note(node_id, name));
}

bool roles_is_broker(const struct catalog *catalog, int32_t node_id)
{
    return (roles_of(catalog, node_id) & ROLES_CONTROLLER_ONLY) == 0;
}

bool roles_is_controller(const struct catalog *catalog, int32_t node_id)
{
    return (roles_of(catalog, node_id) & ROLES_BROKER_ONLY) == 0;
}

bool roles_takes_replicas(const struct catalog *catalog, const struct catalog_node *node)
{
    return !node->draining && roles_is_broker(catalog, node->id);
}

uint32_t roles_broker_count(const struct catalog *catalog)
{
    uint32_t count = 0;
    catalog_for_nodes(node, catalog)
        count += roles_is_broker(catalog, node->id);
    return count;
}

bool roles_brokers_vote(const struct catalog *catalog)
{
    uint32_t staying_controllers = 0;
    catalog_for_nodes(node, catalog)
        staying_controllers += !node->draining && roles_is_controller(catalog, node->id);
    return staying_controllers < 3;
}
