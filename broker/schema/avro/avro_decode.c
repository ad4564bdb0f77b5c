/* SPDX-License-Identifier: Apache-2.0 */
/* An Avro datum as JSON. A union shows its value bare unless that is ambiguous, bytes are base64,
 * and logical types are strings. Without a text to write to, the same walk checks the datum. */
#include "schema/avro/avro_type.h"

#include "base/varint.h"
#include "schema/json_print.h"

#include <endian.h>

/* Values can take no bytes at all, so a few bytes could stand for billions of them. */
enum { FREE_STEPS = 100000, STEPS_PER_BYTE = 64 };

struct decoder {
    const uint8_t *at, *end;
    struct text *json; /* NULL: it only checks. */
    size_t size_max;
    int64_t steps;
    int depth;
    enum error error;
    struct schema_problem *problem;
};

static bool decode(struct decoder *decoder, const struct avro_type *type,
                   const struct schema_path *path);

static bool refuse(struct decoder *decoder, const struct schema_path *path, const char *reason)
{
    decoder->error = schema_refuse_at(decoder->problem, ERROR_INVALID_RECORD, path, "%s", reason);
    return false;
}

static inline void put(struct decoder *decoder, const char *word)
{
    if (decoder->json != NULL)
        json_print_word(decoder->json, word);
}

static inline bool take_long(struct decoder *decoder, const struct schema_path *path,
                             int64_t *ret_value)
{
    size_t used = varlong_read(decoder->at, (size_t)(decoder->end - decoder->at), ret_value);
    decoder->at += used;
    return used > 0 ||
           refuse(decoder, path, "the record ends before this value, or has no number here");
}

static inline bool take_bytes(struct decoder *decoder, const struct schema_path *path, int64_t size,
                              struct slice *ret_bytes)
{
    if (size < 0 || size > decoder->end - decoder->at)
        return refuse(decoder, path, "the value is longer than the rest of the record");
    *ret_bytes = slice_from(decoder->at, (size_t)size);
    decoder->at += size;
    return true;
}

static bool decode_string(struct decoder *decoder, const struct schema_path *path,
                          struct slice *ret_text)
{
    int64_t size = 0;
    if (!take_long(decoder, path, &size) || !take_bytes(decoder, path, size, ret_text))
        return false;
    bool is_utf8 = decoder->json == NULL ? text_is_utf8(*ret_text)
                                         : json_print_if_utf8(decoder->json, *ret_text);
    return is_utf8 || refuse(decoder, path, "the string is not UTF-8");
}

static bool decode_bytes(struct decoder *decoder, const struct avro_type *type,
                         const struct schema_path *path)
{
    int64_t size = type->size;
    struct slice bytes = SLICE_EMPTY;
    if ((type->kind == AVRO_BYTES && !take_long(decoder, path, &size)) ||
        !take_bytes(decoder, path, size, &bytes))
        return false;
    if (type->logical == AVRO_DECIMAL && size > AVRO_DECIMAL_BYTES_MAX)
        return refuse(decoder, path, "the decimal has more digits than its precision");
    if (decoder->json == NULL)
        return true;
    if (type->logical == AVRO_DECIMAL)
        avro_decimal_print(type, bytes, decoder->json);
    else if (type->logical == AVRO_UUID)
        avro_uuid_print(bytes, decoder->json);
    else
        json_print_base64(decoder->json, bytes);
    return true;
}

static bool decode_integer(struct decoder *decoder, const struct avro_type *type,
                           const struct schema_path *path)
{
    int64_t value = 0;
    if (!take_long(decoder, path, &value))
        return false;
    if (type->kind == AVRO_INT && value != (int32_t)value)
        return refuse(decoder, path, "the number is too large for an int");
    if (decoder->json != NULL && type->logical != AVRO_PLAIN)
        avro_time_print(type, value, decoder->json);
    else if (decoder->json != NULL)
        json_print_integer(decoder->json, value);
    return true;
}

static bool decode_real(struct decoder *decoder, bool is_float, const struct schema_path *path)
{
    struct slice bytes = SLICE_EMPTY;
    if (!take_bytes(decoder, path, is_float ? 4 : 8, &bytes))
        return false;
    if (decoder->json == NULL)
        return true;
    uint64_t bits = 0;
    memcpy(&bits, bytes.data, bytes.size);
    bits = le64toh(bits);
    if (is_float)
        json_print_float(decoder->json, (union {
                                            uint32_t bits;
                                            float value;
                                        }){(uint32_t)bits}
                                            .value);
    else
        json_print_double(decoder->json, (union {
                                             uint64_t bits;
                                             double value;
                                         }){bits}
                                             .value);
    return true;
}

