/* SPDX-License-Identifier: Apache-2.0 */
/* A Protobuf record as JSON, its check, and the name of its message. The mapping is the standard
 * one, with the file's field names and with zero values. */
#include "schema/protobuf/protobuf.h"

#include "schema/json_print.h"

#include <inttypes.h>

struct decoder {
    const struct protobuf_file *file;
    struct text *json;
    size_t size_max;
    struct protobuf_scanner scanner;
};

static enum error print_message(struct decoder *decoder, const struct protobuf_message *message,
                                struct protobuf_run parts, const struct schema_path *path,
                                bool is_in_any);

/* Takes the items of `field` from the front of `rest`. */
static inline struct protobuf_run run_take(const struct protobuf_scanner *scanner,
                                           struct protobuf_run *rest, uint32_t field)
{
    uint32_t first = rest->first;
    while (rest->first < rest->end && scanner->items[rest->first].field == field)
        rest->first++;
    return (struct protobuf_run){first, rest->first};
}

static struct protobuf_run run_of(uint32_t item)
{
    return (struct protobuf_run){item, item + 1};
}

/* The last occurrence of a scalar counts. */
static struct protobuf_item last_of(const struct decoder *decoder, struct protobuf_run run)
{
    return run.first < run.end ? decoder->scanner.items[run.end - 1]
                               : (struct protobuf_item){.data = SLICE_EMPTY.data};
}

static struct slice bytes_of(struct protobuf_item item)
{
    return slice_from(item.data, item.value);
}

/* ---- checking ---- */

static enum error check_message(struct protobuf_scanner *scanner,
                                const struct protobuf_message *message, struct protobuf_run parts,
                                const struct schema_path *path);

static enum error check_items(struct protobuf_scanner *scanner,
                              const struct protobuf_message *message, struct protobuf_run rest,
                              const struct schema_path *path)
{
    enum error error = ERROR_NONE;
    while (rest.first < rest.end && error == ERROR_NONE) {
        uint32_t index = scanner->items[rest.first].field;
        struct protobuf_run run = run_take(scanner, &rest, index);
        const struct protobuf_field *field = &message->fields[index % PROTOBUF_REPLACED];
        struct schema_path step = {.parent = path, .name = protobuf_field_name(field)};
        if (field->message == NULL)
            continue;
        if (!field->is_repeated)
            error = check_message(scanner, field->message, run, &step);
        for (uint32_t i = run.first; field->is_repeated && i < run.end && error == ERROR_NONE;
             i++) {
            struct schema_path element = {.parent = &step, .index = i - run.first};
            error = check_message(scanner, field->message, run_of(i), &element);
        }
    }
    return error;
}

static enum error check_message(struct protobuf_scanner *scanner,
                                const struct protobuf_message *message, struct protobuf_run parts,
                                const struct schema_path *path)
{
    uint32_t first = scanner->count;
    enum error error = protobuf_scan(scanner, message, parts, path);
    scanner->depth++;
    if (error == ERROR_NONE)
        error = check_items(scanner, message, (struct protobuf_run){first, scanner->count}, path);
    scanner->depth--;
    scanner->count = first;
    return error;
}

/* ---- printing ---- */

static inline void put(struct text *json, char sign)
{
    if (json->size + 1 < json->capacity || text_reserve(json, 1))
        json->bytes[json->size++] = sign;
}

/* Every element and member is followed by a comma. This replaces the last one. */
static void put_end(struct text *json, char bracket)
{
    if (json->size > 0 && json->bytes[json->size - 1] == ',')
        json->size--;
    put(json, bracket);
}

/* The name of a field needs no escapes. */
static void put_key(struct text *json, const struct protobuf_field *field)
{
    char *out = json_print_room(json, field->name_size + 3);
    if (out == NULL)
        return;
    out[0] = out[field->name_size + 1] = '"';
    memcpy(out + 1, field->name, field->name_size);
    out[field->name_size + 2] = ':';
    json->size += field->name_size + 3;
}

