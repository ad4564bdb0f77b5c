/* SPDX-License-Identifier: Apache-2.0 */
/* Reads records of `_schemas` with jansson, and prints them. */
#include "registry/schema_record.h"

#include "base/byteorder.h"
#include "schema/json_print.h"

/* A GUID is a name and no secret. EVP refuses MD5 in FIPS mode, and it allocates. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/md5.h>

enum { ARENA_BYTES_MAX = 256 << 20, REFERENCE_HEADER_BYTES = 12, GUID_TEXT_BYTES = 36 };

static const char *const key_types[] = {
    [SCHEMA_RECORD_VERSION] = "SCHEMA",
    [SCHEMA_RECORD_CONFIG] = "CONFIG",
    [SCHEMA_RECORD_MODE] = "MODE",
    [SCHEMA_RECORD_DELETE_SUBJECT] = "DELETE_SUBJECT",
    [SCHEMA_RECORD_CLEAR_SUBJECT] = "CLEAR_SUBJECT",
    [SCHEMA_RECORD_NOOP] = "NOOP",
};

static const char *const mode_names[] = {
    [MODE_READWRITE] = "READWRITE",
    [MODE_READONLY] = "READONLY",
    [MODE_READONLY_OVERRIDE] = "READONLY_OVERRIDE",
    [MODE_IMPORT] = "IMPORT",
};

const char *registry_mode_name(enum registry_mode mode)
{
    return mode_names[mode];
}

enum registry_mode registry_mode_find(struct slice name)
{
    for (enum registry_mode mode = MODE_READWRITE; mode <= MODE_IMPORT; mode++) {
        if (slice_equals_text(name, mode_names[mode]))
            return mode;
    }
    return MODE_UNSET;
}

/* ---- references and GUIDs ---- */

void reference_pack(const struct registry_reference *reference, struct text *packed)
{
    uint8_t header[REFERENCE_HEADER_BYTES];
    store_be32(header, (uint32_t)reference->version);
    store_be32(header + 4, (uint32_t)reference->name.size);
    store_be32(header + 8, (uint32_t)reference->subject.size);
    text_add_bytes(packed, header, sizeof header);
    text_add_bytes(packed, reference->name.data, reference->name.size);
    text_add_bytes(packed, reference->subject.data, reference->subject.size);
}

bool reference_unpack(struct slice *packed, struct registry_reference *ret_reference)
{
    if (packed->size == 0)
        return false;
    struct slice name =
        slice_from(packed->data + REFERENCE_HEADER_BYTES, load_be32(packed->data + 4));
    struct slice subject = slice_from(name.data + name.size, load_be32(packed->data + 8));
    *ret_reference = (struct registry_reference){name, subject, (int32_t)load_be32(packed->data)};
    *packed = slice_from(subject.data + subject.size,
                         packed->size - REFERENCE_HEADER_BYTES - name.size - subject.size);
    return true;
}

struct uuid schema_guid(struct slice text, struct slice references)
{
    struct uuid guid;
    MD5_CTX context;
    (void)MD5_Init(&context);
    (void)MD5_Update(&context, text.data, text.size);
    for (struct registry_reference reference; reference_unpack(&references, &reference);) {
        uint8_t version[4];
        store_be32(version, (uint32_t)reference.version);
        (void)MD5_Update(&context, reference.name.data, reference.name.size);
        (void)MD5_Update(&context, reference.subject.data, reference.subject.size);
        (void)MD5_Update(&context, version, sizeof version);
    }
    (void)MD5_Final(guid.bytes, &context);
    return guid;
}

bool guid_read(struct slice text, struct uuid *ret_guid)
{
    static const char digits[] = "0123456789abcdef";
    size_t count = 0;
    *ret_guid = UUID_ZERO;
    for (size_t i = 0; text.size == GUID_TEXT_BYTES && i < text.size; i++) {
        const char *digit = memchr(digits, text.data[i], sizeof digits - 1);
        if (i == 8 || i == 13 || i == 18 || i == 23)
            continue;
        if (digit == NULL)
            return false;
        ret_guid->bytes[count / 2] |= (uint8_t)((digit - digits) << (count % 2 == 0 ? 4 : 0));
        count++;
    }
    return count > 0;
}

/* ---- printing ---- */

static void member_print(struct text *text, const char *name, struct slice value)
{
    if (slice_is_null(value))
        return;
    json_print_word(text, name);
    json_print_string(text, value);
}

static void number_print(struct text *text, const char *name, int32_t value)
{
    json_print_word(text, name);
    text_add_number(text, value);
}

