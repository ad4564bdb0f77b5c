/* SPDX-License-Identifier: Apache-2.0 */
/* A copied rule shows that the source guards its records. Its mark is "MIRROR@CLUSTER". */
#include "mirror/exposure.h"

#include "handle/security/open_brokers.h"
#include "secure/acl.h"

struct copy_search {
    const char *mirror;
    bool is_found;
};

static void rule_look(void *context, const char *rule, const char *value)
{
    struct copy_search *search = context;
    const char *mark = acl_value_mirror(value);
    (void)rule;
    search->is_found |= slice_equals_text(slice_from(mark, strcspn(mark, "@")), search->mirror);
}

static void pattern_look(void *context, struct slice pattern, const struct config_set *rules)
{
    (void)pattern;
    if (!((struct copy_search *)context)->is_found)
        config_set_each(rules, rule_look, context);
}

int32_t mirror_exposing_broker(const struct broker *broker,
                               const struct mirror_definition *definition)
{
    struct copy_search search = {.mirror = definition->name};
    int32_t node_id = definition->copies_acls ? open_broker_find(broker, OPEN_BROKERS_ALL) : -1;
    if (node_id >= 0)
        catalog_resource_each(broker->catalog, CATALOG_RESOURCE_ACL, pattern_look, &search);
    return search.is_found ? node_id : -1;
}
