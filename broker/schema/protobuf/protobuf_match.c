/* SPDX-License-Identifier: Apache-2.0 */
/* Whether one Protobuf file reads the records of another. Messages match by their names and
 * fields by their numbers. An imported message counts if a field that both sides have leads to it.
 */
#include "schema/protobuf/protobuf.h"

#include "base/assertion.h"
#include "base/memory.h"

#include <stdarg.h>

enum { REASONS_MAX = 10 };

struct pair {
    const struct protobuf_message *reader;
    const struct protobuf_message *writer;
};

/* The readers of one of the writer's messages: that of its package, and one of another. */
struct partners {
    const struct protobuf_message *readers[2];
};

struct matcher {
    struct text *reasons;
    uint32_t count;
    const struct protobuf_file *writing;
    struct partners *partners; /* One for each of the writer's messages. */
    struct pair *queue;        /* Room for two of each. */
    uint32_t queued;
};

/* The field or oneof of the writer that a oneof of the reader was first seen to take. */
struct origin {
    const struct protobuf_field *field;
};

__attribute__((format(printf, 3, 4))) static void
differ(struct matcher *matcher, const struct schema_path *path, const char *format, ...)
{
    char words[SCHEMA_REASON_BYTES];
    struct schema_problem line;
    va_list arguments;
    if (matcher->count++ >= REASONS_MAX)
        return;
    va_start(arguments, format);
    (void)vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    (void)schema_refuse_at(&line, ERROR_INVALID_RECORD, path, "%s", words);
    text_add(matcher->reasons, "%s\n", line.reason);
}

static const char *type_name(const struct protobuf_field *field)
{
    return protobuf_is_map(field)       ? "a map"
           : field->message != NULL     ? field->message->name
           : field->enumeration != NULL ? field->enumeration->name
                                        : protobuf_types[field->type].name;
}

static const char *label_of(const struct protobuf_field *field)
{
    return field->is_repeated ? "repeated" : field->is_required ? "required" : "optional";
}

/* Queues the pair, once. False: they are different types. An import may move to another package. */
static bool pair_up(struct matcher *matcher, const struct protobuf_message *reader,
                    const struct protobuf_message *writer)
{
    const struct protobuf_name *name =
        protobuf_name_find(matcher->writing->message_names, slice_of(writer->name));
    ASSERT(name != NULL);
    bool has_moved = strcmp(reader->name, writer->name) != 0;
    const struct protobuf_message **partner = &matcher->partners[name->index].readers[has_moved];
    if (*partner == NULL && (!has_moved || strcmp(reader->local_name, writer->local_name) == 0)) {
        *partner = reader;
        matcher->queue[matcher->queued++] = (struct pair){reader, writer};
    }
    return *partner == reader;
}

static void match_type(struct matcher *matcher, const struct protobuf_field *reader,
                       const struct protobuf_field *writer, const struct schema_path *path)
{
    const char *readers = protobuf_types[writer->type].readers;
    if (strcmp(protobuf_types[reader->type].readers, readers) != 0 ||
        protobuf_is_map(reader) != protobuf_is_map(writer) ||
        (writer->message != NULL && !pair_up(matcher, reader->message, writer->message)))
        differ(matcher, path,
               "field %u is written as %.80s and read as %.80s; keep %s, or use a new number",
               writer->number, type_name(writer), type_name(reader),
               protobuf_is_map(writer) ? "the map" : readers);
}

/* The type of a map's entries is named after the field, which may be renamed. */
static void match_map(struct matcher *matcher, const struct protobuf_message *reader,
                      const struct protobuf_message *writer, const struct schema_path *path)
{
    for (uint32_t i = 0; i < writer->field_count; i++) {
        const struct protobuf_field *written = &writer->fields[i];
        const struct protobuf_field *read = protobuf_field_find(reader, written->number);
        struct schema_path step = {.parent = path, .name = protobuf_field_name(written)};
        if (read != NULL)
            match_type(matcher, read, written, &step);
    }
}

static void match_field(struct matcher *matcher, const struct protobuf_field *reader,
                        const struct protobuf_field *writer, const struct schema_path *path)
{
    /* A reader of one number would drop a packed list. */
    bool label_counts = (reader->has_label && writer->has_label) || writer->is_packed;
    if (protobuf_is_map(reader) && protobuf_is_map(writer))
        match_map(matcher, reader->message, writer->message, path);
    else
        match_type(matcher, reader, writer, path);
    if ((reader->is_required && !writer->is_required) ||
        (protobuf_is_number(writer) && label_counts &&
         strcmp(label_of(reader), label_of(writer)) != 0))
        differ(matcher, path,
               "field %u is written as %s and read as %s; keep the label, or use a new number",
               writer->number, label_of(writer), label_of(reader));
}

/* A oneof keeps only one of its members. It may therefore take one field of the writer, or the
 * members of one oneof. */
