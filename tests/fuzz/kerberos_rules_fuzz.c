/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a Kerberos principal, a line feed, and name rules. A user's name is simple, and
 * a refusal has a reason. */
#include "base/assertion.h"
#include "base/memory.h"
#include "secure/kerberos_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size == 0 ? NULL : memchr(data, '\n', size);
    if (end == NULL)
        return 0;
    struct slice principal = slice_from(data, (size_t)(end - data));
    char *text = memory_copy_text(end, size - principal.size);
    ASSERT(text != NULL);
    struct kerberos_rules *rules = NULL;
    struct failure failure = {0};
    char user[USER_NAME_BYTES_MAX + 1];
    enum error error = kerberos_rules_parse(text, &rules, &failure);
    memory_free(text);
    if (error == ERROR_NONE)
        error = kerberos_rules_apply(rules, "EXAMPLE.COM", principal, user, &failure);
    if (error == ERROR_NONE)
        ASSERT(user[0] != '\0' && strpbrk(user, "/@\n") == NULL);
    else
        ASSERT(error == ERROR_OUT_OF_MEMORY || failure.where[0] != '\0');
    kerberos_rules_free(rules);
    return 0;
}
