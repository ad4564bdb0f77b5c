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

struct rack_count {
    const struct catalog *catalog;
    struct racks *racks;
    bool (*has_role)(const struct catalog *catalog, int32_t node_id); /* NULL: all nodes count. */
};

static void count_node(void *context, const struct catalog_node *node)
{
    const struct rack_count *count = context;
    struct racks *racks = count->racks;
    bool counts =
        !node->draining && (count->has_role == NULL || count->has_role(count->catalog, node->id));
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

void racks_read(const struct catalog *catalog, struct racks *ret_racks)
{
    ret_racks->count = ret_racks->unnamed = 0;
    catalog_node_each(catalog, count_node,
                      &(struct rack_count){catalog, ret_racks, roles_is_broker});
}

void racks_read_for_voters(const struct catalog *catalog, struct racks *ret_racks)
{
    struct rack_count count = {catalog, ret_racks,
                               roles_brokers_vote(catalog) ? NULL : roles_is_controller};
    ret_racks->count = ret_racks->unnamed = 0;
    catalog_node_each(catalog, count_node, &count);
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
