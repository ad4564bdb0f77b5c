/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a client's pattern on the first line, and behind it the name to match. */
#include "base/assertion.h"
#include "base/pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size == 0 ? NULL : memchr(data, '\n', size);
    struct pattern *pattern;
    bool matches;
    if (end == NULL)
        return 0;
    size_t first = (size_t)(end - data);
    enum error error = pattern_new(slice_from(data, first), &pattern);
    if (error == ERROR_NONE) {
        error = pattern_match(pattern, slice_from(end + 1, size - first - 1), &matches);
        pattern_free(pattern);
    }
    ASSERT(error == ERROR_NONE || error == ERROR_INVALID_REGULAR_EXPRESSION);
    return 0;
}
