/* SPDX-License-Identifier: Apache-2.0 */
/* The features (KIP-584) that clients and Kafka's tools see, with the levels that this release has.
 * Kafka's own are at their newest level. The level of topicfs.version is the cluster's metadata
 * level (catalog.h), which the controller raises by itself. */
#ifndef BROKER_HANDLE_FEATURE_TABLE_H
#define BROKER_HANDLE_FEATURE_TABLE_H

#include "catalog/catalog.h"

struct feature {
    const char *name;
    int16_t level_min; /* Inclusive, both. */
    int16_t level_max;
};

extern const struct feature features[];
extern const uint32_t feature_count;

/* NULL: not known. */
const struct feature *feature_find(struct slice name);

/* The level in force. Only a node that starts may have topicfs.version at 0. */
int16_t feature_level(const struct feature *feature, const struct catalog *catalog);

#endif
