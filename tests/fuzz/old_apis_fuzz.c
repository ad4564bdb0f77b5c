/* SPDX-License-Identifier: Apache-2.0 */
/* Responses of brokers before Kafka 0.11. The first byte chooses the API and its version. */
#include "base/assertion.h"
#include "foreign/old_apis.h"

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

enum { CHOICE_VERSION = 3, CHOICE_OFFSETS = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    struct arena arena;
    struct reader reader;
    if (size == 0)
        return 0;
    const struct api *api = old_api_find(input[0] & CHOICE_OFFSETS ? API_LIST_OFFSETS : API_FETCH);
    int16_t version = (int16_t)((input[0] & CHOICE_VERSION) % (api->version_max + 1));
    arena_init(&arena, 64 << 20);
    reader_init(&reader, slice_from(input + 1, size - 1));
    void *response = arena_allocate(&arena, api->response.size);
    enum error error = api->response.decode(&reader, version, &arena, response);
    ASSERT(error == ERROR_NONE || error == ERROR_MALFORMED || error == ERROR_TOO_LARGE);
    arena_done(&arena);
    return 0;
}