static void print_integer(struct text *json, enum protobuf_type type, uint64_t bits, bool is_key)
{
    const struct protobuf_type_row *row = &protobuf_types[type];
    bool is_quoted = is_key || row->bits == 64;
    bits = row->bits == 32 ? (uint32_t)bits : bits;
    if (type == PROTOBUF_SINT32 || type == PROTOBUF_SINT64)
        bits = bits >> 1 ^ (0 - (bits & 1));
    if (is_quoted)
        put(json, '"');
    if (type == PROTOBUF_BOOL)
        json_print_word(json, bits != 0 ? "true" : "false");
    else if (!row->is_signed && bits > INT64_MAX)
        text_add(json, "%" PRIu64, bits);
    else
        text_add_number(json, row->is_signed && row->bits == 32 ? (int32_t)bits : (int64_t)bits);
    if (is_quoted)
        put(json, '"');
}

static void print_number(struct text *json, const struct protobuf_field *field, uint64_t bits)
{
    const struct protobuf_constant *constant =
        field->enumeration == NULL ? NULL
                                   : protobuf_constant_find(field->enumeration, (int32_t)bits);
    union {
        uint64_t bits;
        double value;
    } whole = {bits};
    union {
        uint32_t bits;
        float value;
    } single = {(uint32_t)bits};
    if (field->type == PROTOBUF_DOUBLE)
        json_print_double(json, whole.value);
    else if (field->type == PROTOBUF_FLOAT)
        json_print_float(json, single.value);
    else if (field->enumeration != NULL && field->enumeration->is_null)
        json_print_word(json, "null");
    else if (constant == NULL)
        print_integer(json, field->type, bits, false);
    else
        json_print_string(json, slice_of(constant->name));
}

static enum error check_size(const struct decoder *decoder, const struct schema_path *path)
{
    if (decoder->json->size <= decoder->size_max)
        return ERROR_NONE;
    return schema_refuse_at(decoder->scanner.problem, ERROR_TOO_LARGE, path,
                            "the record has more than %d bytes as JSON", SCHEMA_DECODED_BYTES_MAX);
}

/* A producer may have widened the field to 64 bits. A negative int32 has all of its upper bits. */
static inline bool is_too_wide(const struct protobuf_field *field, uint64_t bits)
{
    return bits > UINT32_MAX && protobuf_types[field->type].bits == 32 &&
           (field->type == PROTOBUF_SINT32 || (int64_t)bits != (int32_t)bits);
}

static enum error refuse_width(const struct decoder *decoder, const struct protobuf_field *field,
                               const struct schema_path *path)
{
    return schema_refuse_at(decoder->scanner.problem, ERROR_INVALID_RECORD, path,
                            "the number has more than 32 bits; expected %s",
                            protobuf_types[field->type].name);
}

/* An empty run gives the zero value. */
static enum error print_single(struct decoder *decoder, const struct protobuf_field *field,
                               struct protobuf_run run, const struct schema_path *path)
{
    if (field->message != NULL)
        return print_message(decoder, field->message, run, path, false);
    struct protobuf_item item = last_of(decoder, run);
    if (field->type == PROTOBUF_STRING) {
        if (!field->must_be_utf8 && !text_is_utf8(bytes_of(item)))
            return schema_refuse_at(decoder->scanner.problem, ERROR_INVALID_RECORD, path,
                                    "the string is not UTF-8; declare the field as bytes");
        json_print_string(decoder->json, bytes_of(item));
    } else if (field->type == PROTOBUF_BYTES) {
        json_print_base64(decoder->json, bytes_of(item));
    } else if (is_too_wide(field, item.value)) {
        return refuse_width(decoder, field, path);
    } else {
        bool is_default = run.first == run.end && field->enumeration != NULL;
        print_number(decoder->json, field,
                     is_default ? (uint64_t)field->enumeration->first : item.value);
    }
    return check_size(decoder, path);
}

