/* SPDX-License-Identifier: Apache-2.0 */
/* Who may do what: the decisions of Kafka's StandardAuthorizer.
 *
 *   super user -> allowed
 *   a rule denies it -> denied;  a rule allows it -> allowed
 *   rules on the resource, none of them for this -> denied
 *   no rule on the resource -> denied, or allowed with allow.everyone.if.no.acl.found
 *
 * The rules of a resource are those on its name, on "*" and on each prefix of its name. Names are
 * found by a hash. Prefixes are sorted and know the next shorter one that is a pattern too, so that
 * a decision looks at one place and goes up from there. The rules of a pattern are sorted by
 * principal. A rule for one of the user's groups counts like one for the user.
 *
 * Decisions share a cache, so only one thread at a time may ask. */
#ifndef BROKER_SECURE_AUTHORIZER_H
#define BROKER_SECURE_AUTHORIZER_H

#include "base/error.h"
#include "secure/acl.h"

struct authorizer;

struct authorizer *authorizer_new(void);
void authorizer_free(struct authorizer *authorizer);

/* Rules in any order, each pattern's together or not; then authorizer_sort, before the first
 * decision. Text is copied. OUT_OF_MEMORY. */
enum error authorizer_add(struct authorizer *authorizer, const struct acl_pattern *pattern,
                          const struct acl_rule *rule);
/* The same for a rule that matches nobody. Its resource still counts as one with rules. */
enum error authorizer_add_dormant(struct authorizer *authorizer, const struct acl_pattern *pattern,
                                  const struct acl_rule *rule);
enum error authorizer_sort(struct authorizer *authorizer);

/* Who asks for something. */
struct authorizer_subject {
    struct slice principal;  /* "User:ann" */
    struct slice host;       /* "10.0.0.7", "::1": spelled as by acl_rule_address. */
    const char *super_users; /* "User:root;User:admin"; may be NULL. */
    bool allows_unruled;     /* allow.everyone.if.no.acl.found */
    struct slice groups; /* See user_groups.h. If they are partial, every group's DENY applies. */
};

enum authorizer_reason {
    AUTHORIZER_SUPER_USER,
    AUTHORIZER_RULE,
    AUTHORIZER_NO_MATCH, /* No rule allows it. */
    AUTHORIZER_UNRULED,  /* The resource has no rules, and is open to everybody. */
};

struct authorizer_decision {
    bool is_allowed;
    enum authorizer_reason reason;
    /* With AUTHORIZER_RULE these two name a rule that decides. They point into the authorizer. */
    const struct acl_pattern *pattern;
    const struct acl_rule *rule;
};

struct authorizer_decision authorizer_decide(const struct authorizer *authorizer,
                                             const struct authorizer_subject *subject,
                                             enum acl_operation operation,
                                             enum acl_resource resource, struct slice name);

bool authorizer_denies_any_group(const struct authorizer *authorizer);

bool authorizer_allows(const struct authorizer *authorizer,
                       const struct authorizer_subject *subject, enum acl_operation operation,
                       enum acl_resource resource, struct slice name);

/* Whether a DENY rule applies, so that no further ALLOW rule would help. */
bool authorizer_denies(const struct authorizer *authorizer,
                       const struct authorizer_subject *subject, enum acl_operation operation,
                       enum acl_resource resource, struct slice name);

/* Whether there can be a resource of that kind for which it is allowed. */
bool authorizer_allows_some(const struct authorizer *authorizer,
                            const struct authorizer_subject *subject, enum acl_operation operation,
                            enum acl_resource resource);

#endif
