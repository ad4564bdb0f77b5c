/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a user's groups from the claims of an OAuth token. A path names the claim. Pure.
 *
 *   groups      realm_access.roles      "https://example.com/groups"      a.'b.c'.d */
#ifndef BROKER_SECURE_GROUPS_CLAIM_H
#define BROKER_SECURE_GROUPS_CLAIM_H

#include "config/config.h"
#include "secure/user_groups.h"

#define GROUPS_CLAIM_KEY "topicfs.oauthbearer.groups.claim"

struct jvalue;

/* The texts are the configuration's. */
struct groups_claim {
    const char *path; /* NULL: tokens give no groups. */
    const char *prefix;
    bool is_optional;
};

/* INVALID_CONFIG: the path is wrong. */
enum error groups_claim_configure(const struct config_set *config, const char *listener,
                                  struct groups_claim *ret_claim, struct failure *failure);

/* The groups have one reference, or are NULL. They are partial if the provider says that it left
 * them out. SASL_AUTHENTICATION_FAILED: the failure quotes nothing of the token. OUT_OF_MEMORY. */
enum error groups_claim_read(const struct groups_claim *claim, const struct jvalue *claims,
                             struct buffer **ret_groups, struct failure *failure);

#endif
