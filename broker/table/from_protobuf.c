/* SPDX-License-Identifier: Apache-2.0 */
/* Protobuf's messages as shapes, and its records as cells. A shape's source is a protobuf_field: a
 * list shares it with its element, and a root has one that is made up. */
#include "table/fill.h"

#include "schema/protobuf/decoder.h"

/* ---- shapes ---- */

static uint32_t count_declared(const struct protobuf_message *message)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < message->nested_count; i++)
        count += message->nested[i]->is_map_entry ? 0 : 1 + count_declared(message->nested[i]);
    return count;
}

/* Marks the top messages that a field inside another top message has as its type. */
static void mark_used(const struct protobuf_message *top, const struct protobuf_message *message,
                      bool *is_used)
{
    for (uint32_t i = 0; i < message->field_count; i++) {
        const struct protobuf_message *type = message->fields[i].message;
        if (type != NULL && type != top && type->parent == top->parent)
            is_used[type->position] = true;
    }
    for (uint32_t i = 0; i < message->nested_count; i++)
        mark_used(top, message->nested[i], is_used);
}

/* A record may name any message of the file. Most name the first, or one that no other contains.
 * The roots are listed level by level. */
static void find_roots(struct shapes *shapes)
{
    const struct protobuf_message *file = &protobuf_of(shapes->schema)->root;
    shapes_add_roots(shapes, count_declared(file));
    struct protobuf_field *fields =
        arena_allocate_array(&shapes->arena, shapes->root_count, sizeof *fields);
    bool *is_used = arena_allocate(&shapes->arena, file->nested_count);
    if (fields == NULL || is_used == NULL) {
        shapes->failed = true;
        return;
    }
    for (uint32_t i = 0; i < file->nested_count; i++)
        mark_used(file->nested[i], file->nested[i], is_used);
    for (uint32_t count = 0, visited = 0; count < shapes->root_count; visited++) {
        const struct protobuf_message *parent = visited == 0 ? file : fields[visited - 1].message;
        for (uint32_t i = 0; i < parent->nested_count && count < shapes->root_count; i++) {
            const struct protobuf_message *message = parent->nested[i];
            if (message->is_map_entry)
                continue;
            struct shape_root *root = &shapes->roots[count];
            fields[count] = (struct protobuf_field){.type = PROTOBUF_MESSAGE, .message = message};
            root->shape.source = &fields[count++];
            root->full_name = slice_of(message->name);
            if (parent != file || (i > 0 && is_used[i]))
                root->inner_name = slice_of(message->local_name);
        }
    }
}

static enum column_kind scalar_kind(const struct protobuf_field *field)
{
    const struct protobuf_type_row *row = &protobuf_types[field->type];
    switch (field->type) {
    case PROTOBUF_DOUBLE:
        return COLUMN_DOUBLE;
    case PROTOBUF_FLOAT:
        return COLUMN_FLOAT;
    case PROTOBUF_BOOL:
        return COLUMN_BOOLEAN;
    case PROTOBUF_STRING:
    case PROTOBUF_ENUM:
        return COLUMN_STRING;
    case PROTOBUF_BYTES:
        return COLUMN_BYTES;
    default:
        if (row->bits == 32)
            return row->is_signed ? COLUMN_INT32 : COLUMN_INT64;
        return row->is_signed ? COLUMN_INT64 : COLUMN_UINT64;
    }
}

static void describe_fields(struct shapes *shapes, struct shape *shape, enum column_kind kind,
                            const struct protobuf_message *message)
{
    (void)shape_branch(shapes, shape, kind, message->field_count,
                       slice_from(&message, sizeof(void *)));
    for (uint32_t i = 0; i < shape->count; i++) {
        shape->children[i].source = &message->fields[i];
        if (kind == COLUMN_STRUCT)
            shape->children[i].name = protobuf_field_name(&message->fields[i]);
    }
}

/* `types` ends with 0. Anybody may define a message under a known name. */
static bool has_fields(const struct protobuf_message *message, const enum protobuf_type *types)
{
    for (uint32_t i = 0; i < message->field_count; i++) {
        if (types[i] == 0 || message->fields[i].type != types[i] || message->fields[i].is_repeated)
            return false;
    }
    return types[message->field_count] == 0;
}

