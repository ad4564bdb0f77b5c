/* SPDX-License-Identifier: Apache-2.0 */
/* An access rule as a line that people read and write, and the mistakes that make a rule match
 * nothing. Pure.
 *
 *   [remove] TOPIC PREFIXED orders- ALLOW READ * User:ann   # comment
 *
 * Names, hosts and principals take the escape \xNN. A name with blanks ends at a tab. */
#ifndef BROKER_SECURE_ACL_LINE_H
#define BROKER_SECURE_ACL_LINE_H

#include "base/text.h"
#include "secure/acl.h"

/* The slices of the pattern and the rule point into the struct: do not copy it. */
struct acl_line {
    bool removes;
    const char *doubt; /* NULL, or why the principal is probably mistyped. An escape ends it. */
    struct acl_pattern pattern;
    struct acl_rule rule;
    uint8_t name[ACL_NAME_BYTES_MAX], host[ACL_HOST_BYTES_MAX], principal[ACL_NAME_BYTES_MAX];
};

/* Returns NULL, or what is wrong with the line. */
const char *acl_line_parse(struct slice text, struct acl_line *ret_line);

enum acl_line_form {
    ACL_LINE_LISTED, /* A tab stands between the pattern and the rule. */
    ACL_LINE_QUOTED, /* For a message: without tabs, and safe between a shell's single quotes. */
};

/* Adds the line without its newline. acl_line_parse reads it back as the same rule. */
void acl_line_format(const struct acl_pattern *pattern, const struct acl_rule *rule,
                     enum acl_line_form form, struct text *text);

/* Whether requests ask for the operation on that type of resource. */
bool acl_operation_is_asked(enum acl_resource resource, enum acl_operation operation);

/* NULL, or why no request has the rule's resource, operation or host. */
const char *acl_target_mistake(const struct acl_pattern *pattern, const struct acl_rule *rule);

/* NULL, or why no client has this principal unless a user was given this very name. */
const char *acl_principal_mistake(struct slice principal);

/* The same for a principal that begins with "Group:". */
const char *acl_group_mistake(struct slice principal);

#endif
