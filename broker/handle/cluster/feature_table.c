/* SPDX-License-Identifier: Apache-2.0 */
/* The table of features. */
#include "handle/cluster/feature_table.h"

const struct feature features[] = {
    {"eligible.leader.replicas.version", 1, 1}, /* KIP-966: catalog/election.h. */
    {"group.version", 0, 1},                    /* KIP-848: consumer groups. */
    {"kraft.version", 1, 1},                    /* KIP-853: members come and go. */
    {"metadata.version", 30, 33},               /* 4.4-IV2, whose behaviour this is. */
    {"share.version", 0, 2},                    /* KIP-932, KIP-1191: share groups. */
    {"streams.version", 0, 1},                  /* KIP-1071: streams groups. */
    {catalog_level_feature, 1, CATALOG_LEVEL_NEWEST},
    {"transaction.version", 0, 2}, /* KIP-890: both flows. */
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
    return feature->name == catalog_level_feature ? catalog_level(catalog) : feature->level_max;
}
