/* SPDX-License-Identifier: Apache-2.0 */
/* Looks at the first word of a text, or at the members of its JSON object. */
#include "fs/kinds/schemas/written.h"

#include "fs/formats/outline.h"
#include "registry/rest/body.h"
#include "registry/schema_record.h"

#include <strings.h>

enum { DEPTH_MAX = 4 * SCHEMA_DEPTH_MAX };

static bool is_at(struct slice text, size_t at, const char *word)
{
    return text.size - at >= strlen(word) && memcmp(text.data + at, word, strlen(word)) == 0;
}

/* The position behind blanks and comments. */
static size_t first_word(struct slice text)
{
    struct outline outline = {0};
    size_t at = 0;
    for (; at < text.size; at++) {
        if (outline.place == OUTLINE_CODE && text.data[at] > ' ' && !is_at(text, at, "//") &&
            !is_at(text, at, "/*"))
            break;
        outline_take(&outline, text.data[at]);
    }
    return at;
}

bool written_is_protobuf(struct slice text)
{
    static const char *const words[] = {"syntax",  "edition", "package", "import", "option",
                                        "message", "enum",    "service", "extend"};
    size_t at = first_word(text);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (is_at(text, at, words[i]))
            return true;
    }
    return false;
}

static size_t line_of(struct slice text, size_t at)
{
    size_t line = 1;
    for (size_t i = 0; i < at; i++)
        line += text.data[i] == '\n';
    return line;
}

/* Blanks keep lines and columns right. Returns the position of the first comment, or the size. */
static size_t comments_blank(uint8_t *text, size_t size)
{
    struct outline outline = {0};
    size_t first = size;
    for (size_t at = 0; at < size; at++) {
        bool was_within = outline.place >= OUTLINE_LINE_COMMENT;
        outline_take(&outline, text[at]);
        if (was_within && text[at] != '\n') {
            text[at] = ' ';
        } else if (!was_within && outline.place >= OUTLINE_LINE_COMMENT) {
            text[at - 1] = text[at] = ' ';
            first = first < size ? first : at - 1;
        }
    }
    return first;
}

static bool has_json_keyword(const struct jvalue *schema)
{
    static const char *const keywords[] = {"$id",
                                           "$ref",
                                           "$defs",
                                           "definitions",
                                           "properties",
                                           "patternProperties",
                                           "additionalProperties",
                                           "required",
                                           "allOf",
                                           "anyOf",
                                           "oneOf",
                                           "not",
                                           "if",
                                           "enum",
                                           "const",
                                           "format",
                                           "pattern",
                                           "minLength",
                                           "maxLength",
                                           "minimum",
                                           "maximum",
                                           "minItems",
                                           "maxItems",
                                           "uniqueItems",
                                           "contains",
                                           "prefixItems",
                                           "additionalItems",
                                           "unevaluatedItems",
                                           "contentEncoding",
                                           "contentMediaType"};
    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++) {
        if (jvalue_get(schema, keywords[i]) != NULL)
            return true;
    }
    return false;
}

/* Both formats have the types string, boolean, null and array. An Avro schema may have any other
 * member, so a keyword counts only if nothing speaks for Avro. */
static bool is_json_schema(const struct jvalue *schema, bool has_keyword)
{
    const struct jvalue *type = jvalue_get(schema, "type"), *items = jvalue_get(schema, "items");
    if (jvalue_is(schema, JVALUE_ARRAY)) /* A union, or the items of a tuple. */
        return is_json_schema(jvalue_at(schema, 0), has_keyword);
    if (!jvalue_is(schema, JVALUE_OBJECT))
        return jvalue_is_boolean(schema);
    if (jvalue_is_text(type, "object") || jvalue_is_text(type, "number") ||
        jvalue_is_text(type, "integer") ||
        (jvalue_get(schema, "$schema") != NULL && !jvalue_is_text(type, "record")))
        return true;
    if (jvalue_get(schema, "logicalType") != NULL || jvalue_get(schema, "fields") != NULL)
        return false;
    has_keyword = has_keyword || has_json_keyword(schema);
    if (jvalue_is_text(type, "array") && items != NULL)
        return is_json_schema(items, has_keyword);
    if (jvalue_is(type, JVALUE_ARRAY))
        return has_keyword || jvalue_get(schema, "name") == NULL;
    return has_keyword &&
           (type == NULL || jvalue_is_text(type, "string") || jvalue_is_text(type, "array") ||
            jvalue_is_text(type, "boolean") || jvalue_is_text(type, "null"));
}

static bool is_body(const struct jvalue *root)
{
    const struct jvalue *version = jvalue_get(root, "version");
    size_t parts =
        (size_t)(jvalue_get(root, "metadata") != NULL) + (jvalue_get(root, "ruleSet") != NULL);
    bool names_latest = version != NULL && small_number_of(version) == -1;
    return jvalue_get(root, "type") == NULL &&
           (jvalue_is(jvalue_get(root, "schema"), JVALUE_STRING) ||
            (parts > 0 && jvalue_member_count(root) == parts + names_latest));
}

/* Other unknown members pass, because the answer of any registry may be written as it is. */
static bool is_misplaced(struct slice name)
{
    static const char *const words[] = {
        "metadata", "meta",     "properties", "tags",        "sensitive",     "ruleSet",
        "ruleSets", "rule_set", "rules",      "domainRules", "encodingRules", "migrationRules"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (name.size == strlen(words[i]) &&
            strncasecmp((const char *)name.data, words[i], name.size) == 0)
            return !slice_equals_text(name, "metadata") && !slice_equals_text(name, "ruleSet");
    }
    return false;
}

