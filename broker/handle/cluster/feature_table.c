/* SPDX-License-Identifier: Apache-2.0 */
/* The table of features. */
#include "handle/cluster/feature_table.h"

const struct feature features[] = {
    {"eligible.leader.replicas.version", 1, 1, 0},        /* KIP-966: catalog/election.h. */
    {"group.version", 0, 1, CATALOG_LEVEL_GROUP_TYPES},   /* KIP-848: consumer groups. */
    {"kraft.version", 1, 1, 0},                           /* KIP-853: members come and go. */
    {"metadata.version", 30, 30, 0},                      /* 4.3-IV0, whose behaviour this is. */
    {"share.version", 0, 1, CATALOG_LEVEL_GROUP_TYPES},   /* KIP-932: share groups. */
    {"streams.version", 0, 1, CATALOG_LEVEL_GROUP_TYPES}, /* KIP-1071: streams groups. */
    {catalog_level_feature, 1, CATALOG_LEVEL_NEWEST, 0},
    {"transaction.version", 0, 2, CATALOG_LEVEL_TRANSACTIONS}, /* KIP-890: both flows. */
};
const uint32_t feature_count = sizeof features / sizeof features[0];

const struct feature *feature_find(struct slice name)
{
    for (uint32_t i = 0; i < feature_count; i++)
        if (slice_equals_text(name, features[i].name))
            return &features[i];
    return NULL;
}

int16_t feature_level(const struct feature *feature, const struct catalog *catalog)
{
    int16_t agreed = catalog_level(catalog);
    if (strcmp(feature->name, catalog_level_feature) == 0)
        return agreed;
    return agreed < feature->since ? 0 : feature->level_max;
}
