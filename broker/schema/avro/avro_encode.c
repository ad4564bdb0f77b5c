/* SPDX-License-Identifier: Apache-2.0 */
/* JSON as an Avro datum: the reverse of avro_decode.c. It also takes numbers as strings, logical
 * types as their plain values, and {"BRANCH": value} for a union. A missing field gets its default.
 */
#include "schema/avro/avro_type.h"

#include "base/base64.h"
#include "base/varint.h"
#include "schema/json_print.h"

#include <endian.h>
#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>

/* Unions are tried branch by branch, which can cost more than the text is long. */
enum { FREE_STEPS = 1000000, STEPS_PER_BYTE = 64 };

struct encoder {
    struct text *bytes;
    size_t size_max;
    int64_t steps;
    int depth;
    bool is_default;  /* Defaults have no logical types, and a character for each byte. */
    bool is_quiet;    /* A branch of a union is only tried. */
    bool only_checks; /* Like Java, the check of a schema takes a fixed default of any size. */
    struct schema_problem *problem;
};

static enum error encode(struct encoder *encoder, const struct avro_type *type, const json_t *value,
                         const struct schema_path *path);

#define REFUSE(encoder, path, ...)                                                                 \
    ((encoder)->is_quiet                                                                           \
         ? ERROR_INVALID_RECORD                                                                    \
         : schema_refuse_at((encoder)->problem, ERROR_INVALID_RECORD, path, __VA_ARGS__))

static enum error put_long(struct encoder *encoder, int64_t value)
{
    uint8_t bytes[VARLONG_BYTES_MAX];
    text_add_bytes(encoder->bytes, bytes, varlong_write(bytes, value));
    return ERROR_NONE;
}

static enum error put_bytes(struct encoder *encoder, struct slice bytes, bool has_length)
{
    encoder->steps -= (int64_t)bytes.size / STEPS_PER_BYTE;
    if (has_length)
        (void)put_long(encoder, (int64_t)bytes.size);
    text_add_bytes(encoder->bytes, bytes.data, bytes.size);
    return ERROR_NONE;
}

static bool integer_of(const json_t *value, int64_t *ret_number)
{
    const char *text = json_string_value(value);
    double real = json_real_value(value);
    char *end = NULL;
    *ret_number = json_integer_value(value);
    if (json_is_real(value) && fabs(real) <= 0x1p53 && real == floor(real)) {
        *ret_number = (int64_t)real;
        return true;
    }
    if (text == NULL || (text[0] != '-' && (text[0] < '0' || text[0] > '9')))
        return json_is_integer(value);
    errno = 0;
    *ret_number = strtoll(text, &end, 10);
    return errno == 0 && end == text + json_string_length(value);
}

static enum error encode_integer(struct encoder *encoder, const struct avro_type *type,
                                 const json_t *value, const struct schema_path *path)
{
    int64_t number = 0;
    bool is_time = type->logical != AVRO_PLAIN && !encoder->is_default;
    bool is_number = (!encoder->is_default || json_is_integer(value)) && integer_of(value, &number);
    if (!is_number && is_time && json_is_string(value))
        is_number = avro_time_parse(type, avro_json_text(value), &number);
    if (is_number && (type->kind == AVRO_LONG || number == (int32_t)number))
        return put_long(encoder, number);
    if (is_time)
        return REFUSE(encoder, path, "expected a string such as \"%s\", or a whole number",
                      avro_time_example(type));
    return REFUSE(encoder, path, "expected %s, a whole number of %d bits",
                  type->kind == AVRO_INT ? "an int" : "a long", type->kind == AVRO_INT ? 32 : 64);
}

static enum error encode_real(struct encoder *encoder, bool is_float, const json_t *value,
                              const struct schema_path *path)
{
    double number = json_number_value(value);
    bool is_number = json_is_number(value);
    const char *text = json_string_value(value);
    if (text != NULL && text[0] > ' ') {
        char *end = NULL;
        errno = 0;
        number = strtod(text, &end);
        is_number = end == text + json_string_length(value) && (errno == 0 || isfinite(number));
    }
    union {
        float single;
        double whole;
        uint32_t bits32;
        uint64_t bits64;
    } real = {.whole = number};
    if (is_float)
        real.single = (float)number;
    if (!is_number || (is_float && isfinite(number) && !isfinite(real.single)))
        return REFUSE(encoder, path, "expected a number that fits a %s",
                      is_float ? "float" : "double");
    uint64_t bits = htole64(is_float ? real.bits32 : real.bits64);
    return put_bytes(encoder, slice_from(&bits, is_float ? 4 : 8), false);
}

