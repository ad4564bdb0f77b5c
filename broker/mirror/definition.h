/* SPDX-License-Identifier: Apache-2.0 */
/* A mirror's settings, as the catalog keeps them in a note of the cluster. They hold no secret. */
#ifndef BROKER_MIRROR_DEFINITION_H
#define BROKER_MIRROR_DEFINITION_H

#include "catalog/mirroring.h"

enum { MIRRORS_MAX = 32, MIRROR_CLIENT_BYTES = 128, MIRROR_PATTERNS_BYTES = 4096 };

/* The comments give each setting's key and default. Patterns are a shell's, with commas between. A
 * name counts if one matches it, and none that begins with "!". */
struct mirror_definition {
    char name[MIRROR_NAME_BYTES];
    char client[MIRROR_CLIENT_BYTES];         /* client: NAME.properties */
    char topics[MIRROR_PATTERNS_BYTES];       /* topics: all but internal ones */
    char groups[MIRROR_PATTERNS_BYTES];       /* groups: all */
    bool copies_schemas;                      /* schemas: true */
    bool copies_acls;                         /* acls: false */
    bool copies_quotas;                       /* quotas: false */
    int64_t bytes_per_second;                 /* rate, for each node: 0, no limit */
    int64_t lag_max_ms;                       /* lag.max.ms: 60000 */
    char cluster_id[MIRROR_CLUSTER_ID_BYTES]; /* The source's; "" until the first start. */
    bool is_paused;
    bool is_switched; /* As a whole. It only looks for late writes on the source. */
};

bool mirror_definition_find(const struct catalog *catalog, const char *name,
                            struct mirror_definition *ret_definition);
/* The first mirror whose name is behind `name`; "" for the first of all. */
bool mirror_definition_next(const struct catalog *catalog, const char *name,
                            struct mirror_definition *ret_definition);

bool mirror_patterns_match(const char *patterns, struct slice name);

#endif
