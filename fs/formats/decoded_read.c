/* SPDX-License-Identifier: Apache-2.0 */
/* A line of `.decoded` as a record. A key or payload is encoded by the schema that a header names,
 * else by the line's id, else by the latest version of the topic's subject. */
#include "fs/formats/decoded.h"

#include "base/varint.h"
#include "fs/formats/json.h"

enum {
    /* Avro has no field names in its records, and JSON has. */
    DECODED_EXPANSION = 16,
    DECODED_EXTRA_BYTES = 64 << 10,
};

/* The key or the value of a line. */
struct part {
    bool is_key;
    const char *name;
    const struct json_typed *typed;
    struct slice *bytes;       /* In the record. */
    struct schema_datum datum; /* `header_rest` is not null if a header names the schema. */
    struct schema_found found; /* Without a schema the bytes stay as they are. */
    struct schema_problem problem;
};

void line_encoder_init(struct line_encoder *encoder)
{
    encoder->cursor.set = &encoder->set;
}

void line_encoder_done(struct line_encoder *encoder)
{
    schema_set_done(&encoder->set);
    text_done(&encoder->bytes[0]);
    text_done(&encoder->bytes[1]);
}

void line_encoder_retry(struct line_encoder *encoder)
{
    schema_set_forget(&encoder->set, false);
    for (size_t i = 0; i < 2; i++) {
        if (encoder->latest[i] == SUBJECT_ABSENT)
            encoder->latest[i] = SUBJECT_NOT_ASKED;
    }
}

static bool is_null(const struct part *part)
{
    return slice_equals_text(part->typed->json, "null");
}

/* Whether the line shows a stored key or value that has no schema. */
static bool was_plain(const struct part *part)
{
    return part->typed->has_offset && part->typed->schema_id < 0 &&
           part->typed->json.data[0] == '"';
}

/* NOT_FOUND: the bytes stay as they are. */
static enum error tag_choose(struct record_input *input, struct part *part,
                             struct schema_tag *ret_tag)
{
    struct line_encoder *encoder = input->encoder;
    int64_t id = part->typed->schema_id;
    struct record bare = input->record;
    bare.key = bare.value = SLICE_EMPTY;
    if (slice_is_null(part->typed->json) || (is_null(part) && id <= 0))
        return ERROR_NOT_FOUND;
    if (id != 0 && schema_envelope_read(&bare, part->is_key, ret_tag, &part->datum))
        return ERROR_NONE;
    /* A number of fixed size often is valid UTF-8, and begins with a NUL. */
    if (was_plain(part) && part->bytes->size > 0 && part->bytes->data[0] == 0)
        return ERROR_NOT_FOUND;
    int32_t latest = encoder->latest[part->is_key];
    if (id < 0 && latest == SUBJECT_NOT_ASKED) {
        encoder->wants_latest[part->is_key] = true;
        return ERROR_PENDING;
    }
    *ret_tag = (struct schema_tag){.id = id < 0 ? latest : (int32_t)id};
    if (ret_tag->id > 0)
        return ERROR_NONE;
    if (part->typed->json.data[0] == '"')
        return ERROR_NOT_FOUND;
    if (id == 0)
        return record_input_refuse(input, "%s is no string, and the id 0 means no schema",
                                   part->name);
    return record_input_refuse(input,
                               "%s is no string, and has no schema: register the subject %s-%s, "
                               "or give %s_schema_id",
                               part->name, input->topic, part->is_key ? "key" : "value",
                               part->name);
}

static enum error part_find(struct record_input *input, struct part *part)
{
    struct schema_tag tag;
    int64_t id = part->typed->schema_id;
    enum error error = tag_choose(input, part, &tag);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    error = schema_set_find(&input->encoder->cursor, &tag, part->is_key, 0, &part->found,
                            &part->problem);
    if (error == ERROR_NOT_FOUND)
        return record_input_refuse(input, "%s: %s", part->name, part->problem.reason);
    if (error == ERROR_NONE && id > 0 && id != part->found.id)
        return record_input_refuse(input,
                                   "%s_schema_id is %lld, but a header names the schema %d: "
                                   "remove one of them",
                                   part->name, (long long)id, part->found.id);
    return error;
}

