/* SPDX-License-Identifier: Apache-2.0 */
/* Compares DENY rules with this node's sources of groups, and with the naming of other nodes. It
 * also finds principals that no certificate has. */
#include "handle/security/denials.h"

#include "base/report.h"
#include "handle/cluster/cluster_view.h"
#include "handle/security/acls.h"
#include "handle/security/quota_entity.h"
#include "handle/security/token_listener.h"
#include "secure/certificate_user.h"
#include "secure/super_users.h"

#include <stdio.h>

/* ---- this node ---- */

static bool group_has_prefix(struct slice principal, const char *prefix)
{
    size_t start = strlen(ACL_GROUP_TYPE), size = slice_of(prefix).size;
    return size == 0 ||
           (principal.size > start + size && memcmp(principal.data + start, prefix, size) == 0);
}

const char *denial_gap(const struct broker *broker, const struct acl_rule *rule)
{
    if (rule->permission != ACL_DENY || !principal_is_group(rule->principal))
        return NULL;
    const char *unix_prefix =
        config_node_value(broker->config, "topicfs.mount.groups.prefix", NULL);
    bool has_source = config_node_boolean(broker->config, "topicfs.mount.groups.enable") &&
                      group_has_prefix(rule->principal, unix_prefix);
    bool is_source_named = has_source && slice_of(unix_prefix).size > 0, lacks_claim = false;
    for (uint32_t i = 0; i < broker->token_listener_count; i++) {
        const struct groups_claim *claim = &broker->token_listeners[i].groups;
        bool fits = claim->path != NULL && group_has_prefix(rule->principal, claim->prefix);
        lacks_claim |= claim->path == NULL;
        has_source |= fits;
        is_source_named |= fits && slice_of(claim->prefix).size > 0;
    }
    /* A prefix says where the group comes from. Without one it may be any token's. */
    if (lacks_claim && !is_source_named)
        return "a listener reads no groups from tokens: set " GROUPS_CLAIM_KEY;
    /* A node that is only a controller has no clients. */
    if (!has_source && broker->naming.digests[NAMING_AUTHORIZER] != NAMING_UNKNOWN)
        return "no group has such a name here: check topicfs.oauthbearer.groups.prefix and "
               "topicfs.mount.groups.prefix";
    return NULL;
}

/* ---- other nodes ---- */

static const char *const keys_of[NAMING_KINDS] = {
    [NAMING_AUTHORIZER] = "authorizer.class.name",
    [NAMING_TOKEN_GROUPS] = "topicfs.oauthbearer.groups.claim or .prefix",
    [NAMING_UNIX_GROUPS] = "topicfs.mount.groups.enable or .prefix",
    [NAMING_TOKEN_USER] = "sasl.oauthbearer.sub.claim.name",
    [NAMING_CERTIFICATE_USER] = "ssl.principal.mapping.rules",
    [NAMING_KERBEROS_USER] = "sasl.kerberos.principal.to.local.rules",
};

/* The kinds of settings that a rule needs in order to deny, one bit for each. */
static unsigned kinds_needed(const struct acl_rule *rule)
{
    const unsigned always = 1U << NAMING_AUTHORIZER;
    if (rule->permission != ACL_DENY)
        return 0;
    if (principal_is_group(rule->principal))
        return always | 1U << NAMING_TOKEN_GROUPS | 1U << NAMING_UNIX_GROUPS;
    if (slice_equals_text(rule->principal, ACL_USER_TYPE "*"))
        return always;
    return always | 1U << NAMING_TOKEN_USER | 1U << NAMING_CERTIFICATE_USER |
           1U << NAMING_KERBEROS_USER;
}

