/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from the nodes' notes which of them enforce the access rules. */
#include "handle/security/open_brokers.h"

#include "catalog/roles.h"
#include "handle/security/access.h"
#include "handle/security/enforcement.h"

struct open_search {
    const struct broker *broker;
    enum open_brokers wanted;
    int32_t found;
};

static bool is_open(const struct open_search *search, int32_t node_id)
{
    const struct broker *broker = search->broker;
    bool takes_all = search->wanted == OPEN_BROKERS_ALL;
    if (!roles_is_broker(broker->catalog, node_id))
        return false;
    if (node_id == broker->node_id)
        return broker->access == NULL &&
               (takes_all || !access_is_configured(broker->static_config));
    enum enforcement_stance stance = enforcement_note_of(broker->catalog, node_id).stance;
    if (stance == ENFORCEMENT_UNKNOWN) /* An older release does not tell why it is open. */
        return takes_all && enforcement_reported(broker, node_id) == NAMING_OFF;
    if (stance == ENFORCEMENT_UNSET)
        return !enforcement_is_default(broker->catalog);
    return takes_all && stance == ENFORCEMENT_OFF;
}

static void open_find(void *context, const struct catalog_node *node)
{
    struct open_search *search = context;
    if (search->found < 0 && is_open(search, node->id))
        search->found = node->id;
}

int32_t open_broker_find(const struct broker *broker, enum open_brokers wanted)
{
    struct open_search search = {.broker = broker, .wanted = wanted, .found = -1};
    if (is_open(&search, broker->node_id))
        return broker->node_id;
    catalog_node_each(broker->catalog, open_find, &search);
    return search.found;
}

bool topic_is_open_to_all(const struct broker *broker, struct slice name)
{
    return access_allows_user(broker, slice_of("User:"), ACL_READ, ACL_TOPIC, name);
}

struct guard_search {
    const struct catalog *saved;
    bool is_found;
};

static void key_find(void *context, const struct catalog_node *node)
{
    struct guard_search *search = context;
    search->is_found |= enforcement_is_kept(enforcement_note_of(search->saved, node->id).stance);
}

static void rule_find(void *context, struct slice name, const struct config_set *rules)
{
    (void)name;
    (void)rules;
    ((struct guard_search *)context)->is_found = true;
}

bool saved_cluster_was_guarded(const struct catalog *saved)
{
    struct guard_search search = {.saved = saved, .is_found = enforcement_is_default(saved)};
    catalog_node_each(saved, key_find, &search);
    catalog_resource_each(saved, CATALOG_RESOURCE_ACL, rule_find, &search);
    return search.is_found;
}