/* Connect's converter takes these names from Debezium, or makes one up. */
static bool is_from_connect(const struct schema *schema)
{
    const struct protobuf_message *first = protobuf_of(schema)->root.nested[0];
    if (strcmp(first->local_name, "Envelope") == 0)
        return first->field_count > 0 && strcmp(first->fields[0].name, "before") == 0;
    return strcmp(first->local_name, "Key") == 0 || strcmp(first->local_name, "Value") == 0 ||
           strcmp(first->local_name, "ConnectDefault1") == 0;
}

/* Connect's converter writes decimals, dates and times as messages. Elsewhere Google's Date may
 * lack its year or day, so it stays a struct. */
static bool describe_parts(const struct shapes *shapes, struct shape *shape)
{
    static const enum protobuf_type decimal[] = {PROTOBUF_BYTES, PROTOBUF_UINT32, PROTOBUF_INT32,
                                                 0};
    static const enum protobuf_type variable[] = {PROTOBUF_INT32, PROTOBUF_BYTES, 0};
    static const enum protobuf_type date[] = {PROTOBUF_INT32, PROTOBUF_INT32, PROTOBUF_INT32, 0};
    static const enum protobuf_type time[] = {PROTOBUF_INT32, PROTOBUF_INT32, PROTOBUF_INT32,
                                              PROTOBUF_INT32, 0};
    const struct protobuf_field *field = shape->source;
    const struct protobuf_message *message = field->message;
    struct slice name = slice_of(message->name);
    if (shape->parent == NULL)
        return false;
    if ((slice_equals_text(name, "confluent.type.Decimal") && has_fields(message, decimal)) ||
        (slice_ends_with(name, ".VariableScaleDecimal") && has_fields(message, variable)))
        shape->type =
            (struct column_type){COLUMN_DECIMAL, 2 * DECIMAL_DIGITS_MAX,
                                 .scale = field->has_scale ? field->scale : DECIMAL_OPEN_SCALE};
    else if (slice_equals_text(name, "google.type.Date") && has_fields(message, date) &&
             is_from_connect(shapes->schema))
        shape->type = (struct column_type){.kind = COLUMN_DATE};
    else if (slice_equals_text(name, "google.type.TimeOfDay") && has_fields(message, time) &&
             is_from_connect(shapes->schema))
        shape->type = (struct column_type){.kind = COLUMN_TIME, .scale = 6};
    else
        return false;
    shape->spelling = SPELLED_IN_PARTS;
    return true;
}

static void describe(struct shapes *shapes, struct shape *shape)
{
    const struct protobuf_field *field = shape->source;
    const struct protobuf_message *message = field->message;
    if (protobuf_is_map(field)) {
        describe_fields(shapes, shape, COLUMN_MAP, message);
    } else if (field->is_repeated && shape->parent->type.kind != COLUMN_LIST) {
        if (shape_branch(shapes, shape, COLUMN_LIST, 1, SLICE_NULL))
            shape->children[0].source = field;
    } else if (message == NULL) {
        shape->type.kind = scalar_kind(field);
    } else if (message->form == PROTOBUF_TIMESTAMP) {
        /* Nanoseconds would only reach from 1677 to 2262. */
        shape->type = (struct column_type){.kind = COLUMN_TIMESTAMP, .scale = 6};
    } else if (message->form == PROTOBUF_WRAPPER) {
        if (!message->fields[0].is_repeated)
            shape->type.kind = scalar_kind(&message->fields[0]);
    } else if (message->form != PROTOBUF_ANY && message->form != PROTOBUF_VALUE &&
               !describe_parts(shapes, shape)) {
        describe_fields(shapes, shape, COLUMN_STRUCT, message);
    }
}

/* ---- cells ---- */

struct reader {
    struct filling *filling;
    struct protobuf_decoder decoder;
    struct schema_problem problem;
};

static bool read_single(struct reader *reader, const struct shape *shape,
                        const struct protobuf_field *field, struct protobuf_run run);
static bool read_message(struct reader *reader, const struct shape *shape,
                         const struct protobuf_message *message, struct protobuf_run parts);

static bool succeeds(struct reader *reader, enum error error)
{
    if (error == ERROR_OUT_OF_MEMORY)
        reader->filling->error = error;
    return error == ERROR_NONE;
}

