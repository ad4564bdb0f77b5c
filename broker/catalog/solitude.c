/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for other nodes, and for anything that a user has stored. */
#include "catalog/solitude.h"

#include "catalog/agreement.h"
#include "catalog/mirroring.h"
#include "catalog/notes.h"

#include <string.h>

bool solitude_has_ended(const struct catalog *catalog, int32_t node_id)
{
    uint32_t own = catalog_node_find(catalog, node_id) != NULL;
    /* The ids begin at 1, unless node.id is 0. */
    int32_t next = catalog_node_id_next(catalog);
    return catalog_node_count(catalog) > own || (next > 1 && next - 1 > node_id);
}

static void resource_note(void *is_used, struct slice name, const struct config_set *kept)
{
    (void)name;
    (void)kept;
    *(bool *)is_used = true;
}

static void mirror_note(void *is_used, const char *key, const char *value)
{
    (void)value;
    *(bool *)is_used |= strncmp(key, NOTE_MIRROR, strlen(NOTE_MIRROR)) == 0;
}

bool solitude_is_unused(const struct catalog *catalog)
{
    static const enum catalog_resource resources[] = {CATALOG_RESOURCE_NODE, CATALOG_RESOURCE_GROUP,
                                                      CATALOG_RESOURCE_ACL, CATALOG_RESOURCE_USER,
                                                      CATALOG_RESOURCE_QUOTA};
    bool is_used = agreement_has_topics(catalog);
    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++)
        catalog_resource_first(catalog, resources[i], 1, resource_note, &is_used);
    config_set_each(catalog_cluster_notes(catalog), mirror_note, &is_used);
    return !is_used;
}
