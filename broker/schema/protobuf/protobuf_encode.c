/* SPDX-License-Identifier: Apache-2.0 */
/* JSON as a Protobuf record: the reverse of protobuf_decode.c. It also takes the fields' JSON
 * names, numbers as strings, enums as numbers, and null for a field that is not set. */
#include "schema/protobuf/protobuf.h"

#include "base/base64.h"
#include "base/byteorder.h"
#include "base/varint.h"
#include "schema/jvalue.h"
#include "schema/number.h"

struct encoder {
    const struct protobuf_file *file;
    struct text *bytes;
    struct arena *arena;
    int depth;
    struct schema_problem *problem;
};

struct member {
    const struct protobuf_field *field;
    const struct jvalue *value;
};

static enum error encode_message(struct encoder *encoder, const struct protobuf_message *message,
                                 const struct jvalue *value, const struct schema_path *path,
                                 bool is_in_any);

#define REFUSE(encoder, path, ...)                                                                 \
    schema_refuse_at((encoder)->problem, ERROR_INVALID_RECORD, path, __VA_ARGS__)

static void put_number(struct text *bytes, enum protobuf_wire wire, uint64_t bits)
{
    uint8_t room[VARLONG_BYTES_MAX];
    store_le64(room, bits);
    text_add_bytes(bytes, room,
                   wire == PROTOBUF_WIRE_FIXED32   ? 4
                   : wire == PROTOBUF_WIRE_FIXED64 ? 8
                                                   : varlong_unsigned_write(room, bits));
}

static void put_tag(struct text *bytes, uint32_t number, enum protobuf_wire wire)
{
    put_number(bytes, PROTOBUF_WIRE_VARINT, (uint64_t)number << 3 | wire);
}

/* Leaves one byte for the length, which most values need no more than. Returns their start. */
static size_t length_begin(struct text *bytes, uint32_t number)
{
    put_tag(bytes, number, PROTOBUF_WIRE_LENGTH);
    text_add_bytes(bytes, "", 1);
    return bytes->size;
}

static void length_end(struct text *bytes, size_t start)
{
    size_t size = bytes->size - start;
    size_t more = varlong_unsigned_size(size) - 1;
    if (!text_reserve(bytes, more))
        return;
    if (more > 0)
        memmove(bytes->bytes + start + more, bytes->bytes + start, size);
    (void)varlong_unsigned_write((uint8_t *)bytes->bytes + start - 1, size);
    bytes->size += more;
}

static void put_bytes(struct text *bytes, uint32_t number, struct slice value)
{
    put_tag(bytes, number, PROTOBUF_WIRE_LENGTH);
    put_number(bytes, PROTOBUF_WIRE_VARINT, value.size);
    text_add_bytes(bytes, value.data, value.size);
}

static enum error integer_read(struct encoder *encoder, enum protobuf_type type, struct slice text,
                               const struct schema_path *path, uint64_t *ret_bits)
{
    const struct protobuf_type_row *row = &protobuf_types[type];
    __int128_t end = (__int128_t)1 << (row->bits - row->is_signed);
    __int128_t number = 0;
    if (!number_to_integer(text, &number) || number >= end || number < (row->is_signed ? -end : 0))
        return REFUSE(encoder, path, "expected %s, a whole number from %lld to %llu", row->name,
                      (long long)(row->is_signed ? -end : 0), (unsigned long long)(end - 1));
    *ret_bits = (uint64_t)number;
    if (type == PROTOBUF_SINT32 || type == PROTOBUF_SINT64)
        *ret_bits = *ret_bits << 1 ^ (number < 0 ? UINT64_MAX : 0);
    return ERROR_NONE;
}

static enum error real_read(struct encoder *encoder, enum protobuf_type type,
                            const struct jvalue *value, const struct schema_path *path,
                            uint64_t *ret_bits)
{
    struct slice text = jvalue_number_or_string(value);
    double number = 0;
    if (number_to_real(text, type == PROTOBUF_FLOAT, &number) != NUMBER_KEPT)
        return number_refuse_real(text, type == PROTOBUF_FLOAT, path, encoder->problem);
    float single = type == PROTOBUF_FLOAT ? (float)number : 0;
    uint32_t single_bits;
    memcpy(&single_bits, &single, sizeof single);
    memcpy(ret_bits, &number, sizeof number);
    if (type == PROTOBUF_FLOAT)
        *ret_bits = single_bits;
    return ERROR_NONE;
}