static bool read_json(struct reader *reader, const struct shape *shape, struct protobuf_field field,
                      struct protobuf_run run, bool is_repeated)
{
    field.is_repeated = is_repeated;
    reader->decoder.json = fill_scratch(reader->filling);
    return succeeds(reader, protobuf_field_print(&reader->decoder, &field, run, NULL)) &&
           fill_json(reader->filling, shape);
}

static void read_enum(struct filling *filling, const struct shape *shape,
                      const struct protobuf_enum *type, int32_t number)
{
    const struct protobuf_constant *constant = protobuf_constant_find(type, number);
    char digits[sizeof "-2147483648"];
    if (constant == NULL)
        (void)snprintf(digits, sizeof digits, "%d", number);
    fill_string(filling, shape, slice_of(constant == NULL ? digits : constant->name));
}

static bool read_number(struct filling *filling, const struct shape *shape,
                        const struct protobuf_field *field, uint64_t bits)
{
    if (protobuf_is_too_wide(field, bits))
        return false;
    if (fill_wants_json(shape)) {
        protobuf_number_print(fill_scratch(filling), field, bits);
        return fill_json(filling, shape);
    }
    if (field->type == PROTOBUF_DOUBLE || field->type == PROTOBUF_FLOAT)
        fill_real_bits(filling, shape, bits);
    else if (field->type == PROTOBUF_ENUM)
        read_enum(filling, shape, field->enumeration, (int32_t)bits);
    else if (field->type == PROTOBUF_BOOL)
        fill_integer(filling, shape, bits != 0);
    else if (shape->type.kind == COLUMN_UINT64)
        fill_number(filling, shape, bits);
    else
        fill_integer(filling, shape, (int64_t)protobuf_integer_of(field->type, bits));
    return true;
}

static bool read_elements(struct reader *reader, const struct shape *list, uint32_t item)
{
    const struct protobuf_field *field = list->source;
    struct slice packed = protobuf_bytes_of(reader->decoder.scanner.items[item]);
    uint64_t bits;
    if (!protobuf_is_number(field) || slice_is_null(packed))
        return fill_entry(reader->filling, list) &&
               read_single(reader, list->children, field, protobuf_run_of(item));
    while (protobuf_number_take(&packed, protobuf_types[field->type].wire, &bits)) {
        if (!fill_entry(reader->filling, list) ||
            !read_number(reader->filling, list->children, field, bits))
            return false;
    }
    return true;
}

static bool read_repeated(struct reader *reader, const struct shape *shape, struct protobuf_run run)
{
    const struct protobuf_field *field = shape->source;
    if (fill_wants_json(shape))
        return read_json(reader, shape, *field, run, true);
    bool is_map = shape->type.kind == COLUMN_MAP;
    size_t start = is_map ? fill_keys_size(reader->filling, shape) : 0;
    fill_begin(reader->filling, shape);
    for (uint32_t i = run.first; i < run.end; i++) {
        if (is_map ? !read_message(reader, shape, field->message, protobuf_run_of(i))
                   : !read_elements(reader, shape, i))
            return false;
    }
    return !is_map || fill_check_keys(reader->filling, shape, start);
}

/* The fields of a struct, or the key and the value of one entry of a map. */
static bool read_fields(struct reader *reader, const struct shape *shape, struct protobuf_run rest)
{
    bool is_entry = shape->type.kind == COLUMN_MAP;
    if (!is_entry)
        fill_begin(reader->filling, shape);
    else if (!fill_entry(reader->filling, shape))
        return false;
    for (uint32_t i = 0; i < shape->count; i++) {
        const struct shape *child = &shape->children[i];
        const struct protobuf_field *field = child->source;
        struct protobuf_run run = protobuf_run_take(&reader->decoder.scanner, &rest, i);
        if (run.first == run.end && !field->is_always_shown && !is_entry)
            reader->decoder.scanner.steps--;
        else if (field->is_repeated ? !read_repeated(reader, child, run)
                                    : !read_single(reader, child, field, run))
            return false;
    }
    return true;
}

