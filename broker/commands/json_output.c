/* SPDX-License-Identifier: Apache-2.0 */
/* Writes JSON as text. A path or a reason that is not UTF-8 gets replacement characters. */
#include "commands/json_output.h"

#include "base/escape.h"
#include "base/typed_text.h"

static void string_add(struct text *text, struct slice value)
{
    text_add(text, "\"");
    if (text_is_utf8(value)) {
        escape_json(text, value);
    } else {
        for (size_t i = 0; i < value.size; i++)
            escape_json(text, value.data[i] < 0x80 ? slice_from(value.data + i, 1)
                                                   : slice_of("\xef\xbf\xbd"));
    }
    text_add(text, "\"");
}

static struct text *member_begin(struct json_output *json, const char *key)
{
    if (json->needs_comma)
        text_add(&json->text, ",");
    json->needs_comma = true;
    if (key != NULL) {
        string_add(&json->text, slice_of(key));
        text_add(&json->text, ":");
    }
    return &json->text;
}

void output_open(struct json_output *json, const char *key, char bracket)
{
    text_add(member_begin(json, key), "%c", bracket);
    json->needs_comma = false;
}

void output_close(struct json_output *json, char bracket)
{
    text_add(&json->text, "%c", bracket);
    json->needs_comma = true;
}

void output_slice(struct json_output *json, const char *key, struct slice value)
{
    if (value.size == 0)
        text_add(member_begin(json, key), "null");
    else
        string_add(member_begin(json, key), value);
}

void output_text(struct json_output *json, const char *key, const char *value)
{
    output_slice(json, key, slice_of(value));
}

void output_number(struct json_output *json, const char *key, int64_t value)
{
    if (value < 0)
        output_text(json, key, NULL);
    else
        text_add_number(member_begin(json, key), value);
}

void output_time(struct json_output *json, const char *key, int64_t wall_clock_ms)
{
    char time[TIME_TEXT_BYTES];
    output_text(json, key, wall_clock_ms <= 0 ? NULL : text_time(wall_clock_ms, time));
}

void output_flag(struct json_output *json, const char *key, bool value)
{
    text_add(member_begin(json, key), "%s", value ? "true" : "false");
}

void output_lines(struct json_output *json, const char *key, struct slice lines)
{
    output_open(json, key, '[');
    while (lines.size > 0)
        output_slice(json, NULL, typed_trim(field_take(&lines, '\n')));
    output_close(json, ']');
}

void output_doubts(struct json_output *json, const struct doubts *doubts)
{
    struct text lines = {0};
    doubts_show(doubts, NULL, &lines);
    output_lines(json, "doubts", slice_from(lines.bytes, lines.size));
    json->text.failed |= lines.failed;
    text_done(&lines);
}

void output_print(struct json_output *json, const struct tool *tool)
{
    if (json->text.failed)
        tool_fail(tool, "out of memory");
    tool_print("{%.*s}\n", (int)json->text.size, json->text.size == 0 ? "" : json->text.bytes);
    text_done(&json->text);
}

struct slice field_take(struct slice *rest, char separator)
{
    struct slice all = *rest;
    const uint8_t *end = all.size == 0 ? NULL : memchr(all.data, separator, all.size);
    size_t size = end == NULL ? all.size : (size_t)(end - all.data);
    *rest = end == NULL ? SLICE_EMPTY : slice_from(end + 1, all.size - size - 1);
    return slice_from(all.data, size);
}

int64_t field_number(struct slice field)
{
    char digits[24];
    if (field.size == 0 || field.data[0] < '0' || field.data[0] > '9')
        return -1;
    (void)snprintf(digits, sizeof digits, "%.*s", SLICE_PRINT(field));
    return strtoll(digits, NULL, 10);
}
