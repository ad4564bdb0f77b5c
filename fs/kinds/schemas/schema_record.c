/* SPDX-License-Identifier: Apache-2.0 */
/* Records of `_schemas`, with jansson. */
#include "fs/kinds/schemas/schema_record.h"

#include "base/memory.h"

static const char *const kind_names[] = {
    [SCHEMA_RECORD_VERSION] = "SCHEMA",
    [SCHEMA_RECORD_LEVEL] = "CONFIG",
    [SCHEMA_RECORD_SUBJECT_DELETED] = "DELETE_SUBJECT",
};
enum { KINDS = sizeof kind_names / sizeof kind_names[0], KEY_MAGIC_OF_VERSIONS = 1 };

/* ---- reading ---- */

static int32_t number_of(const json_t *object, const char *key)
{
    json_int_t number = json_integer_value(json_object_get(object, key));
    return number < 0 || number > INT32_MAX ? -1 : (int32_t)number;
}

enum { ARENA_BYTES_MAX = 128 << 20 };

static const json_t *parse(struct slice text, struct arena *arena, bool *lacked_memory)
{
    struct json_document document;
    enum error error = json_document_parse(text, 0, JSON_PARSER_MAX_DEPTH, arena, &document);
    *lacked_memory |= error == ERROR_OUT_OF_MEMORY;
    return document.root;
}

bool schema_record_read(struct slice key, struct slice value, struct schema_record *ret_record)
{
    struct arena arena;
    bool lacked_memory = false;
    arena_init(&arena, ARENA_BYTES_MAX);
    const json_t *its_key = parse(key, &arena, &lacked_memory);
    const json_t *its_value = parse(value, &arena, &lacked_memory);
    const char *name = json_string_value(json_object_get(its_key, "keytype"));
    int kind = 0;
    while (name != NULL && kind < KINDS && strcmp(name, kind_names[kind]) != 0)
        kind++;
    const char *type = json_string_value(json_object_get(its_value, "schemaType"));
    *ret_record = (struct schema_record){
        .kind = (enum schema_record_kind)kind,
        .subject = json_string_value(json_object_get(its_key, "subject")),
        .version = number_of(kind == SCHEMA_RECORD_VERSION ? its_key : its_value, "version"),
        .id = number_of(its_value, "id"),
        .is_deleted = json_is_true(json_object_get(its_value, "deleted")),
        .is_gone = its_value == NULL,
        .type = type == NULL ? "AVRO" : type,
        .text = json_string_value(json_object_get(its_value, "schema")),
        .level = json_string_value(json_object_get(its_value, "compatibilityLevel")),
        .arena = arena,
    };
    bool has_subject = ret_record->subject != NULL || kind == SCHEMA_RECORD_LEVEL;
    bool has_text =
        kind != SCHEMA_RECORD_VERSION || ret_record->is_gone || ret_record->text != NULL;
    if (!lacked_memory && name != NULL && kind < KINDS && has_subject && has_text &&
        ret_record->version >= 0)
        return true;
    schema_record_done(ret_record);
    ret_record->lacked_memory = lacked_memory;
    return false;
}

void schema_record_done(struct schema_record *record)
{
    arena_done(&record->arena);
    *record = (struct schema_record){0};
}

/* ---- writing ---- */

/* Takes the object. */
static char *dump(json_t *object)
{
    size_t size = json_dumpb(object, NULL, 0, JSON_COMPACT);
    char *text = size == 0 ? NULL : memory_allocate(size + 1);
    if (text != NULL)
        (void)json_dumpb(object, text, size, JSON_COMPACT);
    json_decref(object);
    return text;
}

static json_t *value_make(const struct schema_record *record)
{
    if (record->kind == SCHEMA_RECORD_LEVEL)
        return json_pack("{s:s*,s:s}", "subject", record->subject, "compatibilityLevel",
                         record->level);
    if (record->kind == SCHEMA_RECORD_SUBJECT_DELETED)
        return json_pack("{s:s,s:i}", "subject", record->subject, "version", record->version);
    const char *type = strcmp(record->type, "AVRO") == 0 ? NULL : record->type;
    return json_pack("{s:s,s:i,s:i,s:s*,s:s,s:b}", "subject", record->subject, "version",
                     record->version, "id", record->id, "schemaType", type, "schema", record->text,
                     "deleted", record->is_deleted);
}

static json_t *key_make(const struct schema_record *record)
{
    const char *kind = kind_names[record->kind];
    if (record->kind == SCHEMA_RECORD_VERSION)
        return json_pack("{s:s,s:s,s:i,s:i}", "keytype", kind, "subject", record->subject,
                         "version", record->version, "magic", KEY_MAGIC_OF_VERSIONS);
    return json_pack("{s:s,s:s?,s:i}", "keytype", kind, "subject", record->subject, "magic", 0);
}

enum error schema_record_write(const struct schema_record *record, char **ret_key, char **ret_value)
{
    json_t *key = key_make(record);
    json_t *value = value_make(record);
    if (key == NULL || value == NULL) {
        json_decref(key);
        json_decref(value);
        return ERROR_INVALID_REQUEST;
    }
    *ret_key = dump(key);
    *ret_value = dump(value);
    if (*ret_key != NULL && *ret_value != NULL)
        return ERROR_NONE;
    memory_free(*ret_key);
    memory_free(*ret_value);
    return ERROR_OUT_OF_MEMORY;
}
