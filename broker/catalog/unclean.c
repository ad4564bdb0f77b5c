/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the value that each broker shows, from the catalog alone. */
#include "catalog/unclean.h"

#include "catalog/election.h"
#include "catalog/roles.h"

#include <string.h>

struct vote {
    const struct catalog *catalog;
    uint32_t running, allowing;
};

static void node_ask(void *context, const struct catalog_node *node)
{
    struct vote *vote = context;
    if (node->fenced || !roles_is_broker(vote->catalog, node->id))
        return;
    const char *text = config_set_get(catalog_node_config(vote->catalog, node->id), UNCLEAN_KEY);
    if (text == NULL)
        text = config_set_get(catalog_node_config(vote->catalog, -1), UNCLEAN_KEY);
    vote->running++;
    vote->allowing += text != NULL
                          ? strcmp(text, "true") == 0
                          : (roles_of(vote->catalog, node->id) & ROLES_ALLOWS_UNCLEAN) != 0;
}

bool unclean_is_default(const struct catalog *catalog)
{
    struct vote vote = {.catalog = catalog};
    catalog_node_each(catalog, node_ask, &vote);
    return vote.running > 0 && vote.allowing == vote.running;
}

bool unclean_is_allowed(const struct catalog *catalog, const struct catalog_topic *topic)
{
    return election_unclean_enabled(topic->config, catalog_node_config(catalog, -1)) ||
           (config_set_get(topic->config, UNCLEAN_KEY) == NULL && unclean_is_default(catalog));
}