static enum error print_field(struct decoder *decoder, const struct protobuf_field *field,
                              struct protobuf_run run, const struct schema_path *path)
{
    if (!field->is_repeated)
        return print_single(decoder, field, run, path);
    bool is_map = protobuf_is_map(field);
    bool is_number = protobuf_is_number(field);
    enum error error = ERROR_NONE;
    put(decoder->json, is_map ? '{' : '[');
    for (uint32_t i = run.first; i < run.end && error == ERROR_NONE; i++) {
        struct schema_path element = {.parent = path, .index = i - run.first};
        struct slice packed = bytes_of(decoder->scanner.items[i]);
        uint64_t bits;
        if (!is_number || slice_is_null(packed)) {
            error = print_single(decoder, field, run_of(i), &element);
            put(decoder->json, ',');
            continue;
        }
        while (error == ERROR_NONE &&
               protobuf_number_take(&packed, protobuf_types[field->type].wire, &bits)) {
            print_number(decoder->json, field, bits);
            put(decoder->json, ',');
            error = is_too_wide(field, bits) ? refuse_width(decoder, field, path)
                                             : check_size(decoder, path);
        }
    }
    put_end(decoder->json, is_map ? '}' : ']');
    return error;
}

static enum error print_members(struct decoder *decoder, const struct protobuf_message *message,
                                struct protobuf_run rest, const struct schema_path *path)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < message->field_count && error == ERROR_NONE; i++) {
        const struct protobuf_field *field = &message->fields[i];
        struct protobuf_run run = run_take(&decoder->scanner, &rest, i);
        struct schema_path step = {.parent = path, .name = protobuf_field_name(field)};
        if (run.first == run.end && !field->is_always_shown) {
            decoder->scanner.steps--;
            continue;
        }
        put_key(decoder->json, field);
        error = print_field(decoder, field, run, &step);
        put(decoder->json, ',');
    }
    return error;
}

static enum error print_object(struct decoder *decoder, const struct protobuf_message *message,
                               struct protobuf_run items, const struct schema_path *path)
{
    put(decoder->json, '{');
    enum error error = print_members(decoder, message, items, path);
    put_end(decoder->json, '}');
    return error;
}

/* Fields that the schema lacks are shown as their bytes, so that a copy keeps them. */
static enum error print_unknown(struct decoder *decoder, const struct protobuf_message *message,
                                struct protobuf_run parts, bool is_closed)
{
    struct text *json = decoder->json;
    struct text bytes = {0};
    for (uint32_t i = parts.first; i < parts.end; i++)
        protobuf_unknown_copy(message, bytes_of(decoder->scanner.items[i]), 0, &bytes);
    enum error error = bytes.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    json_print_word(json, "\"@unknown\":");
    if (error == ERROR_NONE)
        json_print_base64(json, slice_from(bytes.bytes, bytes.size));
    put(json, is_closed ? '}' : ',');
    text_done(&bytes);
    return error;
}

static enum error print_with_unknown(struct decoder *decoder,
                                     const struct protobuf_message *message,
                                     struct protobuf_run parts, struct protobuf_run items,
                                     const struct schema_path *path, bool is_in_any)
{
    if (message->is_map_entry || message->form != PROTOBUF_PLAIN)
        return schema_refuse_at(decoder->scanner.problem, ERROR_INVALID_RECORD, path,
                                "the record has a field that \"%.80s\" lacks", message->name);
    if (!is_in_any)
        put(decoder->json, '{');
    enum error error = print_members(decoder, message, items, path);
    return error != ERROR_NONE ? error : print_unknown(decoder, message, parts, !is_in_any);
}

static enum error print_entry(struct decoder *decoder, const struct protobuf_message *entry,
                              struct protobuf_run rest, const struct schema_path *path)
{
    struct protobuf_run key = run_take(&decoder->scanner, &rest, 0);
    enum error error = ERROR_NONE;
    if (entry->fields[0].type == PROTOBUF_STRING)
        error = print_single(decoder, &entry->fields[0], key, path);
    else if (is_too_wide(&entry->fields[0], last_of(decoder, key).value))
        error = refuse_width(decoder, &entry->fields[0], path);
    else
        print_integer(decoder->json, entry->fields[0].type, last_of(decoder, key).value, true);
    put(decoder->json, ':');
    return error != ERROR_NONE ? error : print_single(decoder, &entry->fields[1], rest, path);
}

