/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a Kerberos principal into a user's name, as Kafka's KerberosShortNamer does.
 *
 *   RULE:[PARTS:FORMAT](PATTERN)s/FROM/TO/g/L, DEFAULT
 *
 * A rule fits a principal of so many parts if PATTERN matches the filled FORMAT, where $0 is the
 * realm. All behind the bracket is optional. DEFAULT takes the first part in the default realm. */
#ifndef BROKER_SECURE_KERBEROS_RULES_H
#define BROKER_SECURE_KERBEROS_RULES_H

#include "secure/credential.h"

#define KERBEROS_RULES_KEY "sasl.kerberos.principal.to.local.rules"

/* SERVICE/HOST@REALM has two parts, and USER@REALM has one. */
struct kerberos_name {
    struct slice first, second, realm; /* With one part, `second` is null. */
};

/* False: the principal has neither form. */
bool kerberos_name_parse(struct slice principal, struct kerberos_name *ret_name);

struct kerberos_rules;

/* INVALID_CONFIG: the failure quotes the rule. OUT_OF_MEMORY. */
enum error kerberos_rules_parse(const char *text, struct kerberos_rules **ret_rules,
                                struct failure *failure);

/* Accepts NULL. */
void kerberos_rules_free(struct kerberos_rules *rules);

/* The first rule that fits counts. SASL_AUTHENTICATION_FAILED: the failure says why there is no
 * name. OUT_OF_MEMORY. Any thread. */
enum error kerberos_rules_apply(const struct kerberos_rules *rules, const char *default_realm,
                                struct slice principal, char ret_user[USER_NAME_BYTES_MAX + 1],
                                struct failure *failure);

#endif
