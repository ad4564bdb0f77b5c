/* SPDX-License-Identifier: Apache-2.0 */
/* JSON as an Avro datum: the reverse of avro_decode.c. It also takes numbers as strings, logical
 * types as their plain values, and {"BRANCH": value} for a union. A missing field gets its default.
 */
#include "base/hex.h"
#include "schema/avro/avro_type.h"

#include "base/base64.h"
#include "base/varint.h"
#include "schema/jvalue_print.h"
#include "schema/number.h"

#include <endian.h>
#include <fnmatch.h>

/* Unions are tried branch by branch, which can cost more than the text is long. */
enum { FREE_STEPS = 1000000, STEPS_PER_BYTE = 64 };

struct encoder {
    struct text *bytes;
    size_t size_max;
    int64_t steps;
    int depth;
    bool is_default;  /* Defaults have no logical types, and a character for each byte. */
    bool is_quiet;    /* A branch of a union is only tried. */
    bool only_checks; /* Like Java, the check of a default takes any string for fixed and enum. */
    struct schema_problem *problem;
};

static enum error encode(struct encoder *encoder, const struct avro_type *type,
                         const struct jvalue *value, const struct schema_path *path);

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

static bool integer_of(const struct jvalue *value, int64_t *ret_number)
{
    __int128_t number;
    bool is_whole = number_to_integer(jvalue_number_or_string(value), &number);
    *ret_number = (int64_t)number;
    return is_whole && number == *ret_number;
}

static bool has_form(const char *digits, const char *pattern)
{
    return fnmatch(pattern, digits, 0) == 0;
}

/* A count of days or ticks may stand in quotes. But "20240105" and "103000" are more likely a date
 * and a time without their separators. */
static bool looks_like_calendar(const struct avro_type *type, const char *text)
{
    size_t count = strspn(text, "0123456789");
    if (count > 1 && text[0] == '0')
        return true;
    if (type->logical == AVRO_TIME)
        return (count <= 2 && text[count] == '.' && text[0] != '0') ||
               ((count == 4 || count == 6 || count == 6 + (size_t)type->scale) &&
                (has_form(text, "1?[0-5]*") || has_form(text, "2[0-4][0-5]*")));
    bool has_year = has_form(text, "19*") || has_form(text, "20*") || has_form(text, "9999*");
    if (type->logical == AVRO_DATE)
        return count == 7 ? has_year : count >= 6;
    bool has_day =
        has_year && (has_form(text, "????0[1-9][0-3]*") || has_form(text, "????1[0-2][0-3]*"));
    return has_day && (count == 8 || count == 10 || count == 12 || count == 14 || count == 17);
}

static enum error encode_integer(struct encoder *encoder, const struct avro_type *type,
                                 const struct jvalue *value, const struct schema_path *path)
{
    int64_t number = 0;
    bool is_time = type->logical != AVRO_PLAIN && !encoder->is_default;
    bool is_number =
        encoder->is_default ? avro_json_integer(value, &number) : integer_of(value, &number);
    const char *text = (const char *)jvalue_string(value).data;
    if (is_number && is_time && text != NULL && looks_like_calendar(type, text))
        return REFUSE(
            encoder, path,
            "\"%.30s\" is ambiguous: write a string such as \"%s\", or a count without quotes",
            text, avro_time_example(type));
    if (!is_number && is_time && jvalue_is(value, JVALUE_STRING))
        is_number = avro_time_parse(type, jvalue_string(value), &number);
    if (is_number && (type->kind == AVRO_LONG || number == (int32_t)number))
        return put_long(encoder, number);
    if (is_time && type->logical != AVRO_DATE)
        return REFUSE(
            encoder, path,
            "expected a string such as \"%s\", with at most %d decimals and %s, or a whole number",
            avro_time_example(type), type->scale,
            type->logical == AVRO_TIMESTAMP ? "Z or an offset" : "no offset");
    if (is_time)
        return REFUSE(encoder, path, "expected a string such as \"%s\", or a whole number",
                      avro_time_example(type));
    return REFUSE(encoder, path, "expected %s, a whole number of %d bits",
                  type->kind == AVRO_INT ? "an int" : "a long", type->kind == AVRO_INT ? 32 : 64);
}

