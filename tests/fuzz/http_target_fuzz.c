/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the input as the target of a request line, and as the value of Host. */
#include "base/assertion.h"
#include "base/memory.h"
#include "http/route.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http_request request = {0};
    char *target = memory_copy_text(data, size);
    ASSERT(target != NULL);
    http_request_read_target(&request, target);
    size_t decoded = request.path.size;
    for (size_t i = 0; i < request.parameter_count; i++)
        decoded += request.parameters[i].name.size + request.parameters[i].value.size;
    ASSERT(decoded <= size);
    memory_free(target);
    (void)http_host_is_local(slice_from(data, size));
    return 0;
}
