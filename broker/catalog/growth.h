/* SPDX-License-Identifier: Apache-2.0 */
/* The rules for topics of a small cluster that come onto three brokers, because the cluster grows
 * (replicate/core/defaults.c) or its backup is restored. */
#ifndef BROKER_CATALOG_GROWTH_H
#define BROKER_CATALOG_GROWTH_H

#include "catalog/catalog.h"

/* The feature that is set until the topics from before the third broker have their replicas. */
#define GROWTH_MARK "topicfs.replicas"
#define GROWTH_FACTOR_KEY "default.replication.factor"
#define GROWTH_MINIMUM_KEY "min.insync.replicas"

enum { GROWTH_BROKERS = 3 };

bool growth_is_marked(const struct catalog *catalog);

/* Whether there are fewer than three brokers, and no topic has or is owed more replicas than there
 * are brokers. Such a topic shows that the cluster waits for a replacement. */
bool growth_fits_few_brokers(const struct catalog *catalog);

/* The same, and the cluster lacks the default of three brokers. Its topics had no choice of factor.
 */
bool growth_is_ahead(const struct catalog *catalog);

/* The replicas of a new topic whose creator names none, on a node with this `config`. Three brokers
 * give three replicas, also in the moment before the controller has stored that default. */
int64_t growth_default_factor(const struct catalog *catalog, const struct config_set *config);

/* A single node makes its state topics with min.insync.replicas=1. Returns the higher value that
 * the node's `config` has for such a topic; NULL for any other topic. */
const char *growth_minimum_of(const struct catalog_topic *topic, const struct config_set *config);

#endif
