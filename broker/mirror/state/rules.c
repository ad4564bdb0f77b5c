/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the copied access rules equal to the source's. A copied rule has the mirror's mark as its
 * value in the catalog. CreateAcls clears that value, so the operator can make a rule his own. */
#include "mirror/state/security.h"

#include "foreign/foreign.h"
#include "handle/security/acls.h"
#include "handle/security/denials.h"
#include "secure/address_range.h"
#include "secure/user_groups.h"

#include <stdio.h>
#include <stdlib.h>

struct wanted_rule {
    struct slice pattern_text, rule_text;
    struct acl_pattern pattern;
    struct acl_rule rule;
    bool range_holds; /* If it allows a range, that has effect on the source. */
    bool is_withheld;
};

static int by_text(const void *left, const void *right)
{
    const struct wanted_rule *a = left, *b = right;
    int order = slice_compare(a->pattern_text, b->pattern_text);
    return order != 0 ? order : slice_compare(a->rule_text, b->rule_text);
}

/* ---- the operator keeps his rights on the cluster ---- */

static bool principals_overlap(struct slice a, struct slice b)
{
    return slice_equals(a, b) || slice_equals_text(a, ACL_USER_TYPE "*") ||
           slice_equals_text(b, ACL_USER_TYPE "*");
}

struct operator_search {
    struct slice principal;
    bool is_found;
};

static void operator_match(void *context, const char *key, const char *mark)
{
    struct operator_search *search = context;
    struct acl_rule rule;
    if (acl_value_mirror(mark)[0] == '\0' && acl_rule_parse(slice_of(key), &rule) &&
        !acl_rule_is_dormant(&rule, mark) && rule.permission == ACL_ALLOW &&
        acl_rule_covers(&rule, ACL_ALTER) && principals_overlap(rule.principal, search->principal))
        search->is_found = true;
}

/* Whether a rule of this cluster's own lets the principal alter the cluster. */
static bool is_operator(const struct pass_run *run, struct slice principal)
{
    struct operator_search search = {.principal = principal};
    config_set_each(catalog_resource_config(run->local->catalog, CATALOG_RESOURCE_ACL,
                                            slice_of("CLUSTER LITERAL " ACL_CLUSTER_NAME)),
                    operator_match, &search);
    return search.is_found;
}

static void withhold(struct pass_run *run, struct wanted_rule *wanted, const char *reason)
{
    if (!wanted->is_withheld)
        pass_tell(run, PASS_REMARK, "the rule %.*s %.*s was not copied: %s",
                  SLICE_PRINT(wanted->pattern_text), SLICE_PRINT(wanted->rule_text), reason);
    wanted->is_withheld = true;
}

/* Without a DENY, the rules that it limits would allow more than on the source. */
static void denial_withhold(struct pass_run *run, struct wanted_rule *denial)
{
    const struct security_work *work = run->work;
    denial->is_withheld = true;
    doubt_add(&run->pass->doubts, "rules",
              "the rule %.*s %.*s was not copied: it would lock out an operator of this cluster",
              SLICE_PRINT(denial->pattern_text), SLICE_PRINT(denial->rule_text));
    if (!slice_equals_text(denial->rule.principal, ACL_USER_TYPE "*") &&
        !principal_is_group(denial->rule.principal))
        return;
    for (struct wanted_rule *other = work->wanted; other < work->wanted + work->wanted_count;
         other++)
        if (other->pattern.resource == ACL_CLUSTER && other->rule.permission == ACL_ALLOW &&
            (denial->rule.operation == ACL_ALL ||
             acl_rule_covers(&other->rule, denial->rule.operation)))
            withhold(run, other, "a DENY that limits it was not copied");
}

static void operators_protect(struct pass_run *run)
{
    const struct security_work *work = run->work;
    const struct config_set *config = run->local->static_config;
    const char *super_users = config_node_value(config, "super.users", NULL);
    /* The first rule on the cluster ends the rights that everybody has there. */
    bool needs_no_rule = config_node_boolean(config, "allow.everyone.if.no.acl.found") &&
                         (super_users == NULL || super_users[0] == '\0') &&
                         !is_operator(run, slice_of(ACL_USER_TYPE "*"));
    for (struct wanted_rule *wanted = work->wanted; wanted < work->wanted + work->wanted_count;
         wanted++) {
        const struct acl_rule *rule = &wanted->rule;
        if (wanted->pattern.resource != ACL_CLUSTER)
            continue;
        if (needs_no_rule) {
            wanted->is_withheld = true;
            pass_fail(run, ERROR_POLICY_VIOLATION,
                      "the rule %.*s %.*s would lock you out: first allow yourself ALL on the "
                      "cluster",
                      SLICE_PRINT(wanted->pattern_text), SLICE_PRINT(wanted->rule_text));
        } else if (rule->permission == ACL_DENY && is_operator(run, rule->principal) &&
                   (acl_rule_covers(rule, ACL_ALTER) || acl_rule_covers(rule, ACL_DESCRIBE))) {
            denial_withhold(run, wanted);
        }
    }
}

