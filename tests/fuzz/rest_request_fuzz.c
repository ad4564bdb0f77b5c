/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a request of the REST API. The first line is its target, the rest its body. */
#include "base/assertion.h"
#include "base/hex.h"
#include "registry/rest/call.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_target(struct slice line)
{
    struct http_request request = {0};
    char *target = memory_copy_text(line.data, line.size);
    ASSERT(target != NULL);
    http_request_read_target(&request, target);
    for (size_t i = 0; i < request.segment_count && i < HTTP_SEGMENTS_MAX; i++) {
        struct slice segment = request.segments[i];
        struct text shown = {0};
        struct uuid guid;
        int32_t number;
        ASSERT(!rest_number_parse(segment, &number) || number >= -1);
        (void)guid_read(segment, guid.bytes);
        segment = without_context(segment);
        rest_print_text(&shown, segment);
        ASSERT(text_is_utf8(slice_from(shown.bytes, shown.size)));
        text_done(&shown);
    }
    memory_free(target);
}

static void read_body(struct slice body, enum registry_action action)
{
    struct registry_request request = {.action = action};
    struct schema_problem problem = {0};
    struct arena arena;
    arena_init(&arena, REQUEST_ARENA_BYTES_MAX);
    if (rest_body_read(body, &arena, &request, &problem) != 0)
        ASSERT(problem.reason[0] != '\0');
    else if (action == REGISTRY_REGISTER)
        ASSERT(text_is_utf8(request.text) && request.id >= 0 && request.version >= -1 &&
               request.reference_count <= SCHEMA_REFERENCES_MAX);
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *newline = memchr(data, '\n', size);
    size_t line_size = newline == NULL ? size : (size_t)(newline - data);
    struct slice body = slice_from(data + line_size, size - line_size);
    read_target(slice_from(data, line_size));
    read_body(body, REGISTRY_REGISTER);
    read_body(body, REGISTRY_SET_CONFIG);
    read_body(body, REGISTRY_SET_MODE);
    return 0;
}