/* The bytes of a type that the schema does not import are shown as they are. */
static enum error print_any(struct decoder *decoder, struct protobuf_run rest,
                            const struct schema_path *path)
{
    struct slice url = bytes_of(last_of(decoder, run_take(&decoder->scanner, &rest, 0)));
    struct slice value = bytes_of(last_of(decoder, rest));
    const struct protobuf_message *type = protobuf_message_of_url(decoder->file, url);
    enum error error = ERROR_NONE;
    put(decoder->json, '{');
    if (url.size > 0 || value.size > 0) {
        json_print_word(decoder->json, "\"@type\":");
        json_print_string(decoder->json, url);
        put(decoder->json, ',');
    }
    if (type != NULL && !type->is_map_entry) {
        rest.first = rest.first < rest.end ? rest.end - 1 : rest.end;
        json_print_word(decoder->json, type->form == PROTOBUF_PLAIN ? "" : "\"value\":");
        error = print_message(decoder, type, rest, path, true);
    } else if (url.size > 0 || value.size > 0) {
        json_print_word(decoder->json, "\"@value\":");
        json_print_base64(decoder->json, value);
    }
    put_end(decoder->json, '}');
    return error;
}

static bool print_time(struct decoder *decoder, enum protobuf_form form, struct protobuf_run rest)
{
    struct protobuf_run seconds = run_take(&decoder->scanner, &rest, 0);
    struct calendar_time time = {.seconds = (int64_t)last_of(decoder, seconds).value,
                                 .nanoseconds = (int32_t)last_of(decoder, rest).value};
    return protobuf_time_print(form, time, decoder->json);
}

static bool print_mask(struct decoder *decoder, struct protobuf_run paths)
{
    for (uint32_t i = paths.first; i < paths.end; i++) {
        if (!protobuf_mask_is_printable(bytes_of(decoder->scanner.items[i])))
            return false;
    }
    put(decoder->json, '"');
    for (uint32_t i = paths.first; i < paths.end; i++) {
        protobuf_mask_print(bytes_of(decoder->scanner.items[i]), decoder->json);
        put(decoder->json, ',');
    }
    put_end(decoder->json, '"');
    return true;
}

static enum error print_value(struct decoder *decoder, const struct protobuf_message *message,
                              struct protobuf_run items, const struct schema_path *path)
{
    const uint64_t exponent = UINT64_C(0x7ff) << 52;
    struct protobuf_item item = last_of(decoder, items); /* Without one: null_value. */
    const struct protobuf_field *kind = &message->fields[item.field];
    /* "NaN" would come back as a string. */
    if (kind->type == PROTOBUF_DOUBLE && (item.value & exponent) == exponent)
        return schema_refuse_at(decoder->scanner.problem, ERROR_INVALID_RECORD, path,
                                "the number of a google.protobuf.Value is not finite");
    return print_single(decoder, kind, items, path);
}

/* A time or a mask that has no string is shown as an object of its fields. */
static enum error print_form(struct decoder *decoder, const struct protobuf_message *message,
                             struct protobuf_run items, const struct schema_path *path)
{
    switch (message->form) {
    case PROTOBUF_ANY:
        return print_any(decoder, items, path);
    case PROTOBUF_WRAPPER:
        return print_field(decoder, &message->fields[0], items, path);
    case PROTOBUF_VALUE:
        return print_value(decoder, message, items, path);
    case PROTOBUF_TIMESTAMP:
    case PROTOBUF_DURATION:
        if (print_time(decoder, message->form, items))
            return ERROR_NONE;
        break;
    case PROTOBUF_FIELD_MASK:
        if (print_mask(decoder, items))
            return ERROR_NONE;
        break;
    case PROTOBUF_PLAIN:
        break;
    }
    return print_object(decoder, message, items, path);
}

