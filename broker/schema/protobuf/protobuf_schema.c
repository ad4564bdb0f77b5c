/* SPDX-License-Identifier: Apache-2.0 */
/* The Protobuf format's table of operations, its parsing and printing, and look-ups in a file. */
#include "schema/protobuf/protobuf.h"

#include "base/base64.h"
#include "base/memory.h"
#include "base/search.h"
#include "schema/formats.h"

static const char plain[] = "int32, int64, uint32, uint64, bool or an enum";
static const char zigzag[] = "sint32 or sint64";
static const char fixed32[] = "fixed32 or sfixed32";
static const char fixed64[] = "fixed64 or sfixed64";
static const char bytes[] = "string or bytes";

const struct protobuf_type_row protobuf_types[PROTOBUF_TYPE_END] = {
    [PROTOBUF_DOUBLE] = {"double", "double", PROTOBUF_WIRE_FIXED64, 0, false},
    [PROTOBUF_FLOAT] = {"float", "float", PROTOBUF_WIRE_FIXED32, 0, false},
    [PROTOBUF_INT64] = {"int64", plain, PROTOBUF_WIRE_VARINT, 64, true},
    [PROTOBUF_UINT64] = {"uint64", plain, PROTOBUF_WIRE_VARINT, 64, false},
    [PROTOBUF_INT32] = {"int32", plain, PROTOBUF_WIRE_VARINT, 32, true},
    [PROTOBUF_FIXED64] = {"fixed64", fixed64, PROTOBUF_WIRE_FIXED64, 64, false},
    [PROTOBUF_FIXED32] = {"fixed32", fixed32, PROTOBUF_WIRE_FIXED32, 32, false},
    [PROTOBUF_BOOL] = {"bool", plain, PROTOBUF_WIRE_VARINT, 0, false},
    [PROTOBUF_STRING] = {"string", bytes, PROTOBUF_WIRE_LENGTH, 0, false},
    [PROTOBUF_GROUP] = {"group", "the group", PROTOBUF_WIRE_GROUP, 0, false},
    [PROTOBUF_MESSAGE] = {"message", "the message type", PROTOBUF_WIRE_LENGTH, 0, false},
    [PROTOBUF_BYTES] = {"bytes", bytes, PROTOBUF_WIRE_LENGTH, 0, false},
    [PROTOBUF_UINT32] = {"uint32", plain, PROTOBUF_WIRE_VARINT, 32, false},
    [PROTOBUF_ENUM] = {"enum", plain, PROTOBUF_WIRE_VARINT, 32, true},
    [PROTOBUF_SFIXED32] = {"sfixed32", fixed32, PROTOBUF_WIRE_FIXED32, 32, true},
    [PROTOBUF_SFIXED64] = {"sfixed64", fixed64, PROTOBUF_WIRE_FIXED64, 64, true},
    [PROTOBUF_SINT32] = {"sint32", zigzag, PROTOBUF_WIRE_VARINT, 32, true},
    [PROTOBUF_SINT64] = {"sint64", zigzag, PROTOBUF_WIRE_VARINT, 64, true},
};

const struct protobuf_name *protobuf_name_find(struct protobuf_names names, struct slice text)
{
    uint32_t at =
        lower_bound(i, 0, names.count, slice_compare(slice_of(names.names[i].text), text) < 0);
    bool is_found = at < names.count && slice_equals_text(text, names.names[at].text);
    return is_found ? &names.names[at] : NULL;
}

const struct protobuf_field *protobuf_field_find(const struct protobuf_message *message,
                                                 uint32_t number)
{
    const struct protobuf_field *fields = message->fields;
    if (number - 1 < message->field_count && fields[number - 1].number == number)
        return &fields[number - 1];
    uint32_t at = lower_bound(i, 0, message->field_count, fields[i].number < number);
    return at < message->field_count && fields[at].number == number ? &fields[at] : NULL;
}

const struct protobuf_constant *protobuf_constant_find(const struct protobuf_enum *type,
                                                       int32_t number)
{
    uint32_t at = lower_bound(i, 0, type->names.count, type->constants[i].number < number);
    bool is_found = at < type->names.count && type->constants[at].number == number;
    return is_found ? &type->constants[at] : NULL;
}

const struct protobuf_message *protobuf_message_find(const struct protobuf_file *file,
                                                     struct slice name)
{
    const struct protobuf_name *found = protobuf_name_find(file->message_names, name);
    return found == NULL ? NULL : file->messages[found->index];
}

const struct protobuf_message *protobuf_message_of_url(const struct protobuf_file *file,
                                                       struct slice url)
{
    size_t start = url.size;
    while (start > 0 && url.data[start - 1] != '/')
        start--;
    return start == 0 ? NULL
                      : protobuf_message_find(file, slice_from(url.data + start, url.size - start));
}

