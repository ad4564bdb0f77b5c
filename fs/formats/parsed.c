/* SPDX-License-Identifier: Apache-2.0 */
/* The format of `.parsed`: a line of `.json` in which a value that is JSON stands as JSON.
 *
 *   {...,"key":"order-42","payload":{"status":"paid"}}
 *   {...,"key":{"id":43},"payload_text":"no JSON"}
 *
 * Other text has a field of its own, so that it cannot be taken for a JSON string. */
#include "fs/formats/json.h"
#include "schema/json_print.h"
#include "schema/json_scan.h"

enum { FIELD_BYTES_MAX = 1024 };

/* Most keys are words or numbers, and stay strings. Null stands for a tombstone. A key with blanks
 * stays a string too: a copy without them would be another key. */
static bool json_put(struct text *line, struct slice bytes, bool is_key)
{
    struct schema_problem problem;
    size_t at = 0, size = line->size;
    while (at < bytes.size && bytes.data[at] <= ' ')
        at++;
    return at < bytes.size && strchr(is_key ? "{[" : "{[\"tf-0123456789", bytes.data[at]) != NULL &&
           json_compact(bytes, line, &problem) == ERROR_NONE &&
           (!is_key || line->size - size == bytes.size);
}

static void part_put(struct text *line, struct slice bytes, bool is_key)
{
    json_print_word(line, is_key ? ",\"key" : ",\"payload");
    size_t size = line->size;
    json_print_word(line, "\":");
    if (json_put(line, bytes, is_key))
        return;
    line->size = size;
    if (!is_key && !slice_is_null(bytes) && text_is_utf8(bytes))
        json_print_word(line, "_text");
    json_field_write(bytes, line);
}

static void parsed_write(const struct record_place *place, const struct record *record,
                         struct text *line)
{
    json_head_write(place, record, line);
    part_put(line, record->key, true);
    part_put(line, record->value, false);
    json_print_word(line, "}\n");
}

static enum error part_take(struct record_input *input, const struct json_typed *typed, bool is_key)
{
    const char *name = is_key ? "key" : "payload";
    struct schema_problem problem;
    struct json_counts counts;
    if (typed->schema_id >= 0 || !slice_is_null(typed->message))
        return record_input_refuse(input, "%s names a schema: write such lines to .decoded", name);
    if (slice_is_null(typed->json) || slice_equals_text(typed->json, "null") ||
        (is_key && typed->json.data[0] == '"'))
        return ERROR_NONE;
    if (json_scan(typed->json, SCHEMA_DEPTH_MAX, &counts, &problem) != ERROR_NONE)
        return record_input_refuse(input, "%s: %s", name, problem.reason);
    *(is_key ? &input->record.key : &input->record.value) = typed->json;
    return ERROR_NONE;
}

static enum error parsed_read(struct slice line, struct record_input *input)
{
    struct json_typed typed[2];
    enum error error = json_typed_read(line, input, typed);
    for (size_t is_key = 0; is_key < 2 && error == ERROR_NONE; is_key++)
        error = part_take(input, &typed[is_key], is_key);
    return error;
}

const struct record_format parsed_format = {
    .expansion = JSON_ESCAPE_BYTES,
    .extra_bytes = FIELD_BYTES_MAX,
    .write = parsed_write,
    .read = parsed_read,
    .is_decided = json_is_decided,
};