/* ---- writing ---- */

struct revocation {
    struct pass_run *run;
    enum acl_permission permission;
    struct slice pattern_text;
};

static void rule_revoke(void *context, const char *key, const char *mark)
{
    const struct revocation *revocation = context;
    const struct security_work *work = revocation->run->work;
    struct wanted_rule held = {.pattern_text = revocation->pattern_text,
                               .rule_text = slice_of(key)};
    if (strcmp(acl_value_mirror(mark), work->mark) != 0 ||
        !acl_rule_parse(held.rule_text, &held.rule) ||
        held.rule.permission != revocation->permission)
        return;
    const struct wanted_rule *wanted =
        bsearch(&held, work->wanted, work->wanted_count, sizeof held, by_text);
    if (wanted == NULL || wanted->is_withheld)
        pass_configure(revocation->run, CATALOG_RESOURCE_ACL, held.pattern_text,
                       &(struct catalog_pair){.key = held.rule_text}, 1);
}

static void pattern_revoke(void *context, struct slice name, const struct config_set *kept)
{
    ((struct revocation *)context)->pattern_text = name;
    config_set_each(kept, rule_revoke, context);
}

static bool rules_remove_await(struct pass_run *run, enum acl_permission removed)
{
    catalog_resource_each(run->local->catalog, CATALOG_RESOURCE_ACL, pattern_revoke,
                          &(struct revocation){.run = run, .permission = removed});
    return pass_changes_await(run);
}

/* A copied range follows its effect on the source, unless an older release has copied it. */
static void rule_add(struct pass_run *run, const struct wanted_rule *wanted)
{
    const struct security_work *work = run->work;
    char value[1 + sizeof work->mark];
    const char *effect = wanted->range_holds ? ACL_RANGE_HOLDS : ACL_RANGE_RESTS;
    const char *held = acls_value(run->local, &wanted->pattern, &wanted->rule);
    bool notes_effect = acl_rule_allows_range(&wanted->rule);
    (void)snprintf(value, sizeof value, "%s%s", notes_effect ? effect : "", work->mark);
    if (held == NULL || (acl_value_mirror(held) != held &&
                         strcmp(acl_value_mirror(held), work->mark) == 0 && held[0] != value[0]))
        pass_configure(run, CATALOG_RESOURCE_ACL, wanted->pattern_text,
                       &(struct catalog_pair){wanted->rule_text, slice_of(value)}, 1);
}

static void rules_add(struct pass_run *run, enum acl_permission added)
{
    const struct security_work *work = run->work;
    for (const struct wanted_rule *wanted = work->wanted;
         wanted < work->wanted + work->wanted_count; wanted++) {
        if (wanted->is_withheld || wanted->rule.permission != added)
            continue;
        run->pass->count++;
        rule_add(run, wanted);
    }
}

/* In between nobody may get a right that he has neither before nor after. So a DENY comes first and
 * goes last. New rules come before old ones go, since a resource without rules may be open to all.
 */
bool pass_rules_store_await(struct pass_run *run)
{
    const struct security_work *work = run->work;
    if (work->lacks_denial)
        return rules_remove_await(run, ACL_ALLOW);
    rules_add(run, ACL_ALLOW);
    return pass_changes_await(run) && rules_remove_await(run, ACL_ALLOW) &&
           rules_remove_await(run, ACL_DENY);
}

/* ---- reading ---- */

/* A gap that the source has too is no loss. An older source, or Kafka, does not tell its naming. */
static void denial_compare(struct pass_run *run, const struct acl_rule *rule,
                           const char *pattern_text, const char *rule_text)
{
    const struct security_work *work = run->work;
    const int32_t *here = run->local->naming.digests, *there = work->source_naming.digests;
    bool has_same_groups = there[NAMING_AUTHORIZER] != NAMING_UNKNOWN &&
                           here[NAMING_TOKEN_GROUPS] == there[NAMING_TOKEN_GROUPS];
    const char *gap = has_same_groups ? NULL : denial_gap(run->local, rule);
    struct naming_difference difference;
    if (denial_may_be_lost(run->local, &work->source_naming, rule, &difference))
        doubt_add(&run->pass->doubts, "rules",
                  "the rule %s %s may miss clients here: node %d differs from the source in %s",
                  pattern_text, rule_text, difference.node_id, difference.keys);
    else if (gap != NULL)
        doubt_add(&run->pass->doubts, "rules", "the rule %s %s may miss clients here: %s",
                  pattern_text, rule_text, gap);
}

