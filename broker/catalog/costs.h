/* SPDX-License-Identifier: Apache-2.0 */
/* What the catalog costs in memory on every node, and what proposed commands will add. The
 * figures depend only on the image, so each node can compute them for any other. Inside the
 * monitor. */
#ifndef BROKER_CATALOG_COSTS_H
#define BROKER_CATALOG_COSTS_H

#include "catalog/catalog.h"

struct catalog_cost {
    int64_t topic_bytes;    /* Topics and partitions, without their replicas. */
    int64_t metadata_bytes; /* Settings, users, rules, quotas and notes. */
    int64_t replicas;       /* Of one node. */
};

/* In place of a node's id: as many replicas as any node can have. That needs no counting. */
enum { COST_OF_ANY_NODE = -1 };

/* The image, with the trash. The replicas are those of COST_OF_ANY_NODE. */
struct catalog_cost catalog_cost_held(const struct catalog *catalog);

/* What the command would add if it were applied now. No figure is negative. */
struct catalog_cost catalog_cost_of(const struct catalog *catalog,
                                    const struct catalog_command *command, int32_t node_id);

/* False: an encoded command is of a kind that adds nothing, or that is never refused. */
bool catalog_command_may_cost(const uint8_t *bytes, size_t size);

/* Sets the command's cost aside until catalog_proposal_complete. OUT_OF_MEMORY. */
enum error catalog_cost_claim(struct catalog *catalog, const struct catalog_command *command,
                              const struct catalog_proposal *proposal);
struct catalog_cost catalog_cost_claimed(const struct catalog *catalog, int32_t node_id);
/* Whether an earlier attempt of the command has a claim. */
bool catalog_cost_is_claimed(const struct catalog *catalog, const struct uuid *command_id);

static inline struct catalog_cost catalog_cost_sum(struct catalog_cost a, struct catalog_cost b)
{
    return (struct catalog_cost){a.topic_bytes + b.topic_bytes, a.metadata_bytes + b.metadata_bytes,
                                 a.replicas + b.replicas};
}

#endif