static void match_origin(struct matcher *matcher, const char *oneof, struct origin *origin,
                         const struct protobuf_field *writer, const struct schema_path *path)
{
    if (origin->field == NULL)
        origin->field = writer;
    else if (writer->oneof == PROTOBUF_NO_ONEOF || writer->oneof != origin->field->oneof)
        differ(matcher, path,
               "field %u may be written together with \"%.60s\", but the reader's oneof \"%.60s\" "
               "keeps only one; move only one existing field into a new oneof",
               writer->number, origin->field->name, oneof);
}

/* A oneof may be removed whole. If its name or one of its members stays, all members must. */
static enum error match_oneofs(struct matcher *matcher, const struct protobuf_message *reader,
                               const struct protobuf_message *writer,
                               const struct schema_path *path)
{
    bool *stays = memory_allocate_array(writer->oneof_names.count, sizeof *stays);
    if (stays == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < writer->oneof_names.count; i++)
        stays[i] = protobuf_name_find(reader->oneof_names, slice_of(writer->oneofs[i])) != NULL;
    for (uint32_t i = 0; i < writer->field_count; i++) {
        const struct protobuf_field *written = &writer->fields[i];
        if (written->oneof != PROTOBUF_NO_ONEOF &&
            protobuf_field_find(reader, written->number) != NULL)
            stays[written->oneof] = true;
    }
    for (uint32_t i = 0; i < writer->field_count; i++) {
        const struct protobuf_field *written = &writer->fields[i];
        struct schema_path step = {.parent = path, .name = protobuf_field_name(written)};
        if (written->oneof != PROTOBUF_NO_ONEOF && stays[written->oneof] &&
            protobuf_field_find(reader, written->number) == NULL)
            differ(matcher, &step,
                   "the reader lacks this member of the oneof \"%.60s\", which would look unset; "
                   "keep it",
                   writer->oneofs[written->oneof]);
    }
    memory_free(stays);
    return ERROR_NONE;
}

static enum error match_message(struct matcher *matcher, const struct protobuf_message *reader,
                                const struct protobuf_message *writer,
                                const struct schema_path *path)
{
    struct origin *origins = memory_allocate_array(reader->oneof_names.count, sizeof *origins);
    if (origins == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < writer->field_count; i++) {
        const struct protobuf_field *written = &writer->fields[i];
        const struct protobuf_field *read = protobuf_field_find(reader, written->number);
        struct schema_path step = {.parent = path, .name = protobuf_field_name(written)};
        if (read != NULL)
            match_field(matcher, read, written, &step);
        else if (written->is_required)
            differ(matcher, &step, "the reader lacks the required field %u; keep it",
                   written->number);
        if (read != NULL && read->oneof != PROTOBUF_NO_ONEOF)
            match_origin(matcher, reader->oneofs[read->oneof], &origins[read->oneof], written,
                         &step);
    }
    for (uint32_t i = 0; i < reader->field_count; i++) {
        const struct protobuf_field *read = &reader->fields[i];
        struct schema_path step = {.parent = path, .name = protobuf_field_name(read)};
        if (read->is_required && protobuf_field_find(writer, read->number) == NULL)
            differ(matcher, &step,
                   "field %u is required, but the writer lacks it; make it optional", read->number);
    }
    memory_free(origins);
    return match_oneofs(matcher, reader, writer, path);
}

enum error protobuf_reads(const struct schema *reader, const struct schema *writer, unsigned flags,
                          struct text *reasons)
{
    const struct protobuf_file *reading = protobuf_of(reader);
    const struct protobuf_file *writing = protobuf_of(writer);
    struct matcher matcher = {.reasons = reasons, .writing = writing};
    enum error error = ERROR_NONE;
    (void)flags;
    if (strcmp(reading->root.name, writing->root.name) != 0) {
        differ(&matcher, NULL,
               "the writer's package is \"%.80s\" and the reader's \"%.80s\"; keep the package",
               writing->root.name, reading->root.name);
        return ERROR_INVALID_RECORD;
    }
    matcher.partners =
        memory_allocate_array(writing->message_names.count, sizeof *matcher.partners);
    matcher.queue = memory_allocate_array(writing->message_names.count, 2 * sizeof *matcher.queue);
    if (matcher.partners == NULL || matcher.queue == NULL)
        error = ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < writing->message_names.count && error == ERROR_NONE; i++) {
        const struct protobuf_message *written = writing->messages[i];
        struct schema_path path = {.name = slice_of(written->name)};
        const struct protobuf_message *read = protobuf_message_find(reading, path.name);
        if (written->is_map_entry || written->is_implied || written->parent == NULL)
            continue;
        if (read != NULL)
            (void)pair_up(&matcher, read, written);
        else
            differ(&matcher, &path, "the reader lacks this message; keep it, even if it is unused");
    }
    for (uint32_t i = 0; i < matcher.queued && error == ERROR_NONE; i++) {
        struct schema_path path = {.name = slice_of(matcher.queue[i].writer->name)};
        error = match_message(&matcher, matcher.queue[i].reader, matcher.queue[i].writer, &path);
    }
    memory_free(matcher.partners);
    memory_free(matcher.queue);
    return error == ERROR_NONE && matcher.count > 0 ? ERROR_INVALID_RECORD : error;
}
