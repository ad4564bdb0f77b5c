/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the value that each broker shows, from the catalog alone. */
#include "catalog/unclean.h"

#include "catalog/election.h"
#include "catalog/roles.h"

#include <string.h>

bool unclean_is_default(const struct catalog *catalog)
{
    uint32_t running = 0, allowing = 0;
    catalog_for_nodes(node, catalog) {
        if (node->fenced || !roles_is_broker(catalog, node->id))
            continue;
        const char *text = config_set_get(catalog_node_config(catalog, node->id), UNCLEAN_KEY);
        if (text == NULL)
            text = config_set_get(catalog_node_config(catalog, -1), UNCLEAN_KEY);
        running++;
        allowing += text != NULL ? strcmp(text, "true") == 0
                                 : (roles_of(catalog, node->id) & ROLES_ALLOWS_UNCLEAN) != 0;
    }
    return running > 0 && allowing == running;
}

bool unclean_is_allowed(const struct catalog *catalog, const struct catalog_topic *topic)
{
    return election_unclean_enabled(topic->config, catalog_node_config(catalog, -1)) ||
           (config_set_get(topic->config, UNCLEAN_KEY) == NULL && unclean_is_default(catalog));
}
