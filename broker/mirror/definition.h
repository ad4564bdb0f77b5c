/* SPDX-License-Identifier: Apache-2.0 */
/* A mirror's settings, as the catalog keeps them in a note of the cluster. They hold no secret. */
#ifndef BROKER_MIRROR_DEFINITION_H
#define BROKER_MIRROR_DEFINITION_H

#include "base/text.h"
#include "catalog/mirroring.h"

enum { MIRRORS_MAX = 32, MIRROR_CLIENT_BYTES = 128, MIRROR_PATTERNS_BYTES = 4096 };

/* The comments give each setting's key and default. Patterns are a shell's, with commas between. A
 * name counts if one matches it, and none that begins with "!". With only such exclusions, every
 * other name counts. */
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
    /* The source had no authorizer when it was last asked, so nobody had to accept open copies. */
    bool had_open_source;
    bool is_paused_for_rules; /* The source has gained one since. */
};

bool mirror_definition_find(const struct catalog *catalog, const char *name,
                            struct mirror_definition *ret_definition);
/* The first mirror whose name is behind `name`; "" for the first of all. */
bool mirror_definition_next(const struct catalog *catalog, const char *name,
                            struct mirror_definition *ret_definition);

bool mirror_name_is_valid(struct slice name);

/* A paused mirror with the default settings. The name is valid. */
void mirror_definition_init(struct mirror_definition *definition, struct slice name);

/* Changes one setting to a typed value; an empty one stands for the default. `client` may be a path
 * in `directory`. False: `reason` has got a line, and nothing has changed. */
bool mirror_definition_set(struct mirror_definition *definition, struct slice key,
                           struct slice value, const char *directory, struct text *reason);

/* "copying", "paused" or "switched". */
const char *mirror_definition_state(const struct mirror_definition *definition);
/* A line KEY=VALUE for each setting and for the state. */
void mirror_definition_show(const struct mirror_definition *definition, struct text *text);
/* The text of its note. */
void mirror_definition_write(const struct mirror_definition *definition, struct text *text);

enum { MIRROR_KIND_BYTES = MIRROR_NAME_BYTES + 16 };

/* The cluster's note of the kind PREFIX + NAME. It borrows `ret_kind`. */
struct catalog_note mirror_note(const char *prefix, const char *name,
                                char ret_kind[MIRROR_KIND_BYTES]);

/* The patterns as a user of MirrorMaker's regular expressions means them, with * for each .* in
 * them. False: they are the same. */
bool mirror_patterns_loosen(const char *patterns, char ret_patterns[MIRROR_PATTERNS_BYTES]);

/* NULL, or why the text is no list of patterns. */
const char *mirror_patterns_problem(struct slice patterns, bool is_for_topics);
bool mirror_patterns_match(const char *patterns, struct slice name);
/* For one element of such a list, without its "!". */
bool mirror_pattern_matches(struct slice pattern, struct slice name);
bool mirror_pattern_is_name(struct slice pattern);

#endif
