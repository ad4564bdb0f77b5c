/* SPDX-License-Identifier: Apache-2.0 */
/* Counts nodes by rack. */
#include "catalog/racks.h"

#include "catalog/roles.h"

#include <string.h>

static int32_t index_of_name(const struct racks *racks, const char *name)
{
    for (uint32_t i = 0; i < racks->count; i++) {
        if (strcmp(racks->each[i].name, name) == 0)
            return (int32_t)i;
    }
    return -1;
}

/* Without `has_role` all nodes count. */
static void racks_count(const struct catalog *catalog,
                        bool (*has_role)(const struct catalog *catalog, int32_t node_id),
                        struct racks *racks)
{
    racks->count = racks->unnamed = 0;
    catalog_for_nodes(node, catalog) {
        bool counts = !node->draining && (has_role == NULL || has_role(catalog, node->id));
        int32_t index = index_of_name(racks, node->rack);
        if (index < 0 && node->rack[0] != '\0' && racks->count < RACKS_MAX) {
            index = (int32_t)racks->count++;
            racks->each[index] = (struct rack){.name = node->rack};
        }
        if (index >= 0)
            racks->each[index].nodes += counts;
        else
            racks->unnamed += counts;
    }
}

void racks_read(const struct catalog *catalog, struct racks *ret_racks)
{
    racks_count(catalog, roles_is_broker, ret_racks);
}

void racks_read_for_voters(const struct catalog *catalog, struct racks *ret_racks)
{
    racks_count(catalog, roles_brokers_vote(catalog) ? NULL : roles_is_controller, ret_racks);
}

int32_t racks_index_of(const struct racks *racks, const struct catalog *catalog, int32_t node_id)
{
    const struct catalog_node *node = catalog_node_find(catalog, node_id);
    return node == NULL ? -1 : index_of_name(racks, node->rack);
}

/* How many nodes can be chosen with at most `share` from each rack. */
static uint32_t places_with(const struct racks *racks, uint32_t share)
{
    uint32_t places = 0;
    for (uint32_t i = 0; i < racks->count; i++)
        places += racks->each[i].nodes < share ? racks->each[i].nodes : share;
    return places;
}

uint32_t racks_least_share(const struct racks *racks, uint32_t replicas)
{
    uint32_t share = 0;
    while (share < replicas && places_with(racks, share) < replicas)
        share++;
    return share;
}

bool racks_fit_voters(const struct racks *racks, uint32_t voters)
{
    return voters >= 3 && places_with(racks, (voters - 1) / 2) + racks->unnamed >= voters;
}

bool racks_are_lopsided(const struct racks *racks)
{
    return racks->count >= 2 && racks_fit_voters(racks, 3) && !racks_fit_voters(racks, 5);
}