static enum error print_message(struct decoder *decoder, const struct protobuf_message *message,
                                struct protobuf_run parts, const struct schema_path *path,
                                bool is_in_any)
{
    struct protobuf_scanner *scanner = &decoder->scanner;
    struct protobuf_run items = {.first = scanner->count};
    enum error error = protobuf_scan(scanner, message, parts, path);
    if (error != ERROR_NONE)
        return error;
    bool has_unknown = scanner->has_unknown;
    items.end = scanner->count;
    while (items.end > items.first && scanner->items[items.end - 1].field >= PROTOBUF_REPLACED)
        items.end--;
    scanner->depth++;
    if (items.end < scanner->count)
        error =
            check_items(scanner, message, (struct protobuf_run){items.end, scanner->count}, path);
    if (error == ERROR_NONE && has_unknown)
        error = print_with_unknown(decoder, message, parts, items, path, is_in_any);
    else if (error == ERROR_NONE && message->is_map_entry)
        error = print_entry(decoder, message, items, path);
    else if (error == ERROR_NONE && is_in_any && message->form == PROTOBUF_PLAIN)
        error = print_members(decoder, message, items, path);
    else if (error == ERROR_NONE)
        error = print_form(decoder, message, items, path);
    scanner->depth--;
    scanner->count = items.first;
    return error != ERROR_NONE ? error : check_size(decoder, path);
}

/* ---- the path to the message ---- */

static enum error refuse_path(const struct protobuf_file *file, struct schema_problem *problem)
{
    if (file->root.nested_count == 0)
        return schema_refuse(problem, ERROR_INVALID_RECORD, "the schema has no message");
    return schema_refuse(problem, ERROR_INVALID_RECORD,
                         "the indexes behind the schema id name no message of the schema; a single "
                         "byte 0 stands for \"%.80s\"",
                         file->root.nested[0]->name);
}

static enum error check(const struct protobuf_message *message, struct schema_datum datum,
                        bool refuses_unknown, struct schema_problem *problem)
{
    struct protobuf_scanner scanner;
    protobuf_scanner_init(&scanner, datum.bytes, problem);
    int64_t steps = scanner.steps = schema_steps_grant(datum, scanner.steps);
    scanner.refuses_unknown = refuses_unknown;
    enum error error = check_message(&scanner, message, run_of(0), NULL);
    schema_steps_spend(datum, steps - scanner.steps);
    protobuf_scanner_done(&scanner);
    return error;
}

/* The registry client of kafkajs writes no path. Such a record is taken for the first message if
 * all of it fits that. */
static enum error message_find(const struct protobuf_file *file, struct schema_datum *datum,
                               const struct protobuf_message **ret_message,
                               struct schema_problem *problem)
{
    *ret_message = protobuf_message_take(file, datum);
    if (*ret_message != NULL)
        return ERROR_NONE;
    enum error error = ERROR_INVALID_RECORD;
    if (file->root.nested_count > 0 && slice_is_null(datum->header_rest) &&
        !file->root.nested[0]->is_map_entry) {
        *ret_message = file->root.nested[0];
        error = check(*ret_message, *datum, true, problem);
    }
    return error == ERROR_INVALID_RECORD ? refuse_path(file, problem) : error;
}

enum error protobuf_decode(const struct schema *schema, struct schema_datum datum,
                           struct text *json, struct schema_problem *problem)
{
    const struct protobuf_message *message;
    struct decoder decoder; /* Clearing the scanner's items would take longer than a record. */
    decoder.file = protobuf_of(schema);
    decoder.json = json;
    decoder.size_max = json->size + SCHEMA_DECODED_BYTES_MAX;
    enum error error = message_find(decoder.file, &datum, &message, problem);
    if (error != ERROR_NONE)
        return error;
    protobuf_scanner_init(&decoder.scanner, datum.bytes, problem);
    error = print_message(&decoder, message, run_of(0), NULL, false);
    protobuf_scanner_done(&decoder.scanner);
    text_add_bytes(json, "", 0); /* The NUL. */
    return error;
}

enum error protobuf_validate(const struct schema *schema, struct schema_datum datum,
                             struct schema_problem *problem)
{
    const struct protobuf_message *message = protobuf_message_take(protobuf_of(schema), &datum);
    return message == NULL ? refuse_path(protobuf_of(schema), problem)
                           : check(message, datum, false, problem);
}

enum error protobuf_name(const struct schema *schema, struct schema_datum datum, struct text *name,
                         struct schema_problem *problem)
{
    const struct protobuf_message *message;
    enum error error = message_find(protobuf_of(schema), &datum, &message, problem);
    if (error == ERROR_NONE)
        json_print_word(name, message->name);
    return error;
}
