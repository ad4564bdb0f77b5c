/* SPDX-License-Identifier: Apache-2.0 */
/* A text that the strict parser refuses is mended once, and parsed again. */
#include "table/loose_json.h"

#include "base/escape.h"
#include "base/typed_text.h"
#include "schema/json_scan.h"

#include <ctype.h>

/* Takes the blanks and the byte behind them. Returns 0 at the end. */
static uint8_t take_mark(struct slice *rest)
{
    uint8_t mark = ' ';
    for (; mark == ' ' || mark == '\t' || mark == '\n' || mark == '\r'; rest->size--) {
        if (rest->size == 0)
            return 0;
        mark = *rest->data++;
    }
    return mark;
}

bool loose_json_has_bracket(struct slice bytes)
{
    struct slice rest = typed_without_mark(bytes);
    uint8_t mark = take_mark(&rest);
    return mark == '{' || mark == '[';
}

bool loose_json_is_meant(struct slice bytes)
{
    struct slice rest = typed_without_mark(bytes);
    uint8_t mark = take_mark(&rest);
    if ((mark == '[' ? take_mark(&rest) : mark) != '{')
        return false;
    mark = take_mark(&rest);
    return mark == '"' || mark == '\'';
}

static size_t special_number_size(const uint8_t *at, const uint8_t *end)
{
    const char *word = *at == 'N' ? "NaN" : *at == 'I' ? "Infinity" : *at == '-' ? "-Infinity" : "";
    size_t size = strlen(word);
    return size > 0 && size <= (size_t)(end - at) && memcmp(at, word, size) == 0 ? size : 0;
}

static bool is_code_escape(const uint8_t *at, const uint8_t *end)
{
    return end - at >= JSON_ESCAPE_BYTES && at[1] == 'u' && isxdigit(at[2]) && isxdigit(at[3]) &&
           isxdigit(at[4]) && isxdigit(at[5]);
}

/* Special numbers become strings, as the decoders print them. Half a character becomes U+FFFD,
 * because DuckDB would fail the whole query. */
static void mend(struct slice text, struct text *out)
{
    const uint8_t *run = text.data, *end = text.data + text.size;
    bool is_in_string = false;
    while (end > run && end[-1] == '\0')
        end--;
    for (const uint8_t *at = run, *next; at < end; at = next) {
        uint8_t character[JSON_ESCAPE_BYTES];
        size_t size = is_in_string ? 0 : special_number_size(at, end);
        next = at + 1;
        is_in_string ^= *at == '"';
        if (size > 0) {
            text_add_bytes(out, run, (size_t)(at - run));
            text_add(out, "\"%.*s\"", (int)size, (const char *)at);
            run = next = at + size;
        } else if (*at == '\\' && next < end && unescape_json(&next, end, character) == 0 &&
                   is_code_escape(at, end)) {
            text_add_bytes(out, run, (size_t)(at - run));
            text_add(out, "\\ufffd");
            run = next = at + JSON_ESCAPE_BYTES;
        }
    }
    text_add_bytes(out, run, (size_t)(end - run));
}

static enum error parse(struct loose_json *json, bool wants_tree, struct arena *arena,
                        struct schema_problem *problem)
{
    struct json_counts counts;
    json->value = NULL;
    /* Only the tree's builder finds half of a surrogate pair. */
    if (!wants_tree && memchr(json->text.data, '\\', json->text.size) == NULL)
        return json_scan(json->text, SCHEMA_DEPTH_MAX, &counts, problem) == ERROR_NONE
                   ? ERROR_NONE
                   : ERROR_MALFORMED;
    arena_reset(arena);
    return jvalue_parse(json->text, JVALUE_KEEP_LAST, SCHEMA_DEPTH_MAX, arena, &json->value,
                        problem);
}

enum error loose_json_read(struct loose_json *json, struct slice bytes, bool wants_tree,
                           struct arena *arena, struct schema_problem *problem)
{
    json->text = typed_without_mark(bytes);
    json->is_mended = false;
    enum error error = parse(json, wants_tree, arena, problem);
    /* A binary number such as 0x31000000 must not become the JSON 1. */
    if (error != ERROR_MALFORMED || bytes.size > SCHEMA_DECODED_BYTES_MAX ||
        !loose_json_has_bracket(bytes))
        return error;
    json->mended.size = 0;
    mend(json->text, &json->mended);
    if (json->mended.failed)
        return ERROR_OUT_OF_MEMORY;
    struct slice mended = slice_from(json->mended.bytes, json->mended.size);
    if (slice_equals(mended, json->text))
        return error;
    json->text = mended;
    json->is_mended = true;
    return parse(json, wants_tree, arena, problem);
}
