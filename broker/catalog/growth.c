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

struct fit {
    const struct catalog *catalog;
    uint32_t brokers;
    bool holds;
};

static bool topic_fits(void *context, const struct catalog_topic *topic)
{
    struct fit *fit = context;
    struct catalog_partition partition;
    fit->holds = survivors_replicas_owed(fit->catalog, topic) <= fit->brokers;
    for (int32_t i = 0; fit->holds && catalog_partition_find(fit->catalog, topic, i, &partition);
         i++)
        fit->holds = partition.replica_count <= fit->brokers;
    return fit->holds;
}

bool growth_fits_few_brokers(const struct catalog *catalog)
{
    struct fit fit = {.catalog = catalog, .brokers = roles_broker_count(catalog), .holds = true};
    if (fit.brokers >= GROWTH_BROKERS)
        return false;
    catalog_held_each(catalog, topic_fits, &fit);
    return fit.holds;
}

bool growth_is_ahead(const struct catalog *catalog)
{
    return config_set_get(catalog_node_config(catalog, -1), GROWTH_FACTOR_KEY) == NULL &&
           growth_fits_few_brokers(catalog);
}

struct own_factor {
    const struct catalog *catalog;
    bool is_found;
};

static void own_factor_find(void *context, const struct catalog_node *node)
{
    struct own_factor *own = context;
    int roles = roles_of(own->catalog, node->id) & (ROLES_OWN_DEFAULTS | ROLES_ONLY_MINIMUM);
    own->is_found |= roles == ROLES_OWN_DEFAULTS;
}

int64_t growth_default_factor(const struct catalog *catalog, const struct config_set *config)
{
    struct own_factor own = {.catalog = catalog};
    catalog_node_each(catalog, own_factor_find, &own);
    if (own.is_found || config_set_get(config, GROWTH_FACTOR_KEY) != NULL ||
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