static enum error encode_real(struct encoder *encoder, bool is_float, const struct jvalue *value,
                              const struct schema_path *path)
{
    double number;
    struct slice text = jvalue_number_or_string(value);
    enum number_fit fit = number_to_real(text, is_float, &number);
    /* For every other reader of the schema, a default means its nearest value. */
    if (fit == NUMBER_INVALID || (fit == NUMBER_CHANGED && !encoder->is_default))
        return encoder->is_quiet ? ERROR_INVALID_RECORD
                                 : number_refuse_real(text, is_float, path, encoder->problem);
    union {
        float single;
        double whole;
        uint32_t bits32;
        uint64_t bits64;
    } real = {.whole = number};
    if (is_float)
        real.single = (float)number;
    uint64_t bits = htole64(is_float ? real.bits32 : real.bits64);
    return put_bytes(encoder, slice_from(&bits, is_float ? 4 : 8), false);
}

static enum error encode_decimal(struct encoder *encoder, const struct avro_type *type,
                                 const struct jvalue *value, const struct schema_path *path)
{
    uint8_t bytes[AVRO_DECIMAL_BYTES_MAX];
    bool is_parsed = avro_decimal_parse(type, jvalue_number_or_string(value), bytes);
    size_t first = 0;
    while (is_parsed && first < sizeof bytes - 1 && bytes[first] == (bytes[first + 1] >> 7) * 0xff)
        first++;
    size_t size = type->kind == AVRO_FIXED ? (size_t)type->size : sizeof bytes - first;
    if (!is_parsed || size < sizeof bytes - first)
        return REFUSE(encoder, path,
                      "expected a decimal with at most %d digits before the point and "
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
                               const struct jvalue *value, const struct schema_path *path,
                               bool has_length)
{
    struct slice text = jvalue_string(value);
    bool is_uuid = type->logical == AVRO_UUID && !encoder->is_default;
    uint8_t *bytes = memory_allocate_raw(text.size + 16);
    size_t size = 16;
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    bool is_read = jvalue_is(value, JVALUE_STRING);
    if (is_read && encoder->is_default)
        size = characters_to_bytes(text, bytes);
    else if (is_read)
        is_read = is_uuid ? guid_read(text, bytes) : base64_decode(text, bytes, text.size, &size);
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
                                const struct jvalue *value, const struct schema_path *path)
{
    if (!jvalue_is(value, JVALUE_OBJECT))
        return REFUSE(encoder, path, "expected an object with the fields of \"%.60s\"", type->name);
    for (size_t i = 0; i < jvalue_member_count(value) && !encoder->is_default;
         i++, encoder->steps--) {
        struct schema_path step = {.parent = path, .name = jvalue_member(value, i).name};
        if (avro_field_find(type, step.name) == NULL)
            return REFUSE(encoder, &step, "\"%.60s\" has no such field", type->name);
    }
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < type->count && error == ERROR_NONE; i++) {
        const struct avro_field *field = &type->fields[i];
        struct schema_path step = {.parent = path, .name = field->name};
        const struct jvalue *member = jvalue_find(value, field->name);
        encoder->steps -= (int64_t)(field->name.size / STEPS_PER_BYTE);
        error = member != NULL ? encode(encoder, field->type, member, &step)
                               : encode_default(encoder, field, &step);
    }
    return error;
}

static enum error encode_elements(struct encoder *encoder, const struct avro_type *type,
                                  const struct jvalue *value, const struct schema_path *path)
{
    bool is_map = type->kind == AVRO_MAP;
    if (is_map ? !jvalue_is(value, JVALUE_OBJECT) : !jvalue_is(value, JVALUE_ARRAY))
        return REFUSE(encoder, path, "expected an %s", is_map ? "object" : "array");
    size_t count = is_map ? jvalue_member_count(value) : jvalue_length(value);
    enum error error = count > 0 ? put_long(encoder, (int64_t)count) : ERROR_NONE;
    for (size_t i = 0; i < count && error == ERROR_NONE; i++) {
        struct schema_path step = {.parent = path, .index = (int64_t)i};
        const struct jvalue *element = is_map ? jvalue_member(value, i).value : jvalue_at(value, i);
        if (is_map) {
            step.name = jvalue_member(value, i).name;
            (void)put_bytes(encoder, step.name, true);
        }
        error = encode(encoder, type->branches[0], element, &step);
    }
    return error == ERROR_NONE ? put_long(encoder, 0) : error;
}