static bool some_node_differs(const struct broker *broker, const struct naming *model,
                              unsigned kinds, struct naming_difference *ret_difference)
{
    *ret_difference = (struct naming_difference){0};
    if (kinds == 0)
        return false;
    catalog_for_nodes(node, broker->catalog) {
        struct cluster_node_report report = {.naming = broker->naming};
        if (node->id != broker->node_id &&
            (broker->cluster_view == NULL ||
             !cluster_view_reported(broker->cluster_view, node->id, &report)))
            continue;
        for (unsigned kind = 0; kind < NAMING_KINDS; kind++) {
            int32_t wanted = model->digests[kind], its = report.naming.digests[kind];
            if ((kinds & 1U << kind) != 0 && wanted != NAMING_UNKNOWN && its != NAMING_UNKNOWN &&
                wanted != its) {
                *ret_difference = (struct naming_difference){node->id, keys_of[kind]};
                return true;
            }
        }
    }
    return false;
}

bool denial_may_be_lost(const struct broker *broker, const struct naming *source,
                        const struct acl_rule *rule, struct naming_difference *ret_difference)
{
    unsigned kinds = kinds_needed(rule);
    for (unsigned kind = 0; kind < NAMING_KINDS; kind++)
        if (source->digests[kind] == NAMING_OFF) /* Such clients are not denied there either. */
            kinds &= ~(1U << kind);
    return some_node_differs(broker, source, kinds, ret_difference);
}

static void kinds_collect(void *context, const struct acl_pattern *pattern,
                          const struct acl_rule *rule)
{
    (void)pattern;
    *(unsigned *)context |= kinds_needed(rule);
}

bool denials_differ(const struct broker *broker, struct naming_difference *ret_difference)
{
    unsigned kinds = 0;
    /* The rules may be many, and the nodes nearly always agree. */
    if (some_node_differs(broker, &broker->naming, ~0U, ret_difference))
        acls_each(broker, kinds_collect, &kinds);
    kinds &= ~(1U << NAMING_AUTHORIZER); /* Health names that difference without any rule. */
    return some_node_differs(broker, &broker->naming, kinds, ret_difference);
}

bool denials_lack_token_groups(const struct broker *broker)
{
    struct naming_difference difference;
    return broker->naming.digests[NAMING_TOKEN_GROUPS] == NAMING_OFF &&
           some_node_differs(broker, &broker->naming, 1U << NAMING_TOKEN_GROUPS, &difference);
}

/* ---- subjects without escapes ---- */

enum { NAMES_BYTES_MAX = 1000 }; /* Further names appear when these have been corrected. */

static void subject_note(struct text *names, struct slice principal)
{
    char shown[200], name[sizeof shown + 4];
    if (names->size > NAMES_BYTES_MAX || !certificate_user_lacks_escapes(principal))
        return;
    (void)snprintf(name, sizeof name, " \"%s\"",
                   report_escape(principal.data, principal.size, shown, sizeof shown));
    if (names->size == 0 || memmem(names->bytes, names->size, name, strlen(name)) == NULL)
        text_add(names, "%s", name);
}

static void rule_note(void *context, const struct acl_pattern *pattern, const struct acl_rule *rule)
{
    (void)pattern;
    subject_note(context, rule->principal);
}

static void quota_note(void *context, struct slice name, const struct config_set *kept)
{
    struct quota_entity entity;
    char principal[sizeof ACL_USER_TYPE + QUOTA_NAME_BYTES_MAX];
    (void)kept;
    if (!quota_entity_parse(name, &entity) || !entity.has[QUOTA_USER] ||
        slice_is_null(entity.names[QUOTA_USER]))
        return;
    (void)snprintf(principal, sizeof principal, ACL_USER_TYPE "%.*s",
                   SLICE_PRINT(entity.names[QUOTA_USER]));
    subject_note(context, slice_of(principal));
}

void unescaped_subjects_list(const struct broker *broker, struct text *names)
{
    struct slice user;
    acls_each(broker, rule_note, names);
    catalog_resource_each(broker->catalog, CATALOG_RESOURCE_QUOTA, quota_note, names);
    const char *rest = config_node_value(broker->config, "super.users", NULL);
    while (super_users_next(&rest, &user))
        subject_note(names, user);
}