void schema_record_key(const struct schema_record *record, struct text *key)
{
    if (!slice_is_null(record->key)) {
        text_add_bytes(key, record->key.data, record->key.size);
    } else if (record->kind == SCHEMA_RECORD_HIGHEST_ID) {
        /* The blank makes it a key of its own for compaction. Another member would do so too, but
         * Karapace then changes the order of the members in the keys that it writes. */
        json_print_word(key, "{\"keytype\":\"NOOP\",\"magic\":0 }");
    } else if (record->kind == SCHEMA_RECORD_ID_GAP) {
        json_print_word(key, "{ \"keytype\":\"NOOP\",\"magic\":0}");
    } else if (record->kind >= SCHEMA_RECORD_NOOP) {
        json_print_word(key, "{\"keytype\":\"NOOP\",\"magic\":0}");
    } else {
        member_print(key, "{\"keytype\":", slice_of(key_types[record->kind]));
        member_print(key, ",\"subject\":", record->subject);
        if (slice_is_null(record->subject))
            json_print_word(key, ",\"subject\":null");
        if (record->kind == SCHEMA_RECORD_VERSION)
            number_print(key, ",\"version\":", record->version);
        json_print_word(key,
                        record->kind == SCHEMA_RECORD_VERSION ? ",\"magic\":1}" : ",\"magic\":0}");
    }
}

static void version_print(const struct schema_record *record, struct text *value)
{
    const char *before = ",\"references\":[{\"name\":";
    struct slice references = record->references;
    number_print(value, ",\"version\":", record->version);
    number_print(value, ",\"id\":", record->id);
    if (record->format != SCHEMA_AVRO)
        member_print(value, ",\"schemaType\":", slice_of(schema_format_name(record->format)));
    for (struct registry_reference reference; reference_unpack(&references, &reference);) {
        member_print(value, before, reference.name);
        member_print(value, ",\"subject\":", reference.subject);
        number_print(value, ",\"version\":", reference.version);
        json_print_word(value, references.size > 0 ? "}" : "}]");
        before = ",{\"name\":";
    }
    member_print(value, ",\"schema\":", record->text);
    json_print_word(value, record->is_deleted ? ",\"deleted\":true" : ",\"deleted\":false");
}

static void config_print(const struct registry_settings *settings, struct text *value)
{
    member_print(value, ",\"alias\":", settings->alias);
    if (settings->normalize >= 0)
        json_print_word(value,
                        settings->normalize ? ",\"normalize\":true" : ",\"normalize\":false");
    member_print(value, ",\"compatibilityLevel\":", settings->compatibility);
    member_print(value, ",\"compatibilityPolicy\":", settings->policy);
}

void schema_record_value(const struct schema_record *record, struct text *value)
{
    size_t begin = value->size;
    if (record->is_tombstone || record->kind == SCHEMA_RECORD_NOOP)
        return;
    member_print(value, ",\"subject\":", record->subject);
    if (record->kind == SCHEMA_RECORD_VERSION)
        version_print(record, value);
    else if (record->kind == SCHEMA_RECORD_CONFIG)
        config_print(&record->settings, value);
    else if (record->kind == SCHEMA_RECORD_MODE)
        member_print(value, ",\"mode\":", slice_of(mode_names[record->settings.mode]));
    else if (record->kind == SCHEMA_RECORD_DELETE_SUBJECT)
        number_print(value, ",\"version\":", record->version);
    else if (record->kind == SCHEMA_RECORD_HIGHEST_ID)
        number_print(value, ",\"highestId\":", record->id);
    else if (record->kind == SCHEMA_RECORD_CLAIM)
        number_print(value, ",\"nextWriter\":", record->id);
    if (record->kind == SCHEMA_RECORD_ID_GAP) {
        number_print(value, ",\"idGap\":", record->id);
        number_print(value, ",\"leaderEpoch\":", record->version);
    }
    text_add_bytes(value, record->extra.data, record->extra.size);
    json_print_word(value, value->size == begin ? ",}" : "}");
    if (!value->failed)
        value->bytes[begin] = '{'; /* In place of the first comma. */
}

/* ---- the flat form ---- */

enum { SLICE_COUNT = 8 };

static struct slice *slice_at(struct schema_record *record, int index)
{
    struct slice *slices[SLICE_COUNT] = {&record->subject,         &record->key,
                                         &record->extra,           &record->text,
                                         &record->references,      &record->settings.compatibility,
                                         &record->settings.policy, &record->settings.alias};
    return slices[index];
}

static void line_add(struct schema_record *record, struct text *line)
{
    text_add_bytes(line, record, sizeof *record);
    for (int i = 0; i < SLICE_COUNT; i++) {
        const struct slice *slice = slice_at(record, i);
        if (slice->size > 0)
            text_add_bytes(line, slice->data, slice->size);
    }
}

void schema_record_of_line(const uint8_t *line, struct schema_record *ret_record)
{
    memcpy(ret_record, line, sizeof *ret_record);
    line += sizeof *ret_record;
    for (int i = 0; i < SLICE_COUNT; i++) {
        struct slice *slice = slice_at(ret_record, i);
        if (!slice_is_null(*slice))
            slice->data = line;
        line += slice->size;
    }
}