/* Protobuf's path to the message is a count and that many indexes. */
static size_t message_path_size(struct slice bytes)
{
    int64_t count = 0, index = 0;
    size_t size = varlong_read(bytes.data, bytes.size, &count);
    for (; count > 0; count--)
        size += varlong_read(bytes.data + size, bytes.size - size, &index);
    return size;
}

/* The line may leave out the package, or the whole name. */
static bool names_message(struct slice given, struct slice full)
{
    if (slice_is_null(given) || given.size > full.size)
        return slice_is_null(given);
    size_t start = full.size - given.size;
    return slice_equals(given, slice_from(full.data + start, given.size)) &&
           (start == 0 || full.data[start - 1] == '.');
}

static enum error part_encode(struct part *part, struct text *out)
{
    const struct schema *schema = part->found.schema;
    bool has_header = !slice_is_null(part->datum.header_rest);
    bool has_path = has_header && schema_format_of(schema) == SCHEMA_PROTOBUF;
    struct text name = {0};
    enum error error =
        has_path ? schema_name(schema, part->datum, &name, &part->problem) : ERROR_NONE;
    struct slice message = has_path ? slice_from(name.bytes, name.size) : part->typed->message;
    if (error == ERROR_NONE && has_path && !names_message(part->typed->message, message))
        error = schema_refuse(
            &part->problem, ERROR_INVALID_RECORD,
            "a header names the message %.80s, and %s_message another: remove one of them",
            name.bytes, part->name);
    if (out->failed)
        text_done(out);
    out->size = 0;
    schema_prefix_write(part->found.id, out);
    if (error == ERROR_NONE)
        error = schema_encode(schema, part->typed->json, message, out, &part->problem);
    text_done(&name);
    if (error != ERROR_NONE)
        return error;
    size_t skipped = has_header ? SCHEMA_PREFIX_BYTES : 0;
    if (has_path)
        skipped += message_path_size(slice_from(out->bytes + skipped, out->size - skipped));
    *part->bytes = slice_from(out->bytes + skipped, out->size - skipped);
    return ERROR_NONE;
}

static enum error part_store(struct record_input *input, struct part *part)
{
    if (part->found.schema == NULL)
        return ERROR_NONE;
    if (part->found.write_rule != NULL && is_null(part))
        return ERROR_NONE; /* A serializer runs no rule on a tombstone. */
    if (part->found.write_rule != NULL)
        return record_input_refuse(input,
                                   "%s: schema %d has the rule %s, and .decoded runs no rules: "
                                   "write with a serializer, or copy records through .json",
                                   part->name, part->found.id, part->found.write_rule);
    enum error error = part_encode(part, &input->encoder->bytes[part->is_key]);
    if (error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY)
        return error;
    if (is_null(part))
        return ERROR_NONE; /* A null that the schema has no place for is a tombstone. */
    if (was_plain(part) && slice_is_null(part->datum.header_rest) &&
        (part->typed->has_same_topic || schema_format_of(part->found.schema) == SCHEMA_JSON))
        return ERROR_NONE; /* A topic with a subject may also have records without an id. */
    return record_input_refuse(input, "%s does not fit schema %d: %s", part->name, part->found.id,
                               part->problem.reason);
}

static enum error decoded_read(struct slice line, struct record_input *input)
{
    struct json_typed typed[2];
    struct part parts[2] = {
        {.is_key = true, .name = "key", .typed = &typed[true], .bytes = &input->record.key},
        {.name = "payload", .typed = &typed[false], .bytes = &input->record.value},
    };
    const struct line_encoder *encoder = input->encoder;
    enum error error = json_typed_read(line, input, typed);
    for (size_t i = 0; i < 2 && (error == ERROR_NONE || error == ERROR_PENDING); i++)
        error = part_find(input, &parts[i]);
    if (encoder->cursor.wanted_count > 0 || encoder->wants_latest[0] || encoder->wants_latest[1])
        return ERROR_PENDING;
    for (size_t i = 0; i < 2 && error == ERROR_NONE; i++)
        error = part_store(input, &parts[i]);
    return error;
}

const struct record_format decoded_format = {
    .expansion = DECODED_EXPANSION,
    .extra_bytes = DECODED_EXTRA_BYTES,
    .read = decoded_read,
    .is_decided = json_is_decided,
};