static enum error encode_branch(struct encoder *encoder, const struct avro_type *type,
                                uint32_t index, const struct jvalue *value,
                                const struct schema_path *path)
{
    size_t size = encoder->bytes->size;
    (void)put_long(encoder, index);
    enum error error = encode(encoder, type->branches[index], value, path);
    if (error != ERROR_NONE)
        encoder->bytes->size = size;
    return error;
}

enum rank { RANK_OWN_SHAPE, RANK_OTHER, RANK_RESPELLED, RANKS };

/* A date would show "12" as "1970-01-13", and a decimal "007" as "7". */
static bool respells_string(const struct avro_type *branch, struct slice text)
{
    struct number number;
    if (branch->logical == AVRO_PLAIN || !number_parse(text, &number))
        return false;
    const char *digits = (const char *)text.data;
    return avro_is_time(branch) ||
           (branch->logical == AVRO_DECIMAL &&
            (has_form(digits, "0[0-9]*") || strpbrk(digits, "+eE") != NULL));
}

/* "12" is a string before it is a number. 0.100000001 is a double before it is a float, which would
 * show it as 0.1. A default belongs to the first branch that takes it. */
static enum rank rank_of(struct encoder *encoder, const struct avro_type *branch,
                         const struct jvalue *value, unsigned shape)
{
    bool is_real = avro_shape_of(branch) == SHAPE_REAL;
    if (encoder->is_default)
        return is_real && shape == SHAPE_STRING ? RANK_OTHER : RANK_OWN_SHAPE;
    if (respells_string(branch, jvalue_string(value)))
        return RANK_RESPELLED;
    size_t size = encoder->bytes->size;
    if (is_real && !jvalue_print_same_real(encoder->bytes, value, branch->kind == AVRO_FLOAT))
        return RANK_RESPELLED;
    encoder->bytes->size = size;
    return avro_shape_of(branch) == shape ? RANK_OWN_SHAPE : RANK_OTHER;
}

static enum error try_branches(struct encoder *encoder, const struct avro_type *type,
                               const struct jvalue *value, const struct schema_path *path)
{
    bool was_quiet = encoder->is_quiet;
    enum error error = ERROR_INVALID_RECORD;
    struct number number;
    bool is_real = number_parse(jvalue_number(value), &number) && !number.is_plain;
    unsigned shape = jvalue_is(value, JVALUE_STRING) ? SHAPE_STRING
                     : is_real                       ? SHAPE_REAL
                                                     : SHAPE_INTEGER;
    /* Most unions are null and one type, and need no ranks. */
    bool is_optional = type->count == 2 && type->branches[0]->kind == AVRO_NULL;
    encoder->is_quiet = true;
    for (unsigned rank = 0; rank < (is_optional ? 1 : RANKS); rank++) {
        for (uint32_t i = 0; i < type->count && error == ERROR_INVALID_RECORD; i++) {
            if (is_optional || rank_of(encoder, type->branches[i], value, shape) == rank)
                error = encode_branch(encoder, type, i, value, path);
        }
    }
    encoder->is_quiet = was_quiet;
    return error;
}

/* The branch that {"NAME": value} names. A full name comes before a short one. NULL: none. */
static const struct jvalue *named_branch(const struct avro_type *type, const struct jvalue *value,
                                         uint32_t *ret_index)
{
    for (uint32_t i = 0; i < 2 * type->count && jvalue_member_count(value) == 1; i++) {
        const char *name = avro_type_name(type->branches[i % type->count]);
        const struct jvalue *inner =
            jvalue_get(value, i < type->count ? name : avro_short_name(name));
        *ret_index = i % type->count;
        if (inner != NULL)
            return inner;
    }
    return NULL;
}

/* Whether decoding may name the branch for this value, in a union whose other values are bare. */
static bool is_shown_named(const struct avro_type *type, const struct avro_type *branch,
                           const struct jvalue *value)
{
    int64_t number;
    if (avro_is_time(branch))
        return type->has_times_and_numbers && avro_json_integer(value, &number) &&
               avro_time_is_number(branch, number);
    return type->has_reals_and_strings && avro_shape_of(branch) == SHAPE_REAL &&
           (jvalue_is_text(value, "NaN") || jvalue_is_text(value, "Infinity") ||
            jvalue_is_text(value, "-Infinity"));
}

