/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the text of ssl.principal.mapping.rules. Rules that are accepted are applied
 * to one subject; rules that are refused have a reason. */
#include "base/assertion.h"
#include "base/memory.h"
#include "secure/principal_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = memory_copy_text(data, size);
    ASSERT(text != NULL);
    struct principal_rules *rules = NULL;
    struct failure failure = {0};
    char name[SUBJECT_BYTES_MAX];
    if (principal_rules_parse(text, &rules, &failure) == ERROR_NONE)
        (void)principal_rules_apply(rules, "CN=Zoë\\=1,O=shop", name, sizeof name);
    else
        ASSERT(failure.where[0] != '\0');
    principal_rules_free(rules);
    memory_free(text);
    return 0;
}
