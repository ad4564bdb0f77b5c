/* SPDX-License-Identifier: Apache-2.0 */
/* Merges the node's file with what the catalog says. */
#include "handle/config_layers.h"

#include "catalog/agreement.h"

static enum error held_merge(const struct broker *broker, struct config_set *config)
{
    struct agreement agreement;
    if (broker->caller == NULL || !agreement_is_used(broker->catalog))
        return ERROR_NONE;
    enum error error = agreement_load(broker->catalog, &agreement);
    if (error == ERROR_NONE)
        error = agreement_hold(&agreement, broker->node_id, broker->static_config, config);
    agreement_done(&agreement);
    return error;
}

enum error config_layers(const struct broker *broker, struct config_set **ret_config)
{
    struct config_set *config = config_set_new();
    enum error error = config_set_merge(config, broker->static_config);
    if (error == ERROR_NONE)
        error = held_merge(broker, config);
    if (error == ERROR_NONE)
        error = config_set_merge(config, catalog_node_config(broker->catalog, -1));
    if (error == ERROR_NONE)
        error = config_set_merge(config, catalog_node_config(broker->catalog, broker->node_id));
    if (error != ERROR_NONE) {
        config_set_free(config);
        return error;
    }
    *ret_config = config;
    return ERROR_NONE;
}