/* A call of memcpy costs more than copying a short name. The two pieces may overlap. */
static inline char *name_copy(char *out, struct slice name)
{
    if (name.size > 16 || name.size < 2)
        return mempcpy(out, name.data, name.size);
    if (name.size >= 8) {
        memcpy(out, name.data, 8);
        memcpy(out + name.size - 8, name.data + name.size - 8, 8);
    } else if (name.size >= 4) {
        memcpy(out, name.data, 4);
        memcpy(out + name.size - 4, name.data + name.size - 4, 4);
    } else {
        memcpy(out, name.data, 2);
        out[name.size - 1] = (char)name.data[name.size - 1];
    }
    return out + name.size;
}

static bool decode_record(struct decoder *decoder, const struct avro_type *type,
                          const struct schema_path *path)
{
    struct schema_path step = {.parent = path};
    put(decoder, "{");
    for (uint32_t i = 0; i < type->count; i++) {
        const struct slice name = type->fields[i].name;
        char *out = decoder->json == NULL ? NULL : json_print_room(decoder->json, name.size + 4);
        step.name = name;
        if (out != NULL) {
            const char *start = out;
            if (i > 0)
                *out++ = ',';
            *out++ = '"';
            out = name_copy(out, name);
            *out++ = '"';
            *out++ = ':';
            decoder->json->size += (size_t)(out - start);
        }
        if (!decode(decoder, type->fields[i].type, &step))
            return false;
    }
    put(decoder, "}");
    return true;
}

/* Arrays and maps come in blocks. A negative count is followed by the block's size. */
static bool decode_blocks(struct decoder *decoder, const struct avro_type *type,
                          const struct schema_path *path)
{
    bool is_map = type->kind == AVRO_MAP;
    struct schema_path step = {.parent = path};
    put(decoder, is_map ? "{" : "[");
    for (;;) {
        int64_t count = 0;
        int64_t size = 0;
        if (!take_long(decoder, path, &count) || (count < 0 && !take_long(decoder, path, &size)))
            return false;
        if (count == 0)
            break;
        for (; count != 0; count += count < 0 ? 1 : -1, step.index++) {
            if (step.index > 0)
                put(decoder, ",");
            if (is_map && !decode_string(decoder, path, &step.name))
                return false;
            if (is_map)
                put(decoder, ":");
            if (!decode(decoder, type->branches[0], &step))
                return false;
        }
    }
    put(decoder, is_map ? "}" : "]");
    return true;
}

/* NaN and the infinities are shown as strings. All bits of their exponent are set. */
static bool looks_like_string(const struct decoder *decoder, const struct avro_type *branch)
{
    ptrdiff_t size = branch->kind == AVRO_FLOAT ? 4 : 8;
    unsigned exponent = branch->kind == AVRO_FLOAT ? 0x7f80 : 0x7ff0;
    return avro_shape_of(branch) == SHAPE_REAL && decoder->end - decoder->at >= size &&
           ((decoder->at[size - 1] << 8 | decoder->at[size - 2]) & exponent) == exponent;
}

/* A time that the calendar lacks is shown as a number. */
static bool looks_like_number(const struct decoder *decoder, const struct avro_type *branch)
{
    int64_t value = 0;
    return avro_is_time(branch) &&
           varlong_read(decoder->at, (size_t)(decoder->end - decoder->at), &value) > 0 &&
           avro_time_is_number(branch, value);
}

static bool decode_branch(struct decoder *decoder, const struct avro_type *type,
                          const struct avro_type *branch, const struct schema_path *path)
{
    bool is_named = (type->named_shapes != 0 && (type->named_shapes & avro_shape_of(branch))) ||
                    (type->has_reals_and_strings && looks_like_string(decoder, branch)) ||
                    (type->has_times_and_numbers && looks_like_number(decoder, branch));
    if (!is_named || decoder->json == NULL)
        return decode(decoder, branch, path);
    put(decoder, "{");
    json_print_string(decoder->json, slice_of(avro_type_name(branch)));
    put(decoder, ":");
    bool is_decoded = decode(decoder, branch, path);
    put(decoder, "}");
    return is_decoded;
}

