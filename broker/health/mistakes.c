/* SPDX-License-Identifier: Apache-2.0 */
/* These lines are notices, because an upgrade brings old mistakes to light. */
#include "health/mistakes.h"

#include "base/report.h"
#include "config/config_mistakes.h"
#include "handle/broker.h"
#include "handle/security/acls.h"
#include "handle/security/quota_entity.h"
#include "health/notices.h"
#include "secure/certificate_user.h"
#include "secure/super_users.h"

#include <stdio.h>

enum { NAMES_BYTES_MAX = 1000 }; /* Further names appear when these have been corrected. */

struct survey {
    struct health_lines *lines;
    const struct broker *broker;
};

static void mistake_add(void *context, const char *key, const char *finding)
{
    const struct survey *survey = context;
    (void)key;
    text_add(health_notice_add(survey->lines, HEALTH_WRONG_SETTING, survey->broker),
             "on node %d, %s", survey->broker->node_id, finding);
    text_add(health_remedy(survey->lines, "; "), "then restart the node");
}

/* ---- subjects without escapes ---- */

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

static void subjects_add(struct health_lines *lines, const struct broker *broker)
{
    struct text names = {0};
    struct slice user;
    acls_each(broker, rule_note, &names);
    catalog_resource_each(broker->catalog, CATALOG_RESOURCE_QUOTA, quota_note, &names);
    const char *rest = config_node_value(broker->config, "super.users", NULL);
    while (super_users_next(&rest, &user))
        subject_note(&names, user);
    if (names.size > 0 || names.failed) {
        struct text *finding = health_notice_add(lines, HEALTH_WRONG_SETTING, broker);
        text_add(finding, "no certificate has these names of rules, quotas or super.users:");
        text_add_bytes(finding, names.bytes, names.size);
        finding->failed |= names.failed;
        text_add(health_remedy(lines, "; "), "write \\= and \\# inside the values of a subject");
    }
    text_done(&names);
}

void mistakes_write_health(struct health_lines *lines, const struct broker *broker)
{
    config_mistake_each(broker->static_config, mistake_add, &(struct survey){lines, broker});
    if (broker->naming.digests[NAMING_CERTIFICATE_USER] != NAMING_UNKNOWN)
        subjects_add(lines, broker);
}
