/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a condition on the first line, and behind it a record's key and value. */
#include "base/assertion.h"
#include "fs/formats/search.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_plainly_there(enum search_kind kind, struct slice condition, struct slice bytes)
{
    if (kind == SEARCH_KEY)
        return slice_equals(condition, bytes);
    return kind == SEARCH_TEXT && text_is_utf8(condition) &&
           memmem(bytes.data, bytes.size, condition.data, condition.size) != NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size == 0 ? NULL : memchr(data, '\n', size);
    if (end == NULL)
        return 0;
    struct slice condition = slice_from(data, (size_t)(end - data));
    struct slice bytes = slice_from(end + 1, size - condition.size - 1);
    const struct record record = {.key = bytes, .value = bytes};
    for (enum search_kind kind = SEARCH_TEXT; kind < SEARCH_KINDS; kind++) {
        const char *reason;
        struct search_room room = {0};
        struct search *search = search_new();
        ASSERT(search != NULL);
        if (search_add(search, kind, condition, &reason) == ERROR_NONE) {
            enum error error = search_judge(search, NULL, &record, &room);
            ASSERT(error == ERROR_NONE || (error == ERROR_INVALID_RECORD && kind == SEARCH_FIELD) ||
                   (error == ERROR_NOT_FOUND && !is_plainly_there(kind, condition, bytes)));
        }
        search_room_done(&room);
        search_unref(search);
    }
    return 0;
}