static bool decode_choice(struct decoder *decoder, const struct avro_type *type,
                          const struct schema_path *path)
{
    int64_t index = 0;
    if (!take_long(decoder, path, &index))
        return false;
    if (index < 0 || index >= type->count)
        return refuse(decoder, path,
                      type->kind == AVRO_ENUM ? "the enum has no symbol of this number"
                                              : "the union has no branch of this number");
    if (type->kind == AVRO_UNION)
        return decode_branch(decoder, type, type->branches[index], path);
    if (decoder->json != NULL)
        json_print_string(decoder->json, type->fields[index].name);
    return true;
}

static bool decode_nested(struct decoder *decoder, const struct avro_type *type,
                          const struct schema_path *path)
{
    if (++decoder->depth > SCHEMA_DEPTH_MAX) {
        decoder->error = schema_refuse_at(decoder->problem, ERROR_TOO_LARGE, path,
                                          "values nest deeper than %d", SCHEMA_DEPTH_MAX);
        return false;
    }
    bool is_decoded = type->kind == AVRO_RECORD ? decode_record(decoder, type, path)
                                                : decode_blocks(decoder, type, path);
    decoder->depth--;
    return is_decoded;
}

static bool decode(struct decoder *decoder, const struct avro_type *type,
                   const struct schema_path *path)
{
    struct slice bytes = SLICE_EMPTY;
    if (--decoder->steps < 0 ||
        (decoder->json != NULL && decoder->json->size > decoder->size_max)) {
        decoder->error =
            schema_refuse(decoder->problem, ERROR_TOO_LARGE,
                          "the record stands for more than %d values a byte, or %d bytes of JSON",
                          STEPS_PER_BYTE, SCHEMA_DECODED_BYTES_MAX);
        return false;
    }
    switch (type->kind) {
    case AVRO_NULL:
        put(decoder, "null");
        return true;
    case AVRO_BOOLEAN:
        if (!take_bytes(decoder, path, 1, &bytes))
            return false;
        put(decoder, bytes.data[0] != 0 ? "true" : "false");
        return bytes.data[0] <= 1 || refuse(decoder, path, "a boolean is 0 or 1");
    case AVRO_INT:
    case AVRO_LONG:
        return decode_integer(decoder, type, path);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return decode_real(decoder, type->kind == AVRO_FLOAT, path);
    case AVRO_STRING:
        return decode_string(decoder, path, &bytes);
    case AVRO_BYTES:
    case AVRO_FIXED:
        return decode_bytes(decoder, type, path);
    case AVRO_ENUM:
    case AVRO_UNION:
        return decode_choice(decoder, type, path);
    default:
        return decode_nested(decoder, type, path);
    }
}

int64_t avro_steps_for(size_t size)
{
    return FREE_STEPS + STEPS_PER_BYTE * (int64_t)size;
}

bool avro_decode_part(const struct avro_type *type, struct slice *bytes, int64_t *steps,
                      struct text *json)
{
    struct schema_problem problem;
    struct decoder decoder = {.at = bytes->data,
                              .end = bytes->data + bytes->size,
                              .json = json,
                              .size_max = json->size + SCHEMA_DECODED_BYTES_MAX,
                              .steps = *steps,
                              .problem = &problem};
    bool is_decoded = decode(&decoder, type, NULL);
    *bytes = slice_from(decoder.at, (size_t)(decoder.end - decoder.at));
    *steps = decoder.steps;
    return is_decoded;
}

enum error avro_decode(const struct schema *schema, struct schema_datum datum, struct text *json,
                       struct schema_problem *problem)
{
    const struct avro_type *type = avro_of(schema)->type;
    int64_t steps = schema_steps_grant(datum, avro_steps_for(datum.bytes.size));
    struct decoder decoder = {.at = datum.bytes.data,
                              .end = datum.bytes.data + datum.bytes.size,
                              .json = json,
                              .size_max =
                                  (json != NULL ? json->size : 0) + SCHEMA_DECODED_BYTES_MAX,
                              .steps = steps,
                              .problem = problem};
    /* Confluent's serializers write a datum of the schema "bytes" without its length. */
    struct avro_type bare = {.kind = AVRO_FIXED, .size = (int64_t)datum.bytes.size};
    bool is_decoded = decode(&decoder, type->kind == AVRO_BYTES ? &bare : type, NULL);
    schema_steps_spend(datum, steps - decoder.steps);
    if (!is_decoded)
        return decoder.error;
    if (decoder.at < decoder.end)
        return schema_refuse(problem, ERROR_INVALID_RECORD, "%td bytes follow the last field",
                             decoder.end - decoder.at);
    return ERROR_NONE;
}