static enum error encode_decimal(struct encoder *encoder, const struct avro_type *type,
                                 const json_t *value, const struct schema_path *path)
{
    uint8_t bytes[AVRO_DECIMAL_BYTES_MAX];
    struct text printed = {0};
    if (json_is_number(value))
        json_print_value(&printed, value, false);
    struct slice text = json_is_number(value) ? slice_of(printed.bytes) : avro_json_text(value);
    /* A JSON number was read as a double, which holds 15 digits for certain. */
    bool is_exact = !json_is_real(value) || text.size <= DBL_DIG + 1;
    bool is_parsed = is_exact && avro_decimal_parse(type, text, bytes);
    bool lacks_memory = printed.failed;
    text_done(&printed);
    if (lacks_memory)
        return ERROR_OUT_OF_MEMORY;
    size_t first = 0;
    while (is_parsed && first < sizeof bytes - 1 && bytes[first] == (bytes[first + 1] >> 7) * 0xff)
        first++;
    size_t size = type->kind == AVRO_FIXED ? (size_t)type->size : sizeof bytes - first;
    if (!is_parsed || size < sizeof bytes - first)
        return REFUSE(encoder, path,
                      "expected a decimal in a string, with at most %d digits before the point and "
                      "%d behind it",
                      type->precision - type->scale, type->scale);
    return put_bytes(encoder, slice_from(bytes + sizeof bytes - size, size),
                     type->kind == AVRO_BYTES);
}

/* Java keeps the low byte of each character of a default. */
static size_t characters_to_bytes(struct slice text, uint8_t *bytes)
{
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        if ((text.data[i] & 0xc0) == 0x80 && size > 0)
            bytes[size - 1] = (uint8_t)(bytes[size - 1] << 6 | (text.data[i] & 0x3f));
        else
            bytes[size++] = text.data[i];
    }
    return size;
}

static enum error encode_bytes(struct encoder *encoder, const struct avro_type *type,
                               const json_t *value, const struct schema_path *path, bool has_length)
{
    struct slice text = avro_json_text(value);
    bool is_uuid = type->logical == AVRO_UUID && !encoder->is_default;
    uint8_t *bytes = memory_allocate_raw(text.size + 16);
    size_t size = 16;
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    bool is_read = json_is_string(value);
    if (is_read && encoder->is_default)
        size = characters_to_bytes(text, bytes);
    else if (is_read)
        is_read =
            is_uuid ? avro_uuid_parse(text, bytes) : base64_decode(text, bytes, text.size, &size);
    enum error error;
    if (!is_read)
        error = REFUSE(encoder, path, "expected a string with %s",
                       is_uuid               ? "a UUID"
                       : encoder->is_default ? "the bytes"
                                             : "base64");
    else if (type->kind == AVRO_FIXED && size != (uint64_t)type->size && !encoder->only_checks)
        error = REFUSE(encoder, path, "expected %lld bytes, not %zu", (long long)type->size, size);
    else
        error = put_bytes(encoder, slice_from(bytes, size), has_length);
    memory_free(bytes);
    return error;
}

static enum error encode_default(struct encoder *encoder, const struct avro_field *field,
                                 const struct schema_path *path)
{
    bool was_default = encoder->is_default;
    if (field->otherwise == NULL)
        return REFUSE(encoder, path, "the field is missing, and has no default");
    encoder->is_default = true;
    enum error error = encode(encoder, field->type, field->otherwise, path);
    encoder->is_default = was_default;
    return error;
}

/* A member that the schema lacks is refused, because it would be lost. */
static enum error encode_record(struct encoder *encoder, const struct avro_type *type,
                                const json_t *value, const struct schema_path *path)
{
    if (!json_is_object(value))
        return REFUSE(encoder, path, "expected an object with the fields of \"%.60s\"", type->name);
    for (void *at = json_object_iter((json_t *)value); at != NULL && !encoder->is_default;
         at = json_object_iter_next((json_t *)value, at), encoder->steps--) {
        struct schema_path step = {.parent = path, .name = slice_of(json_object_iter_key(at))};
        if (avro_field_find(type, step.name) == NULL)
            return REFUSE(encoder, &step, "\"%.60s\" has no such field", type->name);
    }
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < type->count && error == ERROR_NONE; i++) {
        const struct avro_field *field = &type->fields[i];
        struct schema_path step = {.parent = path, .name = field->name};
        const json_t *member = json_object_get(value, (const char *)field->name.data);
        encoder->steps -= (int64_t)(field->name.size / STEPS_PER_BYTE);
        error = member != NULL ? encode(encoder, field->type, member, &step)
                               : encode_default(encoder, field, &step);
    }
    return error;
}

