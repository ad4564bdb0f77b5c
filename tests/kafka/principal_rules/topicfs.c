/* SPDX-License-Identifier: Apache-2.0 */
/* The name that mapping rules give to a subject. */
#include "kafka/answers.h"
#include "secure/principal_rules.h"

void answer(const struct slice *fields, size_t count, struct text *out)
{
    (void)count;
    struct principal_rules *rules = NULL;
    char name[SUBJECT_BYTES_MAX];
    if (principal_rules_parse(field_text(fields[0]), &rules, NULL) != ERROR_NONE) {
        text_add(out, "refused");
        return;
    }
    enum error error = principal_rules_apply(rules, field_text(fields[1]), name, sizeof name);
    if (error == ERROR_NONE)
        text_add(out, "User:%s", name);
    else
        text_add(out, "%s", error == ERROR_NOT_FOUND ? "no rule" : "client refused");
    principal_rules_free(rules);
}
