/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of controllers, with and without ids. An accepted list has distinct ids, and a refusal has
 * a reason. */
#include "base/assertion.h"
#include "base/memory.h"
#include "config/node/cluster_settings.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

static void list_check(const char *list, int32_t *ids)
{
    struct bootstrap_address nodes[FOUNDING_MEMBERS_MAX];
    struct failure failure = {0};
    uint32_t count = 0;
    if (cluster_controllers_parse("key", list, nodes, ids, &count, &failure) != ERROR_NONE) {
        ASSERT(failure.where[0] != '\0');
        return;
    }
    ASSERT(count <= FOUNDING_MEMBERS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        ASSERT(strnlen(nodes[i].host, sizeof nodes[i].host) < sizeof nodes[i].host);
        for (uint32_t earlier = 0; ids != NULL && earlier < i; earlier++)
            ASSERT(ids[i] >= 0 && ids[i] != ids[earlier]);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    int32_t ids[FOUNDING_MEMBERS_MAX];
    char *list = memory_copy_text(input, size);
    ASSERT(list != NULL);
    list_check(list, ids);
    list_check(list, NULL);
    memory_free(list);
    return 0;
}