static enum error encode_elements(struct encoder *encoder, const struct avro_type *type,
                                  const json_t *value, const struct schema_path *path)
{
    bool is_map = type->kind == AVRO_MAP;
    if (is_map ? !json_is_object(value) : !json_is_array(value))
        return REFUSE(encoder, path, "expected an %s", is_map ? "object" : "array");
    size_t count = is_map ? json_object_size(value) : json_array_size(value);
    enum error error = count > 0 ? put_long(encoder, (int64_t)count) : ERROR_NONE;
    void *at = json_object_iter((json_t *)value);
    for (size_t i = 0; i < count && error == ERROR_NONE; i++) {
        struct schema_path step = {.parent = path, .index = (int64_t)i};
        const json_t *element = is_map ? json_object_iter_value(at) : json_array_get(value, i);
        if (is_map) {
            step.name = slice_of(json_object_iter_key(at));
            (void)put_bytes(encoder, step.name, true);
            at = json_object_iter_next((json_t *)value, at);
        }
        error = encode(encoder, type->branches[0], element, &step);
    }
    return error == ERROR_NONE ? put_long(encoder, 0) : error;
}

static enum error encode_branch(struct encoder *encoder, const struct avro_type *type,
                                uint32_t index, const json_t *value, const struct schema_path *path)
{
    size_t size = encoder->bytes->size;
    (void)put_long(encoder, index);
    enum error error = encode(encoder, type->branches[index], value, path);
    if (error != ERROR_NONE)
        encoder->bytes->size = size;
    return error;
}

/* Branches of the value's own shape come first: "12" is a string before it is a number. */
static enum error try_branches(struct encoder *encoder, const struct avro_type *type,
                               const json_t *value, const struct schema_path *path)
{
    bool was_quiet = encoder->is_quiet;
    enum error error = ERROR_INVALID_RECORD;
    unsigned shape = json_is_string(value) ? SHAPE_STRING
                     : json_is_real(value) ? SHAPE_REAL
                                           : SHAPE_INTEGER;
    encoder->is_quiet = true;
    for (uint32_t i = 0; i < 2 * type->count && error == ERROR_INVALID_RECORD; i++) {
        const struct avro_type *branch = type->branches[i % type->count];
        bool is_late = avro_shape_of(branch) != shape;
        if (is_late == (i >= type->count))
            error = encode_branch(encoder, type, i % type->count, value, path);
    }
    encoder->is_quiet = was_quiet;
    return error;
}

/* The branch that {"NAME": value} names. A full name comes before a short one. NULL: none. */
static const json_t *named_branch(const struct avro_type *type, const json_t *value,
                                  uint32_t *ret_index)
{
    for (uint32_t i = 0; i < 2 * type->count && json_object_size(value) == 1; i++) {
        const char *name = avro_type_name(type->branches[i % type->count]);
        const json_t *inner =
            json_object_get(value, i < type->count ? name : avro_short_name(name));
        *ret_index = i % type->count;
        if (inner != NULL)
            return inner;
    }
    return NULL;
}

static enum error encode_union(struct encoder *encoder, const struct avro_type *type,
                               const json_t *value, const struct schema_path *path)
{
    uint32_t index = 0;
    const json_t *inner = encoder->is_default ? NULL : named_branch(type, value, &index);
    encoder->steps -= type->count / STEPS_PER_BYTE;
    /* Where decoding names no branch, a bare record or map may have a member of that name. */
    enum error error = inner != NULL && type->named_shapes != 0
                           ? ERROR_INVALID_RECORD
                           : try_branches(encoder, type, value, path);
    if (error != ERROR_INVALID_RECORD)
        return error;
    if (inner != NULL)
        return encode_branch(encoder, type, index, inner, path);
    uint32_t candidates = 0;
    uint32_t candidate = 0;
    for (uint32_t i = 0; i < type->count; i++) {
        if (type->branches[i]->kind != AVRO_NULL) {
            candidates++;
            candidate = i;
        }
    }
    if (candidates == 1 && !encoder->is_quiet) /* The branch's own reason says more. */
        return encode_branch(encoder, type, candidate, value, path);
    return REFUSE(encoder, path,
                  "no branch of the union takes the value; write {\"%.60s\": value} to name one",
                  type->count > 0 ? avro_type_name(type->branches[candidate]) : "BRANCH");
}

