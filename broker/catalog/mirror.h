/* SPDX-License-Identifier: Apache-2.0 */
/* A catalog that shows what another cluster says of itself. No command is applied to it, so the
 * rules of the quorum do not hold: epochs may fall, names may collide, and a leader need not be a
 * known node. Each call tells the watchers if it changed something. The only error is
 * OUT_OF_MEMORY. Inside the monitor. */
#ifndef BROKER_CATALOG_MIRROR_H
#define BROKER_CATALOG_MIRROR_H

#include "catalog/catalog.h"

enum error catalog_mirror_node(struct catalog *catalog, const struct catalog_node *node);
/* Accepts an unknown id. */
void catalog_mirror_node_remove(struct catalog *catalog, int32_t id);

struct reported_topic {
    struct slice name; /* A valid one. */
    struct uuid id;
    bool is_internal;
    int64_t seen_ms;          /* Wall clock; it stands in for the time of creation. */
    uint32_t partition_count; /* From 1 to CATALOG_TOPIC_PARTITIONS_MAX. */
    /* `partition` holds the present state, or no leader and no replica if it is new. */
    void (*update)(void *context, struct catalog_partition *partition);
    void *context;
};

/* Adds the topic, or updates its partitions and adds those that are new. A known name must come
 * with its id. After an error some partitions may be updated. */
enum error catalog_mirror_topic(struct catalog *catalog, const struct reported_topic *topic);
void catalog_mirror_topic_remove(struct catalog *catalog, const struct catalog_topic *topic);

/* Replaces the settings of a topic or a group. Takes `config` in every case; NULL removes them. The
 * settings of an unknown topic are dropped. */
enum error catalog_mirror_config(struct catalog *catalog, enum catalog_resource resource,
                                 struct slice name, struct config_set *config);

/* Tells the watchers `applied`: a set of changes is complete. */
void catalog_mirror_commit(struct catalog *catalog);

#endif
