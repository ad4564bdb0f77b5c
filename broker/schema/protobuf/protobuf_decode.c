/* SPDX-License-Identifier: Apache-2.0 */
/* A Protobuf record as JSON, its check, and the name of its message. The mapping is the standard
 * one, with the file's field names and with zero values. */
#include "schema/protobuf/decoder.h"

#include "schema/json_print.h"

#include <inttypes.h>

static enum error print_message(struct protobuf_decoder *decoder,
                                const struct protobuf_message *message, struct protobuf_run parts,
                                const struct schema_path *path, bool is_in_any);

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
        struct protobuf_run run = protobuf_run_take(scanner, &rest, index);
        const struct protobuf_field *field = &message->fields[index % PROTOBUF_REPLACED];
        struct schema_path step = {.parent = path, .name = protobuf_field_name(field)};
        if (field->message == NULL)
            continue;
        if (!field->is_repeated)
            error = check_message(scanner, field->message, run, &step);
        for (uint32_t i = run.first; field->is_repeated && i < run.end && error == ERROR_NONE;
             i++) {
            struct schema_path element = {.parent = &step, .index = i - run.first};
            error = check_message(scanner, field->message, protobuf_run_of(i), &element);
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

enum error protobuf_message_enter(struct protobuf_scanner *scanner,
                                  const struct protobuf_message *message, struct protobuf_run parts,
                                  const struct schema_path *path, struct protobuf_run *ret_items)
{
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
    scanner->has_unknown = has_unknown;
    *ret_items = items;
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
    bits = protobuf_integer_of(type, bits);
    if (is_quoted)
        put(json, '"');
    if (type == PROTOBUF_BOOL)
        json_print_word(json, bits != 0 ? "true" : "false");
    else if (!row->is_signed && bits > INT64_MAX)
        text_add(json, "%" PRIu64, bits);
    else
        text_add_number(json, (int64_t)bits);
    if (is_quoted)
        put(json, '"');
}

void protobuf_number_print(struct text *json, const struct protobuf_field *field, uint64_t bits)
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

static enum error check_size(const struct protobuf_decoder *decoder, const struct schema_path *path)
{
    if (decoder->json->size <= decoder->size_max)
        return ERROR_NONE;
    return schema_refuse_at(decoder->scanner.problem, ERROR_TOO_LARGE, path,
                            "the record has more than %d bytes as JSON", SCHEMA_DECODED_BYTES_MAX);
}

static enum error refuse_width(const struct protobuf_decoder *decoder,
                               const struct protobuf_field *field, const struct schema_path *path)
{
    return schema_refuse_at(decoder->scanner.problem, ERROR_INVALID_RECORD, path,
                            "the number has more than 32 bits; expected %s",
                            protobuf_types[field->type].name);
}

/* An empty run gives the zero value. */
static enum error print_single(struct protobuf_decoder *decoder, const struct protobuf_field *field,
                               struct protobuf_run run, const struct schema_path *path)
{
    if (field->message != NULL)
        return print_message(decoder, field->message, run, path, false);
    struct protobuf_item item = protobuf_last_of(decoder, run);
    if (field->type == PROTOBUF_STRING) {
        if (!field->must_be_utf8 && !text_is_utf8(protobuf_bytes_of(item)))
            return schema_refuse_at(decoder->scanner.problem, ERROR_INVALID_RECORD, path,
                                    "the string is not UTF-8; declare the field as bytes");
        json_print_string(decoder->json, protobuf_bytes_of(item));
    } else if (field->type == PROTOBUF_BYTES) {
        json_print_base64(decoder->json, protobuf_bytes_of(item));
    } else if (protobuf_is_too_wide(field, item.value)) {
        return refuse_width(decoder, field, path);
    } else {
        bool is_default = run.first == run.end && field->enumeration != NULL;
        protobuf_number_print(decoder->json, field,
                              is_default ? (uint64_t)field->enumeration->first : item.value);
    }
    return check_size(decoder, path);
}

enum error protobuf_field_print(struct protobuf_decoder *decoder,
                                const struct protobuf_field *field, struct protobuf_run run,
                                const struct schema_path *path)
{
    if (!field->is_repeated)
        return print_single(decoder, field, run, path);
    bool is_map = protobuf_is_map(field);
    bool is_number = protobuf_is_number(field);
    enum error error = ERROR_NONE;
    put(decoder->json, is_map ? '{' : '[');
    for (uint32_t i = run.first; i < run.end && error == ERROR_NONE; i++) {
        struct schema_path element = {.parent = path, .index = i - run.first};
        struct slice packed = protobuf_bytes_of(decoder->scanner.items[i]);
        uint64_t bits;
        if (!is_number || slice_is_null(packed)) {
            error = print_single(decoder, field, protobuf_run_of(i), &element);
            put(decoder->json, ',');
            continue;
        }
        while (error == ERROR_NONE &&
               protobuf_number_take(&packed, protobuf_types[field->type].wire, &bits)) {
            protobuf_number_print(decoder->json, field, bits);
            put(decoder->json, ',');
            error = protobuf_is_too_wide(field, bits) ? refuse_width(decoder, field, path)
                                                      : check_size(decoder, path);
        }
    }
    put_end(decoder->json, is_map ? '}' : ']');
    return error;
}

static enum error print_members(struct protobuf_decoder *decoder,
                                const struct protobuf_message *message, struct protobuf_run rest,
                                const struct schema_path *path)
{
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < message->field_count && error == ERROR_NONE; i++) {
        const struct protobuf_field *field = &message->fields[i];
        struct protobuf_run run = protobuf_run_take(&decoder->scanner, &rest, i);
        struct schema_path step = {.parent = path, .name = protobuf_field_name(field)};
        if (run.first == run.end && !field->is_always_shown) {
            decoder->scanner.steps--;
            continue;
        }
        put_key(decoder->json, field);
        error = protobuf_field_print(decoder, field, run, &step);
        put(decoder->json, ',');
    }
    return error;
}