static enum error enum_read(struct encoder *encoder, const struct protobuf_enum *type,
                            const struct jvalue *value, const struct schema_path *path,
                            uint64_t *ret_bits)
{
    const struct protobuf_name *name = protobuf_name_find(type->names, jvalue_string(value));
    __int128_t number = name != NULL ? type->constants[name->index].number : 0;
    bool is_number =
        jvalue_is(value, JVALUE_NUMBER) && number_to_integer(jvalue_number(value), &number);
    *ret_bits = (uint64_t)number;
    if (name != NULL || (type->is_null && jvalue_is(value, JVALUE_NULL)) ||
        (is_number && number == (int32_t)number &&
         (!type->is_closed || protobuf_constant_find(type, (int32_t)number) != NULL)))
        return ERROR_NONE;
    return REFUSE(encoder, path, "expected a constant of \"%.80s\", such as \"%.60s\"", type->name,
                  type->constants[type->names.count - 1].name);
}

static enum error number_read(struct encoder *encoder, const struct protobuf_field *field,
                              const struct jvalue *value, const struct schema_path *path,
                              uint64_t *ret_bits)
{
    switch (field->type) {
    case PROTOBUF_BOOL:
        *ret_bits = jvalue_is(value, JVALUE_TRUE);
        return jvalue_is_boolean(value) ? ERROR_NONE
                                        : REFUSE(encoder, path, "expected true or false");
    case PROTOBUF_ENUM:
        return enum_read(encoder, field->enumeration, value, path, ret_bits);
    case PROTOBUF_FLOAT:
    case PROTOBUF_DOUBLE:
        return real_read(encoder, field->type, value, path, ret_bits);
    default:
        return integer_read(encoder, field->type, jvalue_number_or_string(value), path, ret_bits);
    }
}

/* Takes both alphabets, with or without padding, as the standard mapping asks. */
static enum error base64_read(struct encoder *encoder, const struct jvalue *value,
                              const struct schema_path *path, struct slice *ret_bytes)
{
    struct slice text = jvalue_string(value);
    uint8_t *room = arena_allocate(encoder->arena, text.size + 4);
    size_t size = 0;
    if (room == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (; size < text.size; size++)
        room[size] = text.data[size] == '-' ? '+' : text.data[size] == '_' ? '/' : text.data[size];
    while (size % 4 != 0)
        room[size++] = '=';
    *ret_bytes = slice_from(room, 0);
    if (slice_is_null(text) || !base64_decode(slice_from(room, size), room, size, &ret_bytes->size))
        return REFUSE(encoder, path, "expected a string with base64");
    return ERROR_NONE;
}

static enum error encode_single(struct encoder *encoder, const struct protobuf_field *field,
                                const struct jvalue *value, const struct schema_path *path)
{
    struct text *bytes = encoder->bytes;
    bool keeps_zero = !field->is_always_shown || field->is_repeated;
    struct slice text = jvalue_string(value);
    enum error error = ERROR_NONE;
    uint64_t bits = 0;
    if (field->type == PROTOBUF_MESSAGE) {
        size_t start = length_begin(bytes, field->number);
        error = encode_message(encoder, field->message, value, path, false);
        length_end(bytes, start);
    } else if (field->type == PROTOBUF_GROUP) {
        put_tag(bytes, field->number, PROTOBUF_WIRE_GROUP);
        error = encode_message(encoder, field->message, value, path, false);
        put_tag(bytes, field->number, PROTOBUF_WIRE_GROUP_END);
    } else if (protobuf_is_number(field)) {
        error = number_read(encoder, field, value, path, &bits);
        if (bits != 0 || keeps_zero) {
            put_tag(bytes, field->number, protobuf_types[field->type].wire);
            put_number(bytes, protobuf_types[field->type].wire, bits);
        }
    } else {
        if (field->type == PROTOBUF_BYTES)
            error = base64_read(encoder, value, path, &text);
        else if (slice_is_null(text))
            error = REFUSE(encoder, path, "expected a string");
        if (error == ERROR_NONE && (text.size > 0 || keeps_zero))
            put_bytes(bytes, field->number, text);
    }
    return error;
}

static enum error encode_key(struct encoder *encoder, const struct protobuf_field *key,
                             const struct schema_path *path)
{
    uint64_t bits = slice_equals_text(path->name, "true");
    enum error error = ERROR_NONE;
    if (key->type == PROTOBUF_STRING) {
        put_bytes(encoder->bytes, key->number, path->name);
        return ERROR_NONE;
    }
    if (key->type != PROTOBUF_BOOL)
        error = integer_read(encoder, key->type, path->name, path, &bits);
    else if (bits == 0 && !slice_equals_text(path->name, "false"))
        error = REFUSE(encoder, path, "expected the key \"true\" or \"false\"");
    put_tag(encoder->bytes, key->number, protobuf_types[key->type].wire);
    put_number(encoder->bytes, protobuf_types[key->type].wire, bits);
    return error;
}

static int by_bits(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint64_t));
}