static enum error encode_union(struct encoder *encoder, const struct avro_type *type,
                               const struct jvalue *value, const struct schema_path *path)
{
    uint32_t index = 0;
    const struct jvalue *inner = encoder->is_default ? NULL : named_branch(type, value, &index);
    encoder->steps -= type->count / STEPS_PER_BYTE;
    /* Where decoding names no branch, a bare record or map may have a member of that name. */
    enum error error = inner != NULL && type->named_shapes != 0
                           ? ERROR_INVALID_RECORD
                           : try_branches(encoder, type, value, path);
    if (error == ERROR_NONE && inner != NULL && is_shown_named(type, type->branches[index], inner))
        return REFUSE(encoder, path,
                      "\"%s\" is both a branch of the union and a member of its map or record",
                      avro_type_name(type->branches[index]));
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
                              const struct jvalue *value, const struct schema_path *path)
{
    const struct avro_field *symbol = NULL;
    switch (type->kind) {
    case AVRO_NULL:
        return jvalue_is(value, JVALUE_NULL) ? ERROR_NONE : REFUSE(encoder, path, "expected null");
    case AVRO_BOOLEAN:
        return jvalue_is_boolean(value)
                   ? put_bytes(encoder, slice_from(jvalue_is(value, JVALUE_TRUE) ? "\1" : "", 1),
                               false)
                   : REFUSE(encoder, path, "expected true or false");
    case AVRO_INT:
    case AVRO_LONG:
        return encode_integer(encoder, type, value, path);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return encode_real(encoder, type->kind == AVRO_FLOAT, value, path);
    case AVRO_STRING:
        return jvalue_is(value, JVALUE_STRING) ? put_bytes(encoder, jvalue_string(value), true)
                                               : REFUSE(encoder, path, "expected a string");
    case AVRO_BYTES:
    case AVRO_FIXED:
        return type->logical == AVRO_DECIMAL && !encoder->is_default
                   ? encode_decimal(encoder, type, value, path)
                   : encode_bytes(encoder, type, value, path, type->kind == AVRO_BYTES);
    case AVRO_ENUM:
        if (encoder->only_checks && jvalue_is(value, JVALUE_STRING))
            return ERROR_NONE;
        symbol = avro_field_find(type, jvalue_string(value));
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

static enum error encode(struct encoder *encoder, const struct avro_type *type,
                         const struct jvalue *value, const struct schema_path *path)
{
    int nests = type->kind == AVRO_RECORD || type->kind == AVRO_ARRAY || type->kind == AVRO_MAP;
    /* A string or a number costs its length also where it does not fit. */
    encoder->steps -= (int64_t)(jvalue_number_or_string(value).size / STEPS_PER_BYTE);
    if (--encoder->steps < 0 || encoder->bytes->size > encoder->size_max)
        return schema_refuse_at(
            encoder->problem, ERROR_TOO_LARGE, path,
            "the value has more than %d MiB, or fits too many branches of unions",
            SCHEMA_DECODED_BYTES_MAX >> 20);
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
    const struct jvalue *root;
    (void)message;
    arena_init(&arena, AVRO_ARENA_BYTES_MAX);
    enum error error =
        jvalue_parse(json, JVALUE_REFUSE_REPEATS, 2 * SCHEMA_DEPTH_MAX, &arena, &root, problem);
    struct encoder encoder = {.bytes = bytes,
                              .size_max = bytes->size + SCHEMA_DECODED_BYTES_MAX,
                              .steps = FREE_STEPS + STEPS_PER_BYTE * (int64_t)json.size,
                              .problem = problem};
    if (error == ERROR_MALFORMED)
        error = ERROR_INVALID_RECORD;
    else if (error == ERROR_NONE && type->kind == AVRO_BYTES) /* See avro_decode. */
        error = encode_bytes(&encoder, type, root, NULL, false);
    else if (error == ERROR_NONE)
        error = encode(&encoder, type, root, NULL);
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
