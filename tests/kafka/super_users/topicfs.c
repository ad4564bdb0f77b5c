/* SPDX-License-Identifier: Apache-2.0 */
/* Which of the principals in the other fields a value of super.users lets do everything. */
#include "base/assertion.h"
#include "kafka/answers.h"
#include "secure/authorizer.h"
#include "secure/super_users.h"

void answer(const struct slice *fields, size_t count, struct text *out)
{
    struct slice entry;
    for (const char *rest = field_text(fields[0]); super_users_next(&rest, &entry);) {
        if (!super_user_is_principal(entry)) {
            text_add(out, "refused");
            return;
        }
    }
    struct authorizer *authorizer = authorizer_new();
    ASSERT(authorizer_sort(authorizer) == ERROR_NONE);
    for (size_t i = 1; i < count; i++) {
        struct authorizer_subject subject = {.principal = fields[i],
                                             .host = slice_of("127.0.0.1"),
                                             .super_users = field_text(fields[0])};
        if (authorizer_allows(authorizer, &subject, ACL_READ, ACL_TOPIC, slice_of("orders")))
            text_add(out, "<%s>", field_text(fields[i]));
    }
    authorizer_free(authorizer);
}
