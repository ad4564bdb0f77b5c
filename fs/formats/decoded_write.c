/* SPDX-License-Identifier: Apache-2.0 */
/* A record as a line of `.decoded`. */
#include "fs/formats/decoded.h"

#include "fs/formats/json.h"
#include "schema/json_print.h"
#include "schema/protobuf/numbering.h"

/* The key or the value of a record. */
struct part {
    bool is_key;
    struct slice bytes;
    bool has_tag;
    struct schema_datum datum;
    struct schema_found found;
    enum error error;
    struct schema_problem problem;
};

/* Not zeroed first: the problem is large, and this runs twice for each record. */
static void part_find(struct part *part, struct schema_cursor *cursor, const struct record *record,
                      bool is_key)
{
    struct schema_tag tag;
    part->is_key = is_key;
    part->bytes = is_key ? record->key : record->value;
    part->error = ERROR_NONE;
    part->has_tag = claim_read(record, is_key, &tag, &part->datum);
    if (part->has_tag)
        part->error =
            schema_set_find(cursor, &tag, is_key, record->offset, &part->found, &part->problem);
}

static inline void name_put(struct text *line, const struct part *part, const char *ending)
{
    if (part->is_key)
        json_print_word(line, ",\"key");
    else
        json_print_word(line, ",\"payload");
    json_print_word(line, ending);
}

/* Whether `at` begins the escape of a surrogate whose second digit is one of `digits`. */
static bool is_surrogate(const uint8_t *at, const char *digits)
{
    return at[0] == '\\' && at[1] == 'u' && (at[2] | 0x20) == 'd' &&
           strchr(digits, at[3] | 0x20) != NULL;
}

/* The grammar allows half of a pair, but jq and DuckDB stop at that line. The JSON is valid. */
static bool has_half_pair(struct slice json)
{
    enum { ESCAPE_BYTES = 6 };
    const uint8_t *at = json.data, *end = json.data + json.size;
    while ((at = memchr(at, '\\', (size_t)(end - at))) != NULL) {
        bool is_high = is_surrogate(at, "89ab");
        if (is_high ? !is_surrogate(at + ESCAPE_BYTES, "cdef") : is_surrogate(at, "cdef"))
            return true;
        at += is_high ? 2 * ESCAPE_BYTES : 2;
    }
    return false;
}

static enum error value_put(struct text *line, struct part *part)
{
    const struct schema *schema = part->found.schema;
    if (schema_format_of(schema) == SCHEMA_PROTOBUF) {
        name_put(line, part, "_message\":\""); /* A name has no character to escape. */
        enum error error = schema_name(schema, part->datum, line, &part->problem);
        if (error != ERROR_NONE)
            return error;
        json_print_word(line, "\"");
    }
    name_put(line, part, "\":");
    enum error error = schema_decode(schema, part->datum, line, &part->problem);
    if (error == ERROR_NONE && schema_format_of(schema) == SCHEMA_JSON &&
        has_half_pair(part->datum.bytes))
        return schema_refuse(&part->problem, ERROR_INVALID_RECORD,
                             "half of a surrogate pair is no character");
    return error;
}

static bool is_protobuf(const struct part *part)
{
    return part->has_tag && part->found.schema != NULL &&
           schema_format_of(part->found.schema) == SCHEMA_PROTOBUF;
}

static void warning_put(struct text *line, const struct part *part)
{
    const char *former = NULL;
    enum protobuf_numbering numbering =
        protobuf_numbering_compare(part->found.schema, part->datum, &former);
    if (former == NULL)
        return;
    name_put(line, part, "_warning\":\"");
    text_add(line,
             "%s counted maps and groups in the message indexes, as older releases of topicfs did, "
             "%s %s\"",
             numbering == PROTOBUF_TWO_MESSAGES ? "if the writer" : "the writer",
             numbering == PROTOBUF_TWO_MESSAGES ? "the message is" : "so Java clients do not find",
             former);
}

static void part_put(struct text *line, struct part *part)
{
    if (!part->has_tag) {
        name_put(line, part, "");
        json_field_write(part->bytes, line);
        return;
    }
    if (part->found.id != 0 && part->found.verdict != CLAIM_DOUBTED) {
        name_put(line, part, "_schema_id\":");
        json_print_integer(line, part->found.id);
    }
    if (is_protobuf(part))
        warning_put(line, part);
    size_t size = line->size;
    if (part->error == ERROR_NONE)
        part->error = value_put(line, part);
    if (part->error == ERROR_NONE)
        return;
    line->size = size;
    name_put(line, part, "_b64\":");
    json_print_base64(line, part->bytes);
}

static void reason_put(struct text *line, const char *prefix, const char *reason)
{
    json_print_word(line, prefix);
    escape_json(line, slice_of(reason));
}

enum error decoded_write(struct schema_cursor *cursor, const struct record_place *place,
                         const struct record *record, struct text *line)
{
    struct part key, value;
    part_find(&key, cursor, record, true);
    part_find(&value, cursor, record, false);
    if (cursor->wanted_count > 0)
        return ERROR_PENDING;
    json_head_write(place, record, line);
    part_put(line, &key);
    part_put(line, &value);
    if (key.error == ERROR_OUT_OF_MEMORY || value.error == ERROR_OUT_OF_MEMORY)
        return ERROR_OUT_OF_MEMORY;
    if (key.error != ERROR_NONE)
        reason_put(line, ",\"error\":\"key: ", key.problem.reason);
    if (value.error != ERROR_NONE)
        reason_put(line, key.error != ERROR_NONE ? "; payload: " : ",\"error\":\"payload: ",
                   value.problem.reason);
    if (key.error != ERROR_NONE || value.error != ERROR_NONE)
        json_print_word(line, "\"");
    json_print_word(line, "}\n");
    return line->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}
