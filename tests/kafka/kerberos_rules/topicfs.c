/* SPDX-License-Identifier: Apache-2.0 */
/* The user that name rules make of a Kerberos principal. */
#include "kafka/answers.h"
#include "secure/kerberos_rules.h"

void answer(const struct slice *fields, size_t count, struct text *out)
{
    (void)count;
    struct kerberos_rules *rules = NULL;
    char user[USER_NAME_BYTES_MAX + 1];
    if (kerberos_rules_parse(field_text(fields[0]), &rules, NULL) != ERROR_NONE)
        text_add(out, "refused");
    else if (kerberos_rules_apply(rules, "EXAMPLE.COM", fields[1], user, NULL) == ERROR_NONE)
        text_add(out, "User:%s", user);
    else
        text_add(out, "client refused");
    kerberos_rules_free(rules);
}