static void protobuf_free(struct schema *schema)
{
    arena_done(&((struct protobuf_schema *)schema)->arena);
    memory_free(schema);
}

struct result_room {
    struct arena *arena;
    bool is_full;
};

static void *result_allocate(void *context, size_t size)
{
    struct result_room *room = context;
    void *block = arena_allocate(room->arena, size);
    room->is_full = block == NULL && room->arena->used_bytes + size + 16 > room->arena->limit_bytes;
    return block;
}

static struct protobuf_source source_of(struct slice name, struct slice text)
{
    return (struct protobuf_source){.name = name.size > 0 ? (const char *)name.data : "",
                                    .name_size = name.size,
                                    .text = text.size > 0 ? (const char *)text.data : "",
                                    .size = text.size};
}

static enum error compile(struct protobuf_schema *schema, struct protobuf_job *job,
                          struct schema_problem *problem)
{
    struct result_room room = {.arena = &schema->arena};
    job->allocate = result_allocate;
    job->context = &room;
    enum protobuf_outcome outcome = protobuf_compile(job, &schema->file);
    job->context = NULL;
    problem->is_cut_off = job->is_cut_off;
    if (room.is_full)
        return schema_refuse(problem, ERROR_TOO_LARGE, "the schema needs more than %d MiB",
                             PROTOBUF_ARENA_BYTES_MAX >> 20);
    if (outcome == PROTOBUF_NO_MEMORY)
        return ERROR_OUT_OF_MEMORY;
    if (outcome != PROTOBUF_COMPILED)
        return schema_refuse(problem,
                             outcome == PROTOBUF_TOO_LARGE ? ERROR_TOO_LARGE : ERROR_MALFORMED,
                             "%s", job->reason);
    /* Full names make the text longer, and whatever is stored must be parsed again. */
    if (strlen(schema->file.stored) > SCHEMA_BYTES_MAX)
        return schema_refuse(problem, ERROR_TOO_LARGE, "as text the schema has more than %d bytes",
                             SCHEMA_BYTES_MAX);
    if (strlen(schema->file.normal) > SCHEMA_BYTES_MAX)
        schema->file.normal = schema->file.stored;
    schema->schema.normal_moves_messages = schema->file.normal_moves_messages;
    if (schema->file.flaw != NULL) {
        struct schema_problem flaw;
        (void)schema_refuse(&flaw, ERROR_MALFORMED, "%s", schema->file.flaw);
        schema->schema.flaw = (const char *)arena_copy(&schema->arena, slice_of(flaw.reason)).data;
        if (schema->schema.flaw == NULL)
            return ERROR_OUT_OF_MEMORY;
    }
    schema->schema.memory_bytes = sizeof *schema + schema->arena.used_bytes;
    return ERROR_NONE;
}

static enum error protobuf_parse(struct slice text, const struct schema_source *references,
                                 uint32_t reference_count, struct schema **ret_schema,
                                 struct schema_problem *problem)
{
    struct protobuf_schema *schema = memory_new(sizeof *schema);
    arena_init(&schema->arena, PROTOBUF_ARENA_BYTES_MAX);
    struct protobuf_source *sources = memory_allocate_array(reference_count, sizeof *sources);
    for (uint32_t i = 0; sources != NULL && i < reference_count; i++)
        sources[i] = source_of(references[i].name, references[i].text);
    struct protobuf_job job = {.source = source_of(SLICE_EMPTY, text),
                               .references = sources,
                               .reference_count = reference_count};
    enum error error = sources == NULL ? ERROR_OUT_OF_MEMORY : compile(schema, &job, problem);
    memory_free(sources);
    if (error == ERROR_NONE)
        *ret_schema = &schema->schema;
    else
        protobuf_free(&schema->schema);
    return error;
}

static enum error protobuf_print(const struct schema *schema, enum schema_form form,
                                 struct text *text)
{
    const struct protobuf_file *file = protobuf_of(schema);
    if (form == SCHEMA_FORM_SERIALIZED) {
        char *out = text_room(text, BASE64_TEXT_BYTES(file->serialized_size));
        if (out != NULL)
            text->size +=
                strlen(base64_encode(slice_from(file->serialized, file->serialized_size), out));
        return ERROR_NONE;
    }
    const char *printed = form == SCHEMA_FORM_STORED   ? file->stored
                          : form == SCHEMA_FORM_NORMAL ? file->normal
                                                       : file->identity;
    text_add_bytes(text, printed, strlen(printed));
    return ERROR_NONE;
}

const struct schema_ops protobuf_ops = {
    .format = SCHEMA_PROTOBUF,
    .parse = protobuf_parse,
    .free = protobuf_free,
    .print = protobuf_print,
    .reads = protobuf_reads,
    .decode = protobuf_decode,
    .validate = protobuf_validate,
    .encode = protobuf_encode,
    .name = protobuf_name,
};