/* ---- reading ---- */

struct reading {
    struct arena arena;
    struct text key, extra, references;
    struct slice text; /* The member "schema", if value_parse has taken it out. */
    bool lacked_memory;
};

static json_t *object_parse(struct reading *reading, struct slice text)
{
    struct json_document document;
    if (slice_is_null(text))
        return NULL;
    enum error error = json_document_parse(text, JSON_ALLOW_NUL, JSON_PARSER_MAX_DEPTH,
                                           &reading->arena, &document);
    reading->lacked_memory |= error == ERROR_OUT_OF_MEMORY;
    return error == ERROR_NONE && json_is_object(document.root) ? document.root : NULL;
}

static struct slice string_of(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return slice_from(json_string_value(value), json_string_length(value));
}

/* Unescapes the string whose content begins at `*at`, and moves behind its quote. Null: it is left
 * to jansson, for a rare escape or a fault. */
static struct slice string_take(struct reading *reading, const uint8_t **at, const uint8_t *end)
{
    uint8_t *bytes = arena_allocate(&reading->arena, (size_t)(end - *at) + 1);
    size_t size = 0;
    const uint8_t *from = *at;
    for (; bytes != NULL && from < end && *from != '"' && *from >= ' '; from++) {
        bool is_escaped = *from == '\\';
        from += is_escaped;
        if (is_escaped && (from == end || (*from != '"' && *from != '\\' && *from != 'n')))
            return SLICE_NULL;
        bytes[size++] = is_escaped && *from == 'n' ? '\n' : *from;
    }
    if (bytes == NULL || from == end || *from != '"' || !text_is_utf8(slice_from(bytes, size)))
        return SLICE_NULL;
    *at = from + 1;
    return slice_from(bytes, size);
}

/* jansson reads long strings slowly, and a start reads every schema's text. So jansson gets the
 * value with 0 in place of the text. */
static json_t *value_parse(struct reading *reading, struct slice value)
{
    static const char name[] = ",\"schema\":\"";
    const uint8_t *end = value.data + value.size;
    const uint8_t *found = memmem(value.data, value.size, name, sizeof name - 1);
    const uint8_t *at = found == NULL ? NULL : found + sizeof name - 1;
    struct slice text = found == NULL ? SLICE_NULL : string_take(reading, &at, end);
    size_t before = found == NULL ? 0 : (size_t)(found - value.data) + sizeof name - 2;
    /* The member is not that of a nested object. */
    if (slice_is_null(text) || memchr(value.data + 1, '{', before - 1) != NULL)
        return object_parse(reading, value);
    size_t size = before + 2 + (size_t)(end - at);
    uint8_t *rest = arena_allocate(&reading->arena, size);
    if (rest == NULL)
        return object_parse(reading, value);
    memcpy(rest, value.data, before);
    rest[before] = '0';
    rest[before + 1] = ' ';
    memcpy(rest + before + 2, at, (size_t)(end - at));
    reading->text = text;
    return object_parse(reading, slice_from(rest, size));
}

/* INT32_MIN: it is missing, or out of range. */
static int32_t number_of(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    json_int_t number = json_integer_value(value);
    return !json_is_integer(value) || number < -1 || number > INT32_MAX ? INT32_MIN
                                                                        : (int32_t)number;
}

static void extra_read(json_t *value, const char *const *known, struct text *extra)
{
    const char *name;
    json_t *member;
    json_object_foreach(value, name, member)
    {
        const char *const *at = known;
        while (*at != NULL && strcmp(*at, name) != 0)
            at++;
        if (*at != NULL)
            continue;
        member_print(extra, ",", slice_of(name));
        json_print_word(extra, ":");
        json_print_value(extra, member, false);
    }
}

static bool references_read(const json_t *list, struct text *packed)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        const struct registry_reference reference = {
            string_of(one, "name"), string_of(one, "subject"), number_of(one, "version")};
        if (slice_is_null(reference.name) || slice_is_null(reference.subject) ||
            reference.version == INT32_MIN)
            return false;
        reference_pack(&reference, packed);
    }
    return true;
}

