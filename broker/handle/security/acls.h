/* SPDX-License-Identifier: Apache-2.0 */
/* The stored access rules, for the mount and the node's report. Inside the monitor. */
#ifndef BROKER_HANDLE_ACLS_H
#define BROKER_HANDLE_ACLS_H

#include "handle/broker.h"
#include "secure/acl.h"

typedef void acls_visit(void *context, const struct acl_pattern *pattern,
                        const struct acl_rule *rule);
void acls_each(const struct broker *broker, acls_visit *visit, void *context);

/* The value of exactly this rule in the catalog; NULL: it is not stored. */
const char *acls_value(const struct broker *broker, const struct acl_pattern *pattern,
                       const struct acl_rule *rule);

/* NULL, or why the rule matches no request. CreateAcls stores such rules, as Kafka does. */
const char *acls_mistake(const struct broker *broker, const struct acl_pattern *pattern,
                         const struct acl_rule *rule);

/* NULL, or why the rule has no effect: it has a mistake, or it is dormant. */
const char *acls_defect(const struct broker *broker, const struct acl_pattern *pattern,
                        const struct acl_rule *rule);

/* Whether the cluster stores a user of this principal. */
bool acls_is_known_user(const struct broker *broker, struct slice principal);

#endif