/* An ALLOW rule that was removed here does not return. A DENY rule does, because this cluster may
 * only have lost it, as on an old disk. */
static void removal_check(struct pass_run *run, struct wanted_rule *wanted)
{
    const struct security_work *work = run->work;
    uint64_t id = ledger_id(CATALOG_RESOURCE_ACL, wanted->pattern_text, wanted->rule_text);
    if (wanted->rule.permission == ACL_DENY) {
        if (pass_is_copied_back(work, id))
            doubt_add(&run->pass->doubts, "rules",
                      "the rule %.*s %.*s was removed here, and has returned from the source's "
                      "copy: remove it on the source, or create it here to keep it",
                      SLICE_PRINT(wanted->pattern_text), SLICE_PRINT(wanted->rule_text));
    } else if (pass_was_removed_here(work, id) == LEDGER_COPIED) {
        withhold(run, wanted, "it was revoked here, and the source still has its old copy");
    } else if (pass_was_removed_here(work, id) == LEDGER_SHARED) {
        wanted->is_withheld = true;
        doubt_add(&run->pass->doubts, "rules",
                  "the rule %.*s %.*s was revoked here, and is not copied: remove it on the "
                  "source too, or create it here again",
                  SLICE_PRINT(wanted->pattern_text), SLICE_PRINT(wanted->rule_text));
    } else if (pass_was_changed_here(work, id)) {
        withhold(run, wanted, "it was revoked here after a topic had switched");
    }
}

/* False: it is a DENY that topicfs cannot hold. */
static bool rule_want(struct pass_run *run, const struct acl_pattern *pattern,
                      const struct acl_rule *rule, bool range_holds)
{
    struct security_work *work = run->work;
    char pattern_text[ACL_TEXT_BYTES], rule_text[ACL_TEXT_BYTES];
    if (!acl_pattern_format(pattern, pattern_text) || !acl_rule_format(rule, rule_text)) {
        doubt_add(&run->pass->doubts, "rules", "topicfs cannot hold %s rule for %.*s on %.*s",
                  rule->permission == ACL_DENY ? "a DENY" : "an ALLOW",
                  SLICE_PRINT(rule->principal), SLICE_PRINT(pattern->name));
        return rule->permission != ACL_DENY;
    }
    const char *mistake = acls_defect(run->local, pattern, rule);
    if (mistake != NULL && rule->permission == ACL_DENY)
        doubt_add(&run->pass->doubts, "rules", "the rule %s %s denies no request here: %s",
                  pattern_text, rule_text, mistake);
    else if (mistake != NULL)
        pass_tell(run, PASS_REMARK, "the rule %s %s matches no request here: %s", pattern_text,
                  rule_text, mistake);
    else if (rule->permission == ACL_DENY)
        denial_compare(run, rule, pattern_text, rule_text);
    work->wanted[work->wanted_count++] =
        (struct wanted_rule){.pattern_text = pass_copy(run, slice_of(pattern_text)),
                             .rule_text = pass_copy(run, slice_of(rule_text)),
                             .pattern = *pattern,
                             .rule = *rule,
                             .range_holds = range_holds};
    if (!pass_is_over(run))
        removal_check(run, &work->wanted[work->wanted_count - 1]);
    return true;
}

void pass_rules_read(struct pass_run *run, const struct describe_acls_response *response)
{
    struct security_work *work = run->work;
    /* A topicfs tells it for each rule. */
    bool ranges_hold =
        foreign_feature_level(run->source, catalog_level_feature) == 0 &&
        foreign_feature_level(run->source, "metadata.version") >= ADDRESS_RANGE_METADATA_VERSION;
    work->source_naming = naming_from(response->naming, response->naming_count);
    size_t count = 0;
    for (uint32_t i = 0; i < response->resources_count; i++)
        count += response->resources[i].acls_count;
    work->wanted = pass_array(run, &run->arena, count, sizeof *work->wanted);
    if (work->wanted == NULL)
        return;
    for (uint32_t i = 0; i < response->resources_count; i++) {
        const struct describe_acls_response_describe_acls_resource *told = &response->resources[i];
        struct acl_pattern pattern = pass_pattern_of(told);
        for (uint32_t k = 0; k < told->acls_count; k++) {
            struct acl_rule rule = pass_rule_of(told, k);
            work->lacks_denial |=
                !rule_want(run, &pattern, &rule, ranges_hold || told->acls[k].range_holds);
        }
    }
    qsort(work->wanted, work->wanted_count, sizeof *work->wanted, by_text);
    operators_protect(run);
    rules_add(run, ACL_DENY);
    if (work->lacks_denial)
        pass_fail(run, ERROR_INVALID_REQUEST,
                  "no ALLOW rule is copied while the source has a DENY rule that topicfs cannot "
                  "hold");
}