static bool version_read(struct reading *reading, json_t *value, struct schema_record *record)
{
    static const char *const known[] = {"schemaType", "subject", "version", "id",
                                        "references", "schema",  "deleted", NULL};
    struct slice type = string_of(value, "schemaType");
    record->id = number_of(value, "id");
    record->text = string_of(value, "schema");
    if (slice_is_null(record->text))
        record->text = reading->text;
    record->is_deleted = json_is_true(json_object_get(value, "deleted"));
    record->has_unknown_format = !slice_is_null(type) && !schema_format_find(type, &record->format);
    record->has_rules = json_is_object(json_object_get(value, "metadata")) ||
                        json_is_object(json_object_get(value, "ruleSet"));
    if (record->id < 0)
        return false;
    if (slice_is_null(record->text) ||
        !references_read(json_object_get(value, "references"), &reading->references)) {
        /* We cannot serve it, but records may carry its id. */
        *record = (struct schema_record){.kind = SCHEMA_RECORD_HIGHEST_ID, .id = record->id};
        return true;
    }
    if (reading->references.failed)
        return false;
    record->references = slice_from(reading->references.bytes, reading->references.size);
    if (!guid_read(string_of(value, "guid"), &record->guid))
        record->guid = schema_guid(record->text, record->references);
    extra_read(value, known + record->has_unknown_format, &reading->extra);
    return true;
}

static void config_read(struct reading *reading, json_t *value, struct registry_settings *settings)
{
    static const char *const known[] = {
        "subject", "alias", "normalize", "compatibilityLevel", "compatibilityPolicy", NULL};
    const json_t *normalize = json_object_get(value, "normalize");
    settings->compatibility = string_of(value, "compatibilityLevel");
    settings->policy = string_of(value, "compatibilityPolicy");
    settings->alias = string_of(value, "alias");
    if (json_is_boolean(normalize))
        settings->normalize = json_is_true(normalize) ? 1 : 0;
    extra_read(value, known, &reading->extra);
}

static bool value_read(struct reading *reading, json_t *value, struct schema_record *record)
{
    static const char *const known_of_mode[] = {"subject", "mode", NULL};
    switch (record->kind) {
    case SCHEMA_RECORD_VERSION:
        return version_read(reading, value, record);
    case SCHEMA_RECORD_CONFIG:
        config_read(reading, value, &record->settings);
        return true;
    case SCHEMA_RECORD_MODE:
        record->settings.mode = registry_mode_find(string_of(value, "mode"));
        if (record->settings.mode == MODE_UNSET) /* We cannot tell which changes it allows. */
            record->settings.mode = MODE_READONLY;
        extra_read(value, known_of_mode, &reading->extra);
        return true;
    case SCHEMA_RECORD_DELETE_SUBJECT:
        record->version = number_of(value, "version");
        return record->version >= 0;
    case SCHEMA_RECORD_NOOP:
        record->id = number_of(value, "highestId");
        record->kind = record->id >= 0 ? SCHEMA_RECORD_HIGHEST_ID : SCHEMA_RECORD_CLAIM;
        if (record->id < 0)
            record->id = number_of(value, "nextWriter");
        if (record->id < 0) {
            record->kind = SCHEMA_RECORD_ID_GAP;
            record->id = number_of(value, "idGap");
            record->version = number_of(value, "leaderEpoch");
        }
        return record->id >= 0;
    default:
        return true;
    }
}

static bool key_read(struct reading *reading, struct slice bytes, struct schema_record *record)
{
    const json_t *key = object_parse(reading, bytes);
    struct slice type = string_of(key, "keytype");
    while (!slice_equals_text(type, key_types[record->kind])) {
        if (record->kind++ == SCHEMA_RECORD_NOOP)
            return false;
    }
    if (record->kind == SCHEMA_RECORD_NOOP)
        return true;
    record->subject = string_of(key, "subject");
    if (record->kind == SCHEMA_RECORD_VERSION)
        record->version = number_of(key, "version");
    schema_record_key(record, &reading->key);
    if (!slice_equals(bytes, slice_from(reading->key.bytes, reading->key.size)))
        record->key = bytes;
    bool needs_subject =
        record->kind == SCHEMA_RECORD_VERSION || record->kind == SCHEMA_RECORD_DELETE_SUBJECT;
    return record->version >= 0 && !(needs_subject && slice_is_null(record->subject));
}

void schema_record_parse(struct slice key, struct slice value, struct text *line)
{
    struct reading reading = {0};
    struct schema_record record = {.is_tombstone = value.size == 0, .settings.normalize = -1};
    arena_init(&reading.arena, ARENA_BYTES_MAX);
    bool is_record = key_read(&reading, key, &record);
    if (is_record && !record.is_tombstone) {
        json_t *object = record.kind == SCHEMA_RECORD_VERSION ? value_parse(&reading, value)
                                                              : object_parse(&reading, value);
        is_record = object != NULL && value_read(&reading, object, &record);
    }
    record.extra = slice_from(reading.extra.bytes, reading.extra.size);
    if (reading.lacked_memory || reading.key.failed || reading.extra.failed ||
        reading.references.failed)
        line->failed = true;
    else if (is_record)
        line_add(&record, line);
    text_done(&reading.key);
    text_done(&reading.extra);
    text_done(&reading.references);
    arena_done(&reading.arena);
}
