/* SPDX-License-Identifier: Apache-2.0 */
/* The features (KIP-584) that clients and Kafka's tools see, with the levels that this release has.
 * Kafka's own are at their newest level, some only from a certain metadata level on.
 * The level of topicfs.version is the
 * cluster's metadata level (catalog.h): the controller raises it by itself once every node supports
 * the next one. */
#ifndef BROKER_HANDLE_FEATURE_TABLE_H
#define BROKER_HANDLE_FEATURE_TABLE_H

#include "catalog/catalog.h"

struct feature {
    const char *name;
    int16_t level_min; /* Inclusive, both. */
    int16_t level_max;
    int16_t since;         /* The feature is off below this metadata level. */
    int16_t earlier_level; /* Unless it is 0, it holds below CATALOG_LEVEL_KAFKA_4_4. */
};

extern const struct feature features[];
extern const uint32_t feature_count;

/* NULL: not known. */
const struct feature *feature_find(struct slice name);

/* The level in force; 0: the nodes have not agreed to one yet. */
int16_t feature_level(const struct feature *feature, const struct catalog *catalog);

#endif
