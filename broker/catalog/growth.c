/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a small cluster from one that lacks nodes. */
#include "catalog/growth.h"

#include "catalog/placement.h"
#include "catalog/roles.h"
#include "catalog/survivors.h"

bool growth_is_marked(const struct catalog *catalog)
{
    return catalog_feature_level(catalog, slice_of(GROWTH_MARK)) != 0;
}

bool growth_fits_few_brokers(const struct catalog *catalog)
{
    uint32_t brokers = roles_broker_count(catalog);
    struct catalog_partition partition;
    if (brokers >= GROWTH_BROKERS)
        return false;
    catalog_for_held(topic, catalog) {
        if (survivors_replicas_owed(catalog, topic) > brokers)
            return false;
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++)
            if (partition.replica_count > brokers)
                return false;
    }
    return true;
}

bool growth_is_ahead(const struct catalog *catalog)
{
    return config_set_get(catalog_node_config(catalog, -1), GROWTH_FACTOR_KEY) == NULL &&
           growth_fits_few_brokers(catalog);
}

int64_t growth_default_factor(const struct catalog *catalog, const struct config_set *config)
{
    bool has_own_factor = false;
    catalog_for_nodes(node, catalog) {
        int roles = roles_of(catalog, node->id) & (ROLES_OWN_DEFAULTS | ROLES_ONLY_MINIMUM);
        has_own_factor |= roles == ROLES_OWN_DEFAULTS;
    }
    if (has_own_factor || config_set_get(config, GROWTH_FACTOR_KEY) != NULL ||
        catalog_placeable_count(catalog) < GROWTH_BROKERS)
        return config_node_number(config, GROWTH_FACTOR_KEY);
    return GROWTH_BROKERS;
}

const char *growth_minimum_of(const struct catalog_topic *topic, const struct config_set *config)
{
    static const char *const keys[][2] = {
        {"__transaction_state", "transaction.state.log.min.isr"},
        {"__share_group_state", "share.coordinator.state.topic.min.isr"}};
    const char *own = config_set_get(topic->config, GROWTH_MINIMUM_KEY);
    if (own == NULL || strcmp(own, "1") != 0)
        return NULL;
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (strcmp(topic->name, keys[i][0]) == 0 && config_node_number(config, keys[i][1]) > 1)
            return config_node_value(config, keys[i][1], NULL);
    }
    return NULL;
}
