/* SPDX-License-Identifier: Apache-2.0 */
/* From the subject of a client's certificate to the user it stands for:
 * ssl.principal.mapping.rules.
 *
 *   RULE:^CN=([^,]*),OU=staff,.*$/$1/L, DEFAULT
 *        "CN=Ann,OU=staff,O=acme" -> "ann"     "CN=backup,O=acme" -> "CN=backup,O=acme"
 *
 * The first rule whose pattern matches the whole subject counts (Kafka's SslPrincipalMapper). The
 * patterns are Java's (java_pattern.h). */
#ifndef BROKER_SECURE_PRINCIPAL_RULES_H
#define BROKER_SECURE_PRINCIPAL_RULES_H

#include "base/error.h"

#include <openssl/types.h>
#include <stddef.h>

enum { PRINCIPAL_RULES_MAX = 64, SUBJECT_BYTES_MAX = 2048 };

struct principal_rules;

/* INVALID_CONFIG: the failure quotes the rule. */
enum error principal_rules_parse(const char *text, struct principal_rules **ret_rules,
                                 struct failure *failure);

/* Accepts NULL. */
void principal_rules_free(struct principal_rules *rules);

/* NOT_FOUND: no rule matches; TOO_LARGE: the name does not fit, or a pattern takes too many steps.
 * Any thread. */
enum error principal_rules_apply(const struct principal_rules *rules, const char *subject,
                                 char *ret_name, size_t size);

/* The subject as Java prints it (X500Principal.getName, RFC 2253), so that rules and access lists
 * written for Apache Kafka fit: "CN=ann,OU=staff,O=acme". TOO_LARGE; OUT_OF_MEMORY. */
enum error certificate_subject(const X509 *certificate, char *ret_subject, size_t size);

#endif