/* A writer sees no answer, so it would not notice that a member had no effect. */
static enum error members_check(const struct jvalue *root, struct slice contract,
                                struct schema_problem *problem)
{
    for (size_t i = 0; i < jvalue_member_count(root); i++) {
        struct slice name = jvalue_member(root, i).name;
        const struct jvalue *value = jvalue_member(root, i).value;
        if (is_misplaced(name) && jvalue_length(value) + jvalue_member_count(value) > 0)
            return schema_refuse(problem, ERROR_INVALID_RECORD,
                                 "the member \"%.*s\" is unknown: use \"metadata\" or \"ruleSet\"",
                                 SLICE_PRINT(name));
    }
    for (struct contract_entry entry; contract_unpack(&contract, &entry);) {
        if (entry.section == SECTION_METADATA_UNKNOWN)
            return schema_refuse(
                problem, ERROR_INVALID_RECORD,
                "\"metadata\" has no member \"%.*s\": use properties, tags or sensitive",
                SLICE_PRINT(entry.name));
        if (entry.section == SECTION_RULES_UNKNOWN)
            return schema_refuse(problem, ERROR_INVALID_RECORD,
                                 "\"ruleSet\" has no member \"%.*s\": use domainRules, "
                                 "encodingRules, migrationRules or enableAt",
                                 SLICE_PRINT(entry.name));
        if (entry.unknown.size > 0)
            return schema_refuse(problem, ERROR_INVALID_RECORD,
                                 "the rule %.*s has an unknown member: %.*s",
                                 SLICE_PRINT(entry.name), (int)entry.unknown.size - 1,
                                 (const char *)entry.unknown.data + 1);
    }
    return ERROR_NONE;
}

static enum error body_read(const struct jvalue *root, struct arena *arena,
                            struct registry_request *request, struct schema_problem *problem)
{
    enum rest_code code = rest_body_read(request->text, arena, request, problem);
    if (code != 0)
        return code == CODE_UNAVAILABLE ? ERROR_OUT_OF_MEMORY : ERROR_INVALID_RECORD;
    if (request->id > 0) /* An import keeps what another registry has stored. */
        return ERROR_NONE;
    /* A change of the latest version counts also if an earlier version equals its result. */
    if (request->text.size == 0 && request->version == 0)
        request->version = -1;
    return members_check(root, request->contract, problem);
}

static enum error start_refuse(struct slice text, size_t at, struct schema_problem *problem)
{
    static const char *const known[][2] = {{"Obj\1", "an Avro data file"},
                                           {"<", "XML"},
                                           {"---", "YAML"},
                                           {"protocol", "Avro IDL"},
                                           {"@namespace", "Avro IDL"},
                                           {"namespace", "Avro IDL or Thrift"},
                                           {"record", "Avro IDL"}};
    const char *kind = "neither JSON nor Protobuf";
    problem->is_cut_off = at == text.size;
    if (problem->is_cut_off)
        return schema_refuse(problem, ERROR_INVALID_RECORD,
                             "the file is empty but for blanks and comments");
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (is_at(text, at, known[i][0]))
            kind = known[i][1];
    }
    return schema_refuse(
        problem, ERROR_INVALID_RECORD,
        "line %zu: the text is %s: write an .avsc file, a JSON Schema or a .proto file",
        line_of(text, at), kind);
}

enum error written_read(struct slice text, struct arena *arena, struct registry_request *request,
                        struct schema_problem *problem)
{
    const struct jvalue *root;
    size_t start = first_word(text);
    request->text = text;
    request->format = written_is_protobuf(text) ? SCHEMA_PROTOBUF : SCHEMA_AVRO;
    if (request->format == SCHEMA_PROTOBUF)
        return ERROR_NONE;
    if (start == text.size || strchr("{[\"", text.data[start]) == NULL)
        return start_refuse(text, start, problem);
    request->text = arena_copy(arena, text);
    if (slice_is_null(request->text))
        return ERROR_OUT_OF_MEMORY;
    size_t comment = comments_blank((uint8_t *)(uintptr_t)request->text.data, text.size);
    enum error error =
        jvalue_parse(request->text, JVALUE_KEEP_LAST, DEPTH_MAX, arena, &root, problem);
    if (error != ERROR_NONE || !jvalue_is(root, JVALUE_OBJECT))
        return error == ERROR_MALFORMED ? ERROR_INVALID_RECORD : error;
    if (is_body(root))
        return body_read(root, arena, request, problem);
    if (is_json_schema(root, false))
        request->format = SCHEMA_JSON;
    if (request->format == SCHEMA_JSON && comment < text.size)
        return schema_refuse(problem, ERROR_INVALID_RECORD,
                             "line %zu: a JSON Schema cannot have a comment: use \"$comment\"",
                             line_of(text, comment));
    if (request->format == SCHEMA_AVRO && jvalue_get(root, "type") == NULL)
        return schema_refuse(problem, ERROR_INVALID_RECORD,
                             "line %zu: the object is no schema: Avro needs \"type\", and JSON "
                             "Schema is told by \"$schema\"",
                             line_of(text, start));
    return ERROR_NONE;
}