static bool read_parts(struct reader *reader, const struct shape *shape,
                       const struct protobuf_message *message, struct protobuf_run rest)
{
    int32_t parts[MOMENT_PARTS] = {1970, 1, 1};
    uint32_t count = shape->type.kind == COLUMN_TIME ? MOMENT_DATE_PARTS : 0;
    struct slice bytes = SLICE_EMPTY;
    for (uint32_t i = 0; i < message->field_count; i++) {
        const struct protobuf_field *field = &message->fields[i];
        struct protobuf_item item = protobuf_last_of(
            &reader->decoder, protobuf_run_take(&reader->decoder.scanner, &rest, i));
        if (field->type == PROTOBUF_BYTES)
            bytes = protobuf_bytes_of(item);
        else if (protobuf_is_too_wide(field, item.value))
            return false;
        else if (field->type == PROTOBUF_INT32)
            parts[count++] = (int32_t)item.value;
    }
    if (shape->type.kind == COLUMN_DECIMAL)
        fill_unscaled(reader->filling, shape, bytes, parts[0]);
    else
        fill_moment(reader->filling, shape, moment_of_parts(shape->type.kind, parts));
    return true;
}

static bool read_message(struct reader *reader, const struct shape *shape,
                         const struct protobuf_message *message, struct protobuf_run parts)
{
    struct protobuf_scanner *scanner = &reader->decoder.scanner;
    struct protobuf_run items;
    bool is_read = true;
    if (!succeeds(reader, protobuf_message_enter(scanner, message, parts, NULL, &items)))
        return false;
    if (scanner->has_unknown)
        fill_partly(reader->filling);
    if (message->form == PROTOBUF_TIMESTAMP)
        fill_moment(reader->filling, shape,
                    (struct moment){COLUMN_TIMESTAMP, protobuf_time_of(&reader->decoder, items)});
    else if (shape->spelling == SPELLED_IN_PARTS)
        is_read = read_parts(reader, shape, message, items);
    else if (message->form == PROTOBUF_WRAPPER)
        is_read = read_single(reader, shape, &message->fields[0], items);
    else
        is_read = read_fields(reader, shape, items);
    protobuf_message_leave(scanner, items);
    return is_read;
}

/* An empty run gives the zero value. */
static bool read_single(struct reader *reader, const struct shape *shape,
                        const struct protobuf_field *field, struct protobuf_run run)
{
    if (fill_wants_json(shape))
        return read_json(reader, shape, *field, run, false);
    if (field->message != NULL)
        return read_message(reader, shape, field->message, run);
    struct protobuf_item item = protobuf_last_of(&reader->decoder, run);
    if (run.first == run.end && field->enumeration != NULL)
        item.value = (uint64_t)field->enumeration->first;
    if (protobuf_is_number(field))
        return read_number(reader->filling, shape, field, item.value);
    struct slice bytes = protobuf_bytes_of(item);
    cells_add_bytes(&reader->filling->cells, shape->column, bytes);
    return field->type == PROTOBUF_BYTES || field->must_be_utf8 || text_is_utf8(bytes);
}

static const struct shape_root *root_of(const struct shapes *shapes,
                                        const struct protobuf_message *message)
{
    for (uint32_t i = 0; i < shapes->root_count; i++) {
        if (((const struct protobuf_field *)shapes->roots[i].shape.source)->message == message)
            return &shapes->roots[i];
    }
    return NULL;
}

static bool fill(struct filling *filling, const struct shapes *shapes, struct schema_datum datum)
{
    const struct protobuf_file *file = protobuf_of(shapes->schema);
    const struct protobuf_message *message;
    struct reader reader; /* Clearing it would take longer than a record. */
    reader.filling = filling;
    reader.decoder.file = file;
    reader.decoder.size_max = SCHEMA_DECODED_BYTES_MAX;
    if (!succeeds(&reader, protobuf_message_of_datum(file, &datum, &message, &reader.problem)))
        return false;
    const struct shape *shape = fill_root(filling, root_of(shapes, message));
    if (shape == NULL)
        return true;
    protobuf_scanner_init(&reader.decoder.scanner, datum.bytes, &reader.problem);
    bool is_read = read_single(&reader, shape, shape->source, protobuf_run_of(0));
    protobuf_scanner_done(&reader.decoder.scanner);
    return is_read;
}

const struct table_format table_protobuf = {find_roots, describe, fill};