static enum error print_object(struct protobuf_decoder *decoder,
                               const struct protobuf_message *message, struct protobuf_run items,
                               const struct schema_path *path)
{
    put(decoder->json, '{');
    enum error error = print_members(decoder, message, items, path);
    put_end(decoder->json, '}');
    return error;
}

/* Fields that the schema lacks are shown as their bytes, so that a copy keeps them. */
static enum error print_unknown(struct protobuf_decoder *decoder,
                                const struct protobuf_message *message, struct protobuf_run parts,
                                bool is_closed)
{
    struct text *json = decoder->json;
    struct text bytes = {0};
    for (uint32_t i = parts.first; i < parts.end; i++)
        protobuf_unknown_copy(message, protobuf_bytes_of(decoder->scanner.items[i]), 0, &bytes);
    enum error error = bytes.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    json_print_word(json, "\"@unknown\":");
    if (error == ERROR_NONE)
        json_print_base64(json, slice_from(bytes.bytes, bytes.size));
    put(json, is_closed ? '}' : ',');
    text_done(&bytes);
    return error;
}

static enum error print_with_unknown(struct protobuf_decoder *decoder,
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

static enum error print_entry(struct protobuf_decoder *decoder,
                              const struct protobuf_message *entry, struct protobuf_run rest,
                              const struct schema_path *path)
{
    struct protobuf_run key = protobuf_run_take(&decoder->scanner, &rest, 0);
    enum error error = ERROR_NONE;
    if (entry->fields[0].type == PROTOBUF_STRING)
        error = print_single(decoder, &entry->fields[0], key, path);
    else if (protobuf_is_too_wide(&entry->fields[0], protobuf_last_of(decoder, key).value))
        error = refuse_width(decoder, &entry->fields[0], path);
    else
        print_integer(decoder->json, entry->fields[0].type, protobuf_last_of(decoder, key).value,
                      true);
    put(decoder->json, ':');
    return error != ERROR_NONE ? error : print_single(decoder, &entry->fields[1], rest, path);
}

/* The bytes of a type that the schema does not import are shown as they are. */
static enum error print_any(struct protobuf_decoder *decoder, struct protobuf_run rest,
                            const struct schema_path *path)
{
    struct slice url = protobuf_bytes_of(
        protobuf_last_of(decoder, protobuf_run_take(&decoder->scanner, &rest, 0)));
    struct slice value = protobuf_bytes_of(protobuf_last_of(decoder, rest));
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

static bool print_mask(struct protobuf_decoder *decoder, struct protobuf_run paths)
{
    for (uint32_t i = paths.first; i < paths.end; i++) {
        if (!protobuf_mask_is_printable(protobuf_bytes_of(decoder->scanner.items[i])))
            return false;
    }
    put(decoder->json, '"');
    for (uint32_t i = paths.first; i < paths.end; i++) {
        protobuf_mask_print(protobuf_bytes_of(decoder->scanner.items[i]), decoder->json);
        put(decoder->json, ',');
    }
    put_end(decoder->json, '"');
    return true;
}

static enum error print_value(struct protobuf_decoder *decoder,
                              const struct protobuf_message *message, struct protobuf_run items,
                              const struct schema_path *path)
{
    const uint64_t exponent = UINT64_C(0x7ff) << 52;
    struct protobuf_item item = protobuf_last_of(decoder, items); /* Without one: null_value. */
    const struct protobuf_field *kind = &message->fields[item.field];
    /* "NaN" would come back as a string. */
    if (kind->type == PROTOBUF_DOUBLE && (item.value & exponent) == exponent)
        return schema_refuse_at(decoder->scanner.problem, ERROR_INVALID_RECORD, path,
                                "the number of a google.protobuf.Value is not finite");
    return print_single(decoder, kind, items, path);
}

/* A time or a mask that has no string is shown as an object of its fields. */
static enum error print_form(struct protobuf_decoder *decoder,
                             const struct protobuf_message *message, struct protobuf_run items,
                             const struct schema_path *path)
{
    switch (message->form) {
    case PROTOBUF_ANY:
        return print_any(decoder, items, path);
    case PROTOBUF_WRAPPER:
        return protobuf_field_print(decoder, &message->fields[0], items, path);
    case PROTOBUF_VALUE:
        return print_value(decoder, message, items, path);
    case PROTOBUF_TIMESTAMP:
    case PROTOBUF_DURATION:
        if (protobuf_time_print(message->form, protobuf_time_of(decoder, items), decoder->json))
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

static enum error print_message(struct protobuf_decoder *decoder,
                                const struct protobuf_message *message, struct protobuf_run parts,
                                const struct schema_path *path, bool is_in_any)
{
    struct protobuf_scanner *scanner = &decoder->scanner;
    struct protobuf_run items;
    enum error error = protobuf_message_enter(scanner, message, parts, path, &items);
    if (error != ERROR_NONE)
        return error;
    if (scanner->has_unknown)
        error = print_with_unknown(decoder, message, parts, items, path, is_in_any);
    else if (message->is_map_entry)
        error = print_entry(decoder, message, items, path);
    else if (is_in_any && message->form == PROTOBUF_PLAIN)
        error = print_members(decoder, message, items, path);
    else
        error = print_form(decoder, message, items, path);
    protobuf_message_leave(scanner, items);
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
    enum error error = check_message(&scanner, message, protobuf_run_of(0), NULL);
    schema_steps_spend(datum, steps - scanner.steps);
    protobuf_scanner_done(&scanner);
    return error;
}

/* The registry client of kafkajs writes no path. Such a record is taken for the first message if
 * all of it fits that. */
enum error protobuf_message_of_datum(const struct protobuf_file *file, struct schema_datum *datum,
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
    struct protobuf_decoder
        decoder; /* Clearing the scanner's items would take longer than a record. */
    decoder.file = protobuf_of(schema);
    decoder.json = json;
    decoder.size_max = json->size + SCHEMA_DECODED_BYTES_MAX;
    enum error error = protobuf_message_of_datum(decoder.file, &datum, &message, problem);
    if (error != ERROR_NONE)
        return error;
    protobuf_scanner_init(&decoder.scanner, datum.bytes, problem);
    error = print_message(&decoder, message, protobuf_run_of(0), NULL, false);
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
    enum error error = protobuf_message_of_datum(protobuf_of(schema), &datum, &message, problem);
    if (error == ERROR_NONE)
        json_print_word(name, message->name);
    return error;
}
