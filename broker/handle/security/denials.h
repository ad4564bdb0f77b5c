/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the DENY rules that miss their clients because of a node's settings. Inside the monitor. */
#ifndef BROKER_HANDLE_DENIALS_H
#define BROKER_HANDLE_DENIALS_H

#include "handle/broker.h"
#include "secure/acl.h"

/* NULL, or why this node cannot match a DENY for a group against all clients that may be in it. */
const char *denial_gap(const struct broker *broker, const struct acl_rule *rule);

struct naming_difference {
    int32_t node_id;
    const char *keys; /* The settings that differ, in words. */
};

/* Whether a DENY that holds on a node with `source` may miss on some node of this cluster. */
bool denial_may_be_lost(const struct broker *broker, const struct naming *source,
                        const struct acl_rule *rule, struct naming_difference *ret_difference);

/* Whether a stored DENY depends on settings in which another node differs from this one. */
bool denials_differ(const struct broker *broker, struct naming_difference *ret_difference);

/* Whether this node reads no groups from its tokens, although another node does. */
bool denials_lack_token_groups(const struct broker *broker);

/* Adds each principal of a rule, a quota or super.users that spells a subject without its escapes:
 * once, in quotes, and after a blank. */
struct text;
void unescaped_subjects_list(const struct broker *broker, struct text *names);

#endif
