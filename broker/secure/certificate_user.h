/* SPDX-License-Identifier: Apache-2.0 */
/* The user that a client's certificate stands for, with Apache Kafka's name. */
#ifndef BROKER_SECURE_CERTIFICATE_USER_H
#define BROKER_SECURE_CERTIFICATE_USER_H

#include "base/slice.h"
#include "secure/principal_rules.h"

enum { PRINCIPAL_BYTES_MAX = SUBJECT_BYTES_MAX + 8 };

/* Writes "User:ann", or "User:ANONYMOUS" without a certificate. Fails as principal_rules_apply. Any
 * thread. */
enum error certificate_user_find(const struct principal_rules *rules, const X509 *certificate,
                                 char ret_principal[PRINCIPAL_BYTES_MAX]);

/* Kafka escapes '=' and '#' inside a value of a subject: "CN=a\=b". Stored rules may spell it
 * "CN=a=b", as release 0.1 did. True for a principal in that spelling. */
bool certificate_user_lacks_escapes(struct slice principal);

/* Returns the principal in that spelling; null if it is the same, or too long. */
struct slice certificate_user_without_escapes(struct slice principal,
                                              char buffer[PRINCIPAL_BYTES_MAX]);

#endif
