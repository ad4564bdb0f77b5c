/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from the nodes' notes which of them enforce the access rules. */
#include "handle/security/open_brokers.h"

#include "catalog/roles.h"
#include "handle/security/access.h"
#include "handle/security/enforcement.h"

static bool is_open(const struct broker *broker, enum open_brokers wanted, int32_t node_id)
{
    bool takes_all = wanted == OPEN_BROKERS_ALL;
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

int32_t open_broker_find(const struct broker *broker, enum open_brokers wanted)
{
    if (is_open(broker, wanted, broker->node_id))
        return broker->node_id;
    catalog_for_nodes(node, broker->catalog)
        if (is_open(broker, wanted, node->id))
            return node->id;
    return -1;
}

bool topic_is_open_to_all(const struct broker *broker, struct slice name)
{
    return access_allows_user(broker, slice_of("User:"), ACL_READ, ACL_TOPIC, name);
}

static void rule_find(void *is_found, struct slice name, const struct config_set *rules)
{
    (void)name;
    (void)rules;
    *(bool *)is_found = true;
}

bool saved_cluster_was_guarded(const struct catalog *saved)
{
    bool is_found = enforcement_is_default(saved);
    catalog_for_nodes(node, saved)
        is_found |= enforcement_is_kept(enforcement_note_of(saved, node->id).stance);
    catalog_resource_each(saved, CATALOG_RESOURCE_ACL, rule_find, &is_found);
    return is_found;
}