static enum error encode_kind(struct encoder *encoder, const struct avro_type *type,
                              const json_t *value, const struct schema_path *path)
{
    const struct avro_field *symbol = NULL;
    switch (type->kind) {
    case AVRO_NULL:
        return json_is_null(value) ? ERROR_NONE : REFUSE(encoder, path, "expected null");
    case AVRO_BOOLEAN:
        return json_is_boolean(value)
                   ? put_bytes(encoder, slice_from(json_is_true(value) ? "\1" : "", 1), false)
                   : REFUSE(encoder, path, "expected true or false");
    case AVRO_INT:
    case AVRO_LONG:
        return encode_integer(encoder, type, value, path);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return encode_real(encoder, type->kind == AVRO_FLOAT, value, path);
    case AVRO_STRING:
        return json_is_string(value) ? put_bytes(encoder, avro_json_text(value), true)
                                     : REFUSE(encoder, path, "expected a string");
    case AVRO_BYTES:
    case AVRO_FIXED:
        return type->logical == AVRO_DECIMAL && !encoder->is_default
                   ? encode_decimal(encoder, type, value, path)
                   : encode_bytes(encoder, type, value, path, type->kind == AVRO_BYTES);
    case AVRO_ENUM:
        symbol = avro_field_find(type, avro_json_text(value));
        return symbol != NULL
                   ? put_long(encoder, symbol - type->fields)
                   : REFUSE(encoder, path, "expected a symbol of \"%.60s\", such as \"%.60s\"",
                            type->name,
                            type->count > 0 ? (const char *)type->fields[0].name.data : "");
    case AVRO_RECORD:
        return encode_record(encoder, type, value, path);
    case AVRO_UNION:
        return encode_union(encoder, type, value, path);
    default:
        return encode_elements(encoder, type, value, path);
    }
}

static enum error encode(struct encoder *encoder, const struct avro_type *type, const json_t *value,
                         const struct schema_path *path)
{
    int nests = type->kind == AVRO_RECORD || type->kind == AVRO_ARRAY || type->kind == AVRO_MAP;
    /* A string costs its length also where it does not fit. */
    encoder->steps -= (int64_t)(json_string_length(value) / STEPS_PER_BYTE);
    if (--encoder->steps < 0 || encoder->bytes->size > encoder->size_max)
        return schema_refuse_at(encoder->problem, ERROR_TOO_LARGE, path,
                                "the value is too large, or fits too many branches of unions");
    if (encoder->depth + nests > SCHEMA_DEPTH_MAX)
        return schema_refuse_at(encoder->problem, ERROR_TOO_LARGE, path,
                                "values nest deeper than %d", SCHEMA_DEPTH_MAX);
    encoder->depth += nests;
    enum error error = encode_kind(encoder, type, value, path);
    encoder->depth -= nests;
    return error;
}

enum error avro_encode(const struct schema *schema, struct slice json, struct slice message,
                       struct text *bytes, struct schema_problem *problem)
{
    const struct avro_type *type = avro_of(schema)->type;
    struct arena arena;
    struct json_document document = {0};
    (void)message;
    arena_init(&arena, AVRO_ARENA_BYTES_MAX);
    enum error error =
        json_document_parse(json, JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES,
                            2 * SCHEMA_DEPTH_MAX, &arena, &document);
    struct encoder encoder = {.bytes = bytes,
                              .size_max = bytes->size + SCHEMA_DECODED_BYTES_MAX,
                              .steps = FREE_STEPS + STEPS_PER_BYTE * (int64_t)json.size,
                              .problem = problem};
    if (error == ERROR_MALFORMED)
        error = schema_refuse(problem, ERROR_INVALID_RECORD, "no JSON, column %d: %s",
                              document.problem.column, document.problem.text);
    else if (error == ERROR_NONE && type->kind == AVRO_BYTES) /* See avro_decode. */
        error = encode_bytes(&encoder, type, document.root, NULL, false);
    else if (error == ERROR_NONE)
        error = encode(&encoder, type, document.root, NULL);
    arena_done(&arena);
    return error;
}

enum error avro_check_defaults(const struct avro_type *record, int64_t *steps,
                               struct schema_problem *problem)
{
    struct text bytes = {0};
    struct schema_problem inner = {0};
    struct encoder encoder = {.bytes = &bytes,
                              .size_max = SCHEMA_DECODED_BYTES_MAX,
                              .steps = *steps,
                              .only_checks = true,
                              .problem = &inner};
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < record->count && error == ERROR_NONE; i++) {
        const struct avro_field *field = &record->fields[i];
        bytes.size = 0;
        error = field->otherwise != NULL ? encode_default(&encoder, field, NULL) : ERROR_NONE;
        if (error != ERROR_NONE)
            (void)schema_refuse(
                problem, error, "%.60s: the default of field \"%.60s\" is no %s: %s", record->name,
                (const char *)field->name.data, avro_kind_names[field->type->kind], inner.reason);
    }
    if (bytes.failed)
        error = ERROR_OUT_OF_MEMORY;
    *steps = encoder.steps;
    text_done(&bytes);
    return error;
}