/* "1" and "01" are two members but one key, and readers would keep only the last value. */
static enum error check_integer_keys(struct encoder *encoder, enum protobuf_type type,
                                     const struct jvalue *map, const struct schema_path *path)
{
    size_t count = jvalue_member_count(map);
    if (type == PROTOBUF_STRING || type == PROTOBUF_BOOL || count < 2)
        return ERROR_NONE;
    uint64_t *keys = arena_allocate_array(encoder->arena, count, sizeof *keys);
    if (keys == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (size_t i = 0; i < count; i++) /* encode_key has accepted each. */
        (void)integer_read(encoder, type, jvalue_member(map, i).name, path, &keys[i]);
    qsort(keys, count, sizeof *keys, by_bits);
    for (size_t i = 1; i < count; i++) {
        if (keys[i] == keys[i - 1])
            return REFUSE(encoder, path, "two keys of the map are the same number");
    }
    return ERROR_NONE;
}

static enum error encode_map(struct encoder *encoder, const struct protobuf_field *field,
                             const struct jvalue *value, const struct schema_path *path)
{
    /* The libraries write both halves of an entry, also where they are zero. */
    struct protobuf_field half = field->message->fields[1];
    enum error error = ERROR_NONE;
    half.is_always_shown = false;
    if (!jvalue_is(value, JVALUE_OBJECT))
        return REFUSE(encoder, path, "expected an object");
    encoder->depth++;
    for (size_t i = 0; i < jvalue_member_count(value) && error == ERROR_NONE; i++) {
        struct jvalue_member member = jvalue_member(value, i);
        struct schema_path step = {.parent = path, .name = member.name};
        size_t start = length_begin(encoder->bytes, field->number);
        if (encoder->depth > SCHEMA_DEPTH_MAX)
            error = schema_refuse_at(encoder->problem, ERROR_TOO_LARGE, path,
                                     "messages nest deeper than %d", SCHEMA_DEPTH_MAX);
        if (error == ERROR_NONE)
            error = encode_key(encoder, &field->message->fields[0], &step);
        if (error == ERROR_NONE)
            error = encode_single(encoder, &half, member.value, &step);
        length_end(encoder->bytes, start);
    }
    encoder->depth--;
    return error != ERROR_NONE
               ? error
               : check_integer_keys(encoder, field->message->fields[0].type, value, path);
}

static enum error encode_field(struct encoder *encoder, const struct protobuf_field *field,
                               const struct jvalue *value, const struct schema_path *path)
{
    if (!field->is_repeated)
        return encode_single(encoder, field, value, path);
    if (protobuf_is_map(field))
        return encode_map(encoder, field, value, path);
    if (!jvalue_is(value, JVALUE_ARRAY))
        return REFUSE(encoder, path, "expected an array");
    bool is_packed = field->is_packed && jvalue_length(value) > 0;
    size_t start = is_packed ? length_begin(encoder->bytes, field->number) : 0;
    enum error error = ERROR_NONE;
    for (size_t i = 0; i < jvalue_length(value) && error == ERROR_NONE; i++) {
        struct schema_path step = {.parent = path, .index = (int64_t)i};
        uint64_t bits = 0;
        if (is_packed) {
            error = number_read(encoder, field, jvalue_at(value, i), &step, &bits);
            put_number(encoder->bytes, protobuf_types[field->type].wire, bits);
        } else {
            error = encode_single(encoder, field, jvalue_at(value, i), &step);
        }
    }
    if (is_packed)
        length_end(encoder->bytes, start);
    return error;
}

static bool takes_null(const struct protobuf_field *field)
{
    return !field->is_repeated &&
           ((field->message != NULL && field->message->form == PROTOBUF_VALUE) ||
            (field->enumeration != NULL && field->enumeration->is_null));
}

static int by_number(const void *a, const void *b)
{
    const struct protobuf_field *one = ((const struct member *)a)->field;
    const struct protobuf_field *other = ((const struct member *)b)->field;
    return (one->number > other->number) - (one->number < other->number);
}

static int by_oneof(const void *a, const void *b)
{
    int order = ((const struct member *)a)->field->oneof - ((const struct member *)b)->field->oneof;
    return order != 0 ? order : by_number(a, b);
}

/* Leaves the members sorted by number. */
static enum error check_members(struct encoder *encoder, const struct protobuf_message *message,
                                struct member *members, size_t count,
                                const struct schema_path *path)
{
    uint32_t required = 0;
    qsort(members, count, sizeof *members, by_oneof);
    for (size_t i = 0; i < count; i++) {
        const struct protobuf_field *field = members[i].field;
        const struct protobuf_field *before = i > 0 ? members[i - 1].field : NULL;
        struct schema_path step = {.parent = path, .name = protobuf_field_name(field)};
        required += field->is_required;
        if (field == before)
            return REFUSE(encoder, &step, "the field is given under both of its names");
        if (before != NULL && field->oneof != PROTOBUF_NO_ONEOF && field->oneof == before->oneof)
            return REFUSE(encoder, &step, "\"%.60s\" is set too; the oneof \"%.60s\" takes one",
                          before->name, message->oneofs[field->oneof]);
    }
    if (message->oneof_names.count > 0)
        qsort(members, count, sizeof *members, by_number);
    for (uint32_t i = 0; required < message->required_count && i < message->field_count; i++) {
        struct member wanted = {.field = &message->fields[i]};
        struct schema_path step = {.parent = path, .name = protobuf_field_name(wanted.field)};
        if (wanted.field->is_required &&
            bsearch(&wanted, members, count, sizeof *members, by_number) == NULL)
            return REFUSE(encoder, &step, "the field is required");
    }
    return ERROR_NONE;
}

/* A field that this schema has would get past the checks of its type, so it is refused. */
static enum error encode_unknown(struct encoder *encoder, const struct protobuf_message *message,
                                 const struct jvalue *object, const struct schema_path *path)
{
    struct schema_path step = {.parent = path, .name = slice_of("@unknown")};
    const struct jvalue *value = jvalue_find(object, step.name);
    size_t start = encoder->bytes->size;
    struct slice bytes = SLICE_EMPTY;
    if (value == NULL)
        return ERROR_NONE;
    enum error error = base64_read(encoder, value, &step, &bytes);
    if (error != ERROR_NONE)
        return error;
    protobuf_unknown_copy(message, bytes, encoder->depth, encoder->bytes);
    if (encoder->bytes->size - start != bytes.size || message->form != PROTOBUF_PLAIN)
        return REFUSE(encoder, &step, "expected whole fields with numbers that \"%.80s\" lacks",
                      message->name);
    return ERROR_NONE;
}

/* A member that the schema lacks is refused, because it would be lost. */
static enum error encode_object(struct encoder *encoder, const struct protobuf_message *message,
                                const struct jvalue *value, const struct schema_path *path,
                                bool is_in_any)
{
    if (!jvalue_is(value, JVALUE_OBJECT))
        return REFUSE(encoder, path, "expected an object with the fields of \"%.80s\"",
                      message->name);
    struct member *members =
        arena_allocate_array(encoder->arena, jvalue_member_count(value) + 1, sizeof *members);
    size_t count = 0;
    if (members == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (size_t i = 0; i < jvalue_member_count(value); i++) {
        struct jvalue_member member = jvalue_member(value, i);
        struct schema_path step = {.parent = path, .name = member.name};
        const struct protobuf_name *name = protobuf_name_find(message->field_names, step.name);
        if ((is_in_any && slice_equals_text(step.name, "@type")) ||
            slice_equals_text(step.name, "@unknown"))
            continue;
        if (name == NULL)
            return REFUSE(encoder, &step, "\"%.80s\" has no such field", message->name);
        members[count] = (struct member){&message->fields[name->index], member.value};
        if (!jvalue_is(members[count].value, JVALUE_NULL) || takes_null(members[count].field))
            count++;
    }
    enum error error = check_members(encoder, message, members, count, path);
    for (size_t i = 0; i < count && error == ERROR_NONE; i++) {
        struct schema_path step = {.parent = path, .name = protobuf_field_name(members[i].field)};
        error = encode_field(encoder, members[i].field, members[i].value, &step);
    }
    return error != ERROR_NONE ? error : encode_unknown(encoder, message, value, path);
}

static enum error encode_any(struct encoder *encoder, const struct protobuf_message *any,
                             const struct jvalue *value, const struct schema_path *path)
{
    struct slice url = jvalue_string(jvalue_get(value, "@type"));
    const struct protobuf_message *type = protobuf_message_of_url(encoder->file, url);
    const struct jvalue *bytes = jvalue_get(value, "@value");
    if (jvalue_is(value, JVALUE_OBJECT) && jvalue_member_count(value) == 0)
        return ERROR_NONE;
    if (slice_is_null(url))
        return REFUSE(encoder, path, "expected an object with a type's URL in \"@type\"");
    put_bytes(encoder->bytes, any->fields[0].number, url);
    if (bytes != NULL && jvalue_member_count(value) == 2)
        return encode_single(encoder, &any->fields[1], bytes, path);
    if (type == NULL || type->is_map_entry)
        return REFUSE(encoder, path,
                      "the schema does not import the type in \"@type\"; give its bytes in base64 "
                      "as \"@value\"");
    const struct jvalue *inner = type->form == PROTOBUF_PLAIN ? value : jvalue_get(value, "value");
    if (inner == NULL || (inner != value && jvalue_member_count(value) != 2))
        return REFUSE(encoder, path, "expected only \"@type\" and \"value\"");
    size_t before = encoder->bytes->size;
    size_t start = length_begin(encoder->bytes, any->fields[1].number);
    enum error error = encode_message(encoder, type, inner, path, inner == value);
    if (encoder->bytes->size == start)
        encoder->bytes->size = before;
    else
        length_end(encoder->bytes, start);
    return error;
}

static enum error encode_time(struct encoder *encoder, enum protobuf_form form, struct slice text,
                              const struct schema_path *path)
{
    struct calendar_time time;
    if (slice_is_null(text) || !protobuf_time_parse(form, text, &time))
        return REFUSE(encoder, path, "expected a string such as \"%s\"",
                      form == PROTOBUF_DURATION ? "1.500s" : "2026-08-23T10:00:00Z");
    const int64_t parts[2] = {time.seconds, time.nanoseconds};
    for (uint32_t i = 0; i < 2; i++) {
        if (parts[i] == 0)
            continue;
        put_tag(encoder->bytes, i + 1, PROTOBUF_WIRE_VARINT);
        put_number(encoder->bytes, PROTOBUF_WIRE_VARINT, (uint64_t)parts[i]);
    }
    return ERROR_NONE;
}

static enum error encode_mask(struct encoder *encoder, struct slice text,
                              const struct schema_path *path)
{
    bool is_read = !slice_is_null(text);
    for (size_t at = 0; is_read && text.size > 0 && at <= text.size;) {
        const uint8_t *comma = memchr(text.data + at, ',', text.size - at);
        size_t end = comma == NULL ? text.size : (size_t)(comma - text.data);
        size_t start = length_begin(encoder->bytes, 1);
        is_read = protobuf_mask_parse(slice_from(text.data + at, end - at), encoder->bytes);
        length_end(encoder->bytes, start);
        at = end + 1;
    }
    return is_read ? ERROR_NONE
                   : REFUSE(encoder, path, "expected a string such as \"user.displayName,photo\"");
}

static enum error encode_form(struct encoder *encoder, const struct protobuf_message *message,
                              const struct jvalue *value, const struct schema_path *path,
                              bool is_in_any)
{
    /* The members of google.protobuf.Value. */
    static const uint8_t kinds[] = {
        [JVALUE_NULL] = 0,  [JVALUE_NUMBER] = 1, [JVALUE_STRING] = 2, [JVALUE_TRUE] = 3,
        [JVALUE_FALSE] = 3, [JVALUE_OBJECT] = 4, [JVALUE_ARRAY] = 5};
    switch (message->form) {
    case PROTOBUF_ANY:
        return encode_any(encoder, message, value, path);
    case PROTOBUF_WRAPPER:
        return encode_field(encoder, &message->fields[0], value, path);
    case PROTOBUF_VALUE:
        return encode_single(encoder, &message->fields[kinds[jvalue_kind(value)]], value, path);
    case PROTOBUF_TIMESTAMP:
    case PROTOBUF_DURATION:
        if (!jvalue_is(value, JVALUE_OBJECT))
            return encode_time(encoder, message->form, jvalue_string(value), path);
        break;
    case PROTOBUF_FIELD_MASK:
        if (!jvalue_is(value, JVALUE_OBJECT))
            return encode_mask(encoder, jvalue_string(value), path);
        break;
    case PROTOBUF_PLAIN:
        break;
    }
    return encode_object(encoder, message, value, path, is_in_any);
}

static enum error encode_message(struct encoder *encoder, const struct protobuf_message *message,
                                 const struct jvalue *value, const struct schema_path *path,
                                 bool is_in_any)
{
    if (encoder->depth >= SCHEMA_DEPTH_MAX)
        return schema_refuse_at(encoder->problem, ERROR_TOO_LARGE, path,
                                "messages nest deeper than %d", SCHEMA_DEPTH_MAX);
    encoder->depth++;
    enum error error = encode_form(encoder, message, value, path, is_in_any);
    encoder->depth--;
    return error;
}

static void put_indexes(struct text *bytes, const struct protobuf_message *message, int32_t count)
{
    uint8_t room[VARLONG_BYTES_MAX];
    if (message->parent != NULL)
        put_indexes(bytes, message->parent, count + 1);
    text_add_bytes(
        bytes, room,
        varint_write(room, message->parent != NULL ? (int32_t)message->position : count));
}

/* The package may be left out of `name`. NULL: the file itself has no such message. */
static const struct protobuf_message *message_named(const struct protobuf_file *file,
                                                    struct slice name)
{
    char full[PROTOBUF_NAME_BYTES_MAX + 2];
    const struct protobuf_message *message =
        slice_is_null(name) ? file->root.nested[0] : protobuf_message_find(file, name);
    if ((message == NULL || message->parent == NULL) && name.size < sizeof full) {
        (void)snprintf(full, sizeof full, "%s.%.*s", file->root.name, SLICE_PRINT(name));
        message = protobuf_message_find(file, slice_of(full));
    }
    return message == NULL || message->parent == NULL || message->is_map_entry ? NULL : message;
}

enum error protobuf_encode(const struct schema *schema, struct slice json, struct slice message,
                           struct text *bytes, struct schema_problem *problem)
{
    const struct protobuf_file *file = protobuf_of(schema);
    if (file->root.nested_count == 0)
        return schema_refuse(problem, ERROR_INVALID_RECORD, "the schema has no message");
    const struct protobuf_message *type = message_named(file, message);
    if (type == NULL)
        return schema_refuse(problem, ERROR_INVALID_RECORD,
                             "the schema has no such message; its first is \"%.80s\"",
                             file->root.nested[0]->name);
    if (type == file->root.nested[0])
        text_add_bytes(bytes, "", 1);
    else
        put_indexes(bytes, type, 0);
    struct arena arena;
    const struct jvalue *root = NULL;
    struct encoder encoder = {.file = file, .bytes = bytes, .arena = &arena, .problem = problem};
    arena_init(&arena, PROTOBUF_ARENA_BYTES_MAX);
    enum error error =
        jvalue_parse(json, JVALUE_REFUSE_REPEATS, 2 * SCHEMA_DEPTH_MAX, &arena, &root, problem);
    if (error == ERROR_MALFORMED)
        error = ERROR_INVALID_RECORD;
    else if (error == ERROR_NONE)
        error = encode_message(&encoder, type, root, NULL, false);
    arena_done(&arena);
    text_add_bytes(bytes, "", 0); /* The NUL. */
    return error;
}
